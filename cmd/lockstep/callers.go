package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/engine/access"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
)

// callerStatus is the server's description of a token.
type callerStatus struct {
	Token       string
	ID, Name    string
	Roles       []string
	Certificate bool
	Rate        int
	Concurrency int
	MaxBytes    int `json:"max_bytes"`
	Cost        int
	Made        time.Time
	Expires     *time.Time
	Expired     bool
	Pending     []string
}

// until formats the token's expiry.
func (s *callerStatus) until() string {
	switch {
	case s.Expires == nil:
		return "never"
	case s.Expired:
		return s.Expires.Format(time.RFC3339) + " (over)"
	}
	return s.Expires.Format(time.RFC3339)
}

// notePending lists the groups that don't have a change yet. It uses standard error, because standard
// output may go to a token file.
func notePending(a *app, groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(a.err, "These groups will get the change when they have a primary: %s\n", strings.Join(groups, ", "))
	return err
}

func tokenCommand(a *app) *cobra.Command {
	c := a.parentCommand("token", "Manage client tokens", tokenCreate(a), tokenList(a), tokenLimit(a), tokenRevoke(a))
	c.Long = `A token identifies a caller: lockstep --token TOKEN, or Authorization: Bearer TOKEN. Its
roles define what it may do. The built-in roles are reader, writer, operator, admin and
metrics (which only reads /metrics). To define others, see lockstep role.

For the tokens that nodes join with, see lockstep node token.`
	return c
}

func tokenCreate(a *app) *cobra.Command {
	var spec client.NewCaller
	c := a.requestCommand(&cobra.Command{
		Use:   "create NAME --role ROLE[@GROUP]...",
		Short: "Create a token and print it",
		Long: `Create a token and print it. The cluster stores only its hash, so it is shown only once.
A name may have several tokens, so you can replace one without downtime.`,
		Example: `  lockstep token create till-7 --role writer@bank --expires 90d
  lockstep token create ops --role operator --role reader --out ops.token`,
		Args: cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "creating a token for " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			spec.Name = args[0]
			return cl.AddCaller(ctx, spec)
		},
		table: func(w io.Writer, doc json.RawMessage) error {
			var s callerStatus
			if err := decodeAnswer(doc, &s); err != nil {
				return err
			}
			text := s.Token
			if s.Certificate {
				w, text = a.err, "certificates of "+s.Name+" are known"
			}
			if _, err := fmt.Fprintln(w, text); err != nil {
				return err
			}
			return notePending(a, s.Pending)
		},
	})
	c.Flags().StringSliceVar(&spec.Roles, "role", nil, "grant `ROLE`, or ROLE@GROUP for one group; repeat for more")
	c.Flags().StringVar(&spec.Expires, "expires", "", "how long it is valid, such as `90d` or 12h (default: forever)")
	c.Flags().BoolVar(&spec.Certificate, "certificate", false, "accept client certificates with this name instead of creating a token")
	limitFlags(c, &spec.Limits)
	return a.secret(c, outfile.Create)
}

func limitFlags(c *cobra.Command, l *client.Limits) {
	c.Flags().IntVar(&l.Rate, "rate", 0, "maximum requests and stream lines per second and node; 0: unlimited")
	c.Flags().IntVar(&l.Concurrency, "concurrency", 0, "maximum concurrent requests per node, and pending lines per stream; 0: unlimited")
	c.Flags().IntVar(&l.MaxBytes, "max-bytes", 0, "maximum size of a request or stream line; 0: the general limit")
	c.Flags().IntVar(&l.Cost, "cost", 0, "maximum cost of transactions and queries per second and node (one transaction may cost 1,000,000); 0: unlimited")
}

