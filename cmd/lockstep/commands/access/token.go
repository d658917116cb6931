package access

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

// callerStatus is the server's description of a token. auth enable -o json prints it with these
// capitalised names, as the releases do, so tags or new fields would change what scripts read.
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
func notePending(a *cli.App, groups []string) error {
	if len(groups) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(a.Err, "These groups will get the change when they have a primary: %s\n", strings.Join(groups, ", "))
	return err
}

func tokenCommand(a *cli.App) *cobra.Command {
	c := a.ParentCommand("token", "Manage client tokens", tokenCreate(a), tokenSession(a), tokenList(a), tokenLimit(a), tokenRevoke(a))
	c.Long = `A token identifies a caller: lockstep --token TOKEN, or Authorization: Bearer TOKEN. Its
roles define what it may do. The built-in roles are reader, writer, operator, admin,
metrics (which only reads /metrics) and config-reader (for lockstep apply --check).
To define others, see lockstep role.

For the tokens that nodes join with, see lockstep node token.`
	return c
}

func tokenCreate(a *cli.App) *cobra.Command {
	var spec client.NewCaller
	var unmatched unmatchedGroups
	c := a.RequestCommand(&cobra.Command{
		Use:   "create NAME --role ROLE[@GROUP]...",
		Short: "Create a token and print it",
		Long: `Create a token and print it. The cluster stores only its hash, so it is shown only once.
A name may have several tokens, so you can replace one without downtime.`,
		Example: `  lockstep token create till-7 --role writer@bank --expires 90d
  lockstep token create ops --role operator --role reader --out ops.token`,
		Args: cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "creating a token for " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			spec.Name = args[0]
			doc, err := cl.AddCaller(ctx, spec)
			if err != nil {
				return nil, err
			}
			groups := make([]string, len(spec.Roles))
			for i, grant := range spec.Roles {
				_, groups[i], _ = strings.Cut(grant, "@")
			}
			unmatched.find(ctx, cl, groups...)
			return doc, nil
		},
		Table: command.Table(func(w io.Writer, s callerStatus) error {
			text := s.Token
			if s.Certificate {
				w, text = a.Err, "certificates of "+s.Name+" are known"
			}
			if _, err := fmt.Fprintln(w, text); err != nil {
				return err
			}
			return notePending(a, s.Pending)
		}),
	})
	c.Flags().StringSliceVar(&spec.Roles, "role", nil, "grant `ROLE[@GROUP]`, for all groups or for one; repeat for more")
	c.Flags().StringVar(&spec.Expires, "expires", "", "how long it is valid, such as `90d` or 12h (default: forever)")
	c.Flags().BoolVar(&spec.Certificate, "certificate", false, "accept client certificates with this name instead of creating a token")
	limitFlags(c, &spec.Limits)
	unmatched.warnAfter(a, c)
	return a.Token(c, func(cmd *cobra.Command, args []string, id string) (bool, error) {
		return isRenewed(cmd, args[0], id)
	})
}

// isRenewed reports whether the token with this id in a file is an earlier one of the caller.
func isRenewed(cmd *cobra.Command, caller, id string) (bool, error) {
	ctx, cl, release, err := cli.ConnectionOf(cmd).Open(cmd)
	if err != nil {
		return false, err
	}
	defer release()
	list, err := command.Decode[struct{ Tokens []callerStatus }](cl.CallerTokens(ctx))
	if err != nil {
		return false, err
	}
	for _, t := range list.Tokens {
		if t.ID == id {
			return t.Name == caller, nil
		}
	}
	return false, nil // it was revoked, or it is another cluster's, and nothing tells the two apart
}

func tokenSession(a *cli.App) *cobra.Command {
	var o client.SessionOptions
	var user, claims string
	var c *cobra.Command
	c = a.RequestCommand(&cobra.Command{
		Use:   "session --role ROLE [--user USER]",
		Short: "Issue a session token and print it",
		Long: `Issue a short-lived token with one role, as your server does for a user who has signed in.
It never has more rights than your own token, and ends with it.`,
		Example: `  lockstep token session --role member --user ann --claims '{"tenant": "acme"}' --out ann.token`,
		Args:    cobra.NoArgs,
	}, cli.Request{
		What: cli.FixedText("issuing a session"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			if c.Flags().Changed("user") {
				o.User = &client.SessionUser{Name: user}
			}
			switch hasClaims := c.Flags().Changed("claims"); {
			case o.Role == "":
				return nil, cli.Usagef("give --role")
			case hasClaims && o.User == nil:
				return nil, cli.Usagef("--claims needs --user")
			case hasClaims && !json.Valid([]byte(claims)):
				return nil, cli.Usagef(`--claims: write JSON, such as '{"tenant": "acme"}'`)
			case hasClaims:
				o.User.Claims = json.RawMessage(claims)
			}
			s, err := cl.Session(ctx, o)
			if err != nil {
				return nil, err
			}
			return json.Marshal(s)
		},
		Table: command.Table(func(w io.Writer, s client.Session) error {
			_, err := fmt.Fprintln(w, s.Token)
			return err
		}),
	})
	c.Flags().StringVar(&o.Role, "role", "", "the session's only `ROLE`")
	c.Flags().StringVar(&user, "user", "", "the `USER` whom roles and procedures see as caller.user")
	c.Flags().StringVar(&claims, "claims", "", "with --user: caller.claims, as `JSON`")
	c.Flags().DurationVar(&o.Expires, "expires", 0, "how long it is valid, from 1s to 12h (default 10m)")
	return a.Token(c, nil)
}

