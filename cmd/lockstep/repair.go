package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/router/api"
	"lockstep/router/client"
)

func groupRepair(a *app) *cobra.Command {
	var apply, discard bool
	c := a.requestCommand(&cobra.Command{
		Use:   "repair GROUP[@REVISION] [--apply | --discard]",
		Short: "List or apply the parts that a group lost in a recovery",
		Long: `A recovered group may lack its part of a transaction that other groups have committed.
This command lists such parts. --apply executes them again, oldest first, with their
original parameters, on the present data and with you as the caller. It stops at a part
that aborts. No part is applied twice. --discard gives up one part.`,
		Example: `  lockstep group repair us
  lockstep group repair us --apply
  lockstep group repair us@1043 --discard`,
		Args: cobra.ExactArgs(1),
	}, request{
		what: func(args []string) string { return "repairing " + args[0] },
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			group, text, one := strings.Cut(args[0], "@")
			revision, err := strconv.ParseUint(text, 10, 64)
			switch {
			case one && err != nil, discard && !one:
				return nil, usagef("%q names no part: write GROUP@REVISION, as lockstep group repair GROUP lists it", args[0])
			case one && apply == discard:
				return nil, usagef("give either --apply or --discard")
			case one:
				err = repairPart(ctx, a, cl, group, revision, discard)
			case apply:
				err = repairAll(ctx, a, cl, group)
			default:
				err = nil
			}
			if err != nil {
				return nil, err
			}
			return cl.MissingParts(ctx, group)
		},
		table: missingTable,
	})
	c.Flags().BoolVar(&apply, "apply", false, "execute the missing parts, or the one with REVISION")
	c.Flags().BoolVar(&discard, "discard", false, "take the part with REVISION off the list without executing it")
	return c
}

func repairAll(ctx context.Context, a *app, cl *client.Client, group string) error {
	for {
		doc, err := cl.MissingParts(ctx, group)
		if err != nil {
			return err
		}
		var list api.MissingParts
		if err := decodeAnswer(doc, &list); err != nil || len(list.Missing) == 0 {
			return err
		}
		for _, m := range list.Missing {
			if err := repairPart(ctx, a, cl, group, m.Revision, false); err != nil {
				return err
			}
		}
	}
}

func repairPart(ctx context.Context, a *app, cl *client.Client, group string, revision uint64, discard bool) error {
	doc, err := cl.Repair(ctx, group, revision, discard)
	if err != nil {
		return err
	}
	var r api.Repaired
	if err := decodeAnswer(doc, &r); err != nil {
		return err
	}
	_, err = fmt.Fprintln(a.err, plain(fmt.Sprintf("The part of %s was %s at revision %d.", r.ID, r.Status, r.Revision)))
	return err
}

func missingTable(w io.Writer, doc json.RawMessage) error {
	var list api.MissingParts
	if err := decodeAnswer(doc, &list); err != nil {
		return err
	}
	if list.Searching {
		fmt.Fprintln(w, "The list may grow, because some groups have not answered yet.")
	}
	if len(list.Missing) == 0 {
		_, err := fmt.Fprintln(w, "No part is known to be missing.")
		return err
	}
	if list.More > 0 {
		fmt.Fprintf(w, "These are the oldest of %d.\n", len(list.Missing)+list.More)
	}
	t := newTable(w, "REVISION", "ID", "COORDINATOR", "CALLER", "PART")
	for _, m := range list.Missing {
		for _, d := range m.Documents {
			t.add(m.Revision, m.ID, m.Coordinator, m.Caller, string(d))
		}
	}
	return t.write(w)
}
