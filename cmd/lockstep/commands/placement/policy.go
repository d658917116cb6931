package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

func policyCommand(a *cli.App) *cobra.Command {
	c := a.ParentCommand("policy", "Manage the policies that place tasks on nodes",
		policyList(a), policyGet(a), policyApply(a), policyDelete(a), policyExplain(a), policyCheck(a), policyTest(a), policyBacktest(a))
	c.Long = `A policy chooses the node that holds a task. It has requirements, weighted preferences,
and limits on how readily the task moves. policy/POLICIES.md describes the document and
the values that expressions can use.`
	return c
}

func policyList(a *cli.App) *cobra.Command {
	var list []client.Policy
	return a.RequestCommand(&cobra.Command{
		Use:   "list",
		Short: "List the policies in order of precedence",
		Args:  cobra.NoArgs,
	}, cli.Request{
		What: cli.FixedText("asking for the policies"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (doc json.RawMessage, err error) {
			list, doc, err = cl.Policies(ctx)
			return doc, err
		},
		Table: func(w io.Writer, _ json.RawMessage) error { return policyTable(w, list) },
	})
}

func policyTable(w io.Writer, list []client.Policy) error {
	if len(list) == 0 {
		_, err := fmt.Fprintln(w, "no policies: a task stays where it is until its node fails or is drained")
		return err
	}
	t := cli.NewTable(w, "POLICY", "TASK", "GROUPS", "PRIORITY", "REQUIRES", "PREFERS", "HOLD", "MARGIN", "COUNT", "VERSION", "STATE").
		Prefer("POLICY", "STATE")
	for i := range list {
		p := &list[i]
		state := "enabled"
		switch {
		case p.Problem != "":
			state = "left out: " + p.Problem
		case !p.Enabled:
			state = "disabled"
		case len(p.Warnings) > 0:
			state = "enabled, with a warning"
		}
		t.Add(p.Policy, p.Task, cmp.Or(p.Groups, "all"), p.Priority, len(p.Require), len(p.Prefer), p.Hold, p.Margin, p.Count, p.Version, state)
	}
	return t.Write(w)
}

func policyGet(a *cli.App) *cobra.Command {
	return a.RequestCommand(&cobra.Command{
		Use:     "get POLICY",
		Short:   "Show a policy's document, ready to edit and apply",
		Example: "  lockstep policy get near-users > near-users.yaml",
		Args:    cobra.ExactArgs(1),
	}, cli.Request{
		What: cli.FixedText("asking for the policy"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			p, err := cl.Policy(ctx, args[0])
			if err != nil {
				return nil, err
			}
			return p.Document, nil
		},
		Table: func(w io.Writer, doc json.RawMessage) error { return cli.WriteYAML(w, doc) },
	})
}

func policyDelete(a *cli.App) *cobra.Command {
	var (
		conn   cli.Connection
		option client.PolicyOptions
	)
	c := &cobra.Command{
		Use:   "delete POLICY",
		Short: "Delete a policy; the next matching one takes over",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&conn, "deleting the policy", func(ctx context.Context, cl *client.Client, args []string) error {
			err := cl.DeletePolicy(ctx, args[0], option)
			if client.HasCode(err, "not_found") {
				return a.NothingToDo(err)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.Out, "policy %s was deleted\n", cli.Plain(args[0]))
			return err
		}),
	}
	conn.AddFlags(c)
	c.Flags().StringVar(&option.IfMatch, "if-match", "", "only if its current version has this `ETAG`")
	command.LiftsFlag(c, &option.AllowLifts)
	a.Destroys(c, &conn, func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
		p, err := cl.Policy(ctx, args[0])
		if err != nil {
			return nil
		}
		if !option.AllowLifts && deletionLifts(ctx, cl, args[0], p.Document) {
			return nil // the node refuses it
		}
		return cli.DocumentLost("policy", args[0], p.Document, "lockstep policy apply -")
	})
	return c
}

// deletionLifts reports whether deleting a policy is known to end a require. A dry run disables it, which ends the same.
func deletionLifts(ctx context.Context, cl *client.Client, name string, document json.RawMessage) bool {
	var fields map[string]json.RawMessage
	if json.Unmarshal(document, &fields) != nil || fields["require"] == nil {
		return false
	}
	fields["enabled"] = json.RawMessage("false")
	disabled, err := json.Marshal(fields)
	if err != nil {
		return false
	}
	checked, err := cl.PutPolicy(ctx, name, disabled, client.PolicyOptions{DryRun: true})
	return err == nil && checked.Lifts != nil
}