func limitFlags(c *cobra.Command, l *client.Limits) {
	c.Flags().IntVar(&l.Rate, "rate", 0, "maximum requests and stream lines per second and node; 0: unlimited")
	c.Flags().IntVar(&l.Concurrency, "concurrency", 0, "maximum concurrent requests per node, and pending lines per stream; 0: unlimited")
	c.Flags().Var(cli.Size(&l.MaxBytes), "max-bytes", "maximum size of a request or stream line, such as 64KiB; 0: the general limit")
	c.Flags().IntVar(&l.Cost, "cost", 0, "maximum cost of transactions and queries per second and node (one transaction may cost 1,000,000); 0: unlimited")
}

func tokenLimit(a *cli.App) *cobra.Command {
	var l client.Limits
	var cmd *cobra.Command
	cmd = a.RequestCommand(&cobra.Command{
		Use:   "limit CALLER|ID",
		Short: "Change a caller's limits",
		Long: `Change the limits of all tokens with a name, or of one token by its id. Limits apply per
node. Only the given limits change, and 0 removes a limit.`,
		Example: `  lockstep token limit till-7 --rate 100 --concurrency 8
  lockstep token limit reports --cost 5000000`,
		Args: cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "limiting " + args[0] },
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			change := map[string]int{}
			for flag, limit := range map[string]int{"rate": l.Rate, "concurrency": l.Concurrency, "max-bytes": l.MaxBytes, "cost": l.Cost} {
				if cmd.Flags().Changed(flag) {
					change[strings.ReplaceAll(flag, "-", "_")] = limit
				}
			}
			if len(change) == 0 {
				return nil, cli.Exit(cli.ExitUsage, errors.New("name what to change: --rate, --concurrency, --max-bytes or --cost"))
			}
			return cl.LimitCaller(ctx, args[0], change)
		},
		Table: doneTable(a, "limited"),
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

func tokenList(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{Use: "list", Short: "List the tokens, without their secrets", Args: cobra.NoArgs}, cli.Request{
		What: cli.FixedText("asking for the tokens"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			return cl.CallerTokens(ctx)
		},
		Table: func(w io.Writer, doc json.RawMessage) error {
			var list struct {
				Enabled bool
				Tokens  []callerStatus
			}
			if err := cli.DecodeAnswer(doc, &list); err != nil {
				return err
			}
			t := cli.NewTable(w, "NAME", "ID", "ROLES", "LIMITS", "MADE", "EXPIRES")
			for i := range list.Tokens {
				s := &list.Tokens[i]
				id := s.ID
				if s.Certificate {
					id += " (certificate)"
				}
				t.Add(s.Name, id, strings.Join(s.Roles, " "), s.limits(), s.Made.Format(time.RFC3339), s.until())
			}
			if err := t.Write(w); err != nil || list.Enabled {
				return err
			}
			_, err := fmt.Fprintln(w, "Authentication is off: a request without a token may do everything.")
			return err
		},
	})
}

func tokenRevoke(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:   "revoke CALLER|ID",
		Short: "Revoke all tokens with a name, or one by its id",
		Long: `Revoke all tokens with a name, or one by its id. After the command returns, no copy
executes their requests. It exits with 3 if a group has not confirmed that.`,
		Args: cobra.ExactArgs(1),
	}, cli.Request{
		What: func(args []string) string { return "revoking " + args[0] },
		Destroys: func(_ context.Context, _ *client.Client, args []string) *cli.Destruction {
			return &cli.Destruction{Does: "revokes the tokens of " + args[0], Name: args[0], Back: "To create new ones: lockstep token create"}
		},
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			doc, err := cl.RevokeCaller(ctx, args[0])
			done, err := command.Decode[callerStatus](doc, err)
			if err == nil && len(done.Pending) > 0 {
				err = cli.Exit(cli.ExitUnavailable, fmt.Errorf("the catalog has revoked %s, but these groups have not confirmed that: %s; "+
					"they may accept the tokens until their nodes reach the catalog, and lockstep auth status lists them",
					args[0], strings.Join(done.Pending, ", ")))
			}
			return doc, err
		},
		Table: doneTable(a, "revoked"),
	})
}

// doneTable prints a confirmation and the groups that don't have the change yet.
func doneTable(a *cli.App, what string) func(io.Writer, json.RawMessage) error {
	return command.Table(func(w io.Writer, s callerStatus) error {
		if _, err := fmt.Fprintln(w, what); err != nil {
			return err
		}
		return notePending(a, s.Pending)
	})
}