func tokenLimit(a *app) *cobra.Command {
	var l client.Limits
	var cmd *cobra.Command
	cmd = a.requestCommand(&cobra.Command{
		Use:   "limit NAME|ID",
		Short: "Change a caller's limits",
		Long: `Change the limits of all tokens with a name, or of one token by its id. Limits apply per
node. Only the given limits change, and 0 removes a limit.`,
		Example: `  lockstep token limit till-7 --rate 100 --concurrency 8
  lockstep token limit reports --cost 5000000`,
		Args: cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "limiting " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			change := map[string]int{}
			for flag, f := range map[string]struct {
				name string
				is   int
			}{"rate": {"rate", l.Rate}, "concurrency": {"concurrency", l.Concurrency}, "max-bytes": {"max_bytes", l.MaxBytes}, "cost": {"cost", l.Cost}} {
				if cmd.Flags().Changed(flag) {
					change[f.name] = f.is
				}
			}
			if len(change) == 0 {
				return nil, exit(exitUsage, errors.New("name what to change: --rate, --concurrency, --max-bytes or --cost"))
			}
			return cl.LimitCaller(ctx, args[0], change)
		},
		table: doneTable(a, "limited"),
	})
	limitFlags(cmd, &l)
	return cmd
}

// limits formats the token's limits for one column.
func (s *callerStatus) limits() string {
	var all []string
	for _, l := range [...]struct {
		is   int
		form string
	}{{s.Rate, "%d/s"}, {s.Concurrency, "%d at once"}, {s.MaxBytes, "%d bytes"}, {s.Cost, "%d units/s"}} {
		if l.is > 0 {
			all = append(all, fmt.Sprintf(l.form, l.is))
		}
	}
	return strings.Join(all, ", ")
}

func tokenList(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{Use: "list", Short: "List the tokens, without their secrets", Args: cobra.NoArgs}, request{
		what: fixedText("asking for the tokens"),
		do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.CallerTokens(ctx)
		},
		table: func(w io.Writer, doc json.RawMessage) error {
			var list struct {
				Enabled bool
				Tokens  []callerStatus
			}
			if err := decodeAnswer(doc, &list); err != nil {
				return err
			}
			t := newTable(w, "NAME", "ID", "ROLES", "LIMITS", "MADE", "EXPIRES")
			for i := range list.Tokens {
				s := &list.Tokens[i]
				id := s.ID
				if s.Certificate {
					id += " (certificate)"
				}
				t.add(s.Name, id, strings.Join(s.Roles, " "), s.limits(), s.Made.Format(time.RFC3339), s.until())
			}
			if err := t.write(w); err != nil || list.Enabled {
				return err
			}
			_, err := fmt.Fprintln(w, "Authentication is off: everybody may do everything.")
			return err
		},
	})
}

func tokenRevoke(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{
		Use:   "revoke NAME|ID",
		Short: "Revoke all tokens with a name, or one by its id",
		Long: `Revoke all tokens with a name, or one by its id. After the command returns, no copy
executes their requests.`,
		Args: cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "revoking " + args[0] },
		destroys: func(_ context.Context, _ *client.Client, args []string) *destruction {
			return &destruction{does: "revokes the tokens of " + args[0], name: args[0], back: "To create new ones: lockstep token create"}
		},
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.RevokeCaller(ctx, args[0])
		},
		table: doneTable(a, "revoked"),
	})
}

// doneTable prints a confirmation and the groups that don't have the change yet.
func doneTable(a *app, what string) func(io.Writer, json.RawMessage) error {
	return func(w io.Writer, doc json.RawMessage) error {
		var s callerStatus
		if err := decodeAnswer(doc, &s); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(w, what); err != nil {
			return err
		}
		return notePending(a, s.Pending)
	}
}

func roleCommand(a *app) *cobra.Command {
	return a.parentCommand("role", "Manage roles, which grant access to procedures, tables and rows", roleList(a), roleGet(a), roleApply(a), roleDelete(a))
}

