package cluster

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func holdCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("hold", "List and abort the holds of all callers", holdList(a), holdAbort(a))
}

func holdList(a *cli.App) *cobra.Command {
	var holds []client.HeldTransaction
	return a.RequestCommand(&cobra.Command{
		Use:   "list GROUP",
		Short: "List the undecided holds that a group coordinates",
		Long: `List the undecided holds that were sent to a group. If a hold of another group blocks
its rows, lockstep status names that coordinator.`,
		Example: `  lockstep hold list eu`,
		Args:    cobra.ExactArgs(1),
	}, cli.Request{
		What: cli.FixedText("reading the holds"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			if holds, err = cl.Holds(ctx, args[0]); err != nil {
				return nil, err
			}
			return json.Marshal(map[string]any{"holds": holds})
		},
		Table: func(w io.Writer, _ json.RawMessage) error { return writeHolds(w, holds...) },
	})
}

func holdAbort(a *cli.App) *cobra.Command {
	var (
		owner string
		held  client.HeldTransaction
	)
	c := a.RequestCommand(&cobra.Command{
		Use:     "abort GROUP ID",
		Short:   "Abort a hold, whoever has sent it",
		Long:    `Abort a hold and free its rows. Its owner's commit then fails with aborted_by_operator.`,
		Example: `  lockstep hold abort eu order-8 --owner shop`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 2 && args[1] == "" {
				return cli.Usagef("the id of the hold is empty")
			}
			return cobra.ExactArgs(2)(cmd, args)
		},
	}, cli.Request{
		What: cli.FixedText("aborting the hold"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			if held, err = cl.AbortHold(ctx, args[0], owner, args[1]); err != nil {
				return nil, err
			}
			return json.Marshal(held)
		},
		Table: func(w io.Writer, _ json.RawMessage) error { return writeHolds(w, held) },
	})
	c.Flags().StringVar(&owner, "owner", "", "the `NAME` of the caller that sent it (default: it had none)")
	return c
}

func writeHolds(w io.Writer, holds ...client.HeldTransaction) error {
	t := cli.NewTable(w, "OWNER", "ID", "STATUS", "SINCE", "EXPIRES", "GROUPS")
	for _, h := range holds {
		t.Add(cmp.Or(h.Owner, "-"), h.ID, h.Status, h.Since.Format(time.RFC3339), h.Expires.Format(time.RFC3339), strings.Join(h.Groups, ", "))
	}
	return t.Write(w)
}
