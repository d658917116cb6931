package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func schemaPurge(a *app) *cobra.Command {
	var revision uint64
	var purged string
	c := a.requestCommand(&cobra.Command{
		Use:   "purge GROUP TABLE[.COLUMN]",
		Short: "Give up a dropped table or column before its day is over",
		Long: `Give up a dropped table or column for good, so that "schema restore" can't bring it back.
"lockstep schema show" lists the drops that are kept.

A table's rows leave the disk when no earlier revision needs them. A column's values leave it
when their rows are next written. Backups that were made before still have the data.`,
		Example: "  lockstep schema purge shop customers.city",
		Args:    cobra.ExactArgs(2),
	}, request{
		what: func(args []string) string { return "purging " + args[1] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			purged = args[0] + ": purged " + args[1]
			return cl.PurgeDrop(ctx, args[0], args[1], revision)
		},
		table: func(w io.Writer, _ json.RawMessage) error {
			_, err := fmt.Fprintln(w, purged)
			return err
		},
		destroys: func(_ context.Context, _ *client.Client, args []string) *destruction {
			return &destruction{does: "deletes the dropped " + plain(args[1]) + " of " + plain(args[0]), name: args[1], needsYes: true}
		},
	})
	c.Flags().Uint64Var(&revision, "revision", 0, "the `REVISION` of the drop, if the name was dropped more than once")
	return c
}