func roleList(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{Use: "list", Short: "List the roles, and where they are broken", Args: cobra.NoArgs}, request{
		what: fixedText("asking for the roles"),
		do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.Roles(ctx)
		},
		table: func(w io.Writer, doc json.RawMessage) error {
			var list struct {
				Builtin  []string
				Roles    []struct{ Role, Group string }
				Broken   map[string][]string
				Troubles []client.Trouble
			}
			if err := decodeAnswer(doc, &list); err != nil {
				return err
			}
			t := newTable(w, "ROLE", "GROUP", "BROKEN IN")
			for _, name := range list.Builtin {
				t.add(name, "(built in)", "")
			}
			for _, r := range list.Roles {
				t.add(r.Role, r.Group, strings.Join(list.Broken[r.Role], ", "))
			}
			return errors.Join(t.write(w), writeTroubles(a.err, list.Troubles)) // scripts may read the table
		},
	})
}

func roleGet(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{Use: "get ROLE", Short: "Show a role's document, ready to edit and apply", Args: cobra.ExactArgs(1)}, request{
		what: fixedText("asking for the role"),
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.Role(ctx, args[0])
		},
		table: func(w io.Writer, doc json.RawMessage) error { return writeYAML(w, doc) },
	})
}

func roleDelete(a *app) *cobra.Command {
	return a.requestCommand(&cobra.Command{Use: "delete ROLE", Short: "Delete a role; its callers lose its permissions", Args: cobra.ExactArgs(1)}, request{
		what: func(args []string) string { return "deleting the role " + args[0] },
		destroys: func(ctx context.Context, cl *client.Client, args []string) *destruction {
			doc, err := cl.Role(ctx, args[0])
			if err != nil {
				return nil
			}
			return documentLost("role", args[0], doc, "lockstep role apply -")
		},
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			return cl.DeleteRole(ctx, args[0])
		},
		table: doneTable(a, "deleted"),
	})
}

func roleApply(a *app) *cobra.Command {
	var dryRun, rebind bool
	c := a.requestCommand(&cobra.Command{
		Use:   "apply FILE",
		Short: "Store a role, or check it",
		Long: `Store a role (YAML or JSON; - is standard input):

  role: teller
  group: bank                      # or a pattern such as orders-*; default: all groups
  call:
    - transfer
    - {procedure: deposit, when: "params.amount <= 1000"}
  read:
    - {table: accounts, when: "row.owner == caller.name"}
    - {topic: rates}
  write: []                        # tables
  emit: []                         # topics, declared or not
  append: [payments]               # declared topics
  consume: [refunds, {topic: payments, consumer: billing}]

A request is refused unless one of the caller's roles allows it.`,
		Args: cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "applying " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			src, err := a.document("", args[0])
			if err != nil {
				return nil, err
			}
			r, problems := access.Parse(src)
			if problems != nil {
				return nil, exit(exitRefused, problemsOf(args[0], problems))
			}
			if rebind {
				return cl.RebindRole(ctx, r.Name, src, dryRun)
			}
			return cl.PutRole(ctx, r.Name, src, dryRun)
		},
		table: func(w io.Writer, doc json.RawMessage) error {
			var r struct {
				Role             string
				Created, Changed bool
				DryRun           bool `json:"dry_run"`
				Unchecked        []string
				Pending          []string
			}
			if err := decodeAnswer(doc, &r); err != nil {
				return err
			}
			done := map[bool]string{true: "was created", false: "was changed"}[r.Created]
			if !r.Changed {
				done = "is as it was"
			} else if r.DryRun {
				done = "is right, and was not applied"
			}
			fmt.Fprintf(w, "role %s %s\n", r.Role, done)
			if r.Unchecked != nil {
				fmt.Fprintf(w, "Not checked against these groups, because the answering node has no copy of them: %s\n", strings.Join(r.Unchecked, ", "))
			}
			return notePending(a, r.Pending)
		},
	})
	c.Flags().BoolVar(&dryRun, "dry-run", false, "check it, and change nothing")
	c.Flags().BoolVar(&rebind, "rebind", false, "let the role cover what has taken the name of something renamed")
	return c
}
