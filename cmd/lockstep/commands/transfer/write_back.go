package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/writeback"
)

// GroupWriteBack returns the subcommand write-back of lockstep group.
func GroupWriteBack(a *cli.App) *cobra.Command {
	var o writeback.Options
	c := command.Remote(a, &cobra.Command{
		Use:   "write-back SOURCE --to GROUP",
		Short: "Copy missing rows back from a restored or forked group",
		Long: `Insert the rows of SOURCE that GROUP doesn't have. That includes rows that were deleted
on purpose, so look at --dry-run first, and choose with --tables and --where.

If a row has other values in GROUP, it is kept and reported. To undo wrong updates, give
the revision of the last one as --overwrite-until. Rows written after it are still kept.
No row is ever deleted.

A row that refers to a later one is written after it. Missing rows that refer to each other
are written in one transaction, so they are refused if they exceed its limits.

GROUP stays in use. Rows are written in many small transactions, so applications can see
a part of them. If the command is interrupted, repeat it. --timeout applies to each request.

If a row breaks a check, a reference or a unique index, the others are written and the
exit code is 1. So it is if both groups may have given the number of a row's parent to
different rows. Nothing is written if only one of the groups has converted a column.
A dry run has the exit code that it predicts.`,
		Example: `  lockstep group fork bank@1041 bank-before
  lockstep group write-back bank-before --to bank --dry-run
  lockstep group write-back bank-before --to bank --tables accounts --where 'row.balance > 0'
  lockstep group write-back bank-before --to bank --overwrite-until 1042`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		switch o.Source = args[0]; {
		case o.Target == "" || o.Target == o.Source:
			return cli.Usagef("--to: name the group that gets the rows of %s", o.Source)
		case o.Show < 0:
			return cli.Usagef("--show: must be 0 or more")
		case cmd.Flags().Changed("tables") && len(o.Tables) == 0, cmd.Flags().Changed("where") && o.Where == "":
			return cli.Usagef("--tables and --where can't be empty; leave them out to choose everything")
		}
		ctx, cl, release, err := conn.OpenUntilInterrupt(cmd)
		if err != nil {
			return err
		}
		defer release()
		return writeBack(ctx, a, cl, form, o)
	})
	c.Flags().StringVar(&o.Target, "to", "", "the `GROUP` that gets the rows")
	c.Flags().StringSliceVar(&o.Tables, "tables", nil, "only these `TABLES`, in this order (default: all, parents first)")
	c.Flags().StringVar(&o.Where, "where", "", "only rows of SOURCE for which this `EXPRESSION` over row is true")
	c.Flags().Uint64Var(&o.OverwriteUntil, "overwrite-until", 0, "overwrite rows that differ, unless they were written after this `REVISION` of GROUP")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "compare and check the rows, and write nothing")
	c.Flags().BoolVar(&o.SameValues, "same-values", false, "take the values as they are, although only one group has converted a column")
	c.Flags().BoolVar(&o.SameRows, "same-rows", false, "a number from a sequence means the same row in both groups")
	c.Flags().IntVar(&o.Show, "show", 10, "list this many `ROWS` for each table and result")
	return c
}

func writeBack(ctx context.Context, a *cli.App, cl writeback.Client, form cli.Format, o writeback.Options) error {
	var state atomic.Value
	state.Store("comparing")
	o.Progress = func(table string, rows int) { state.Store(table + ": " + strconv.Itoa(rows) + " rows done") }
	o.Warn = func(text string) { fmt.Fprintln(a.Err, "lockstep: warning:", text) }
	stop := a.Progress(func() string { return state.Load().(string) })
	reports, failure := writeback.Run(ctx, cl, o)
	stop()
	if reports == nil {
		return failure
	}
	doc, err := json.Marshal(map[string]any{"source": o.Source, "group": o.Target, "dry_run": o.DryRun, "complete": failure == nil, "tables": reports})
	if err == nil {
		err = a.Show(form, doc, func(w io.Writer) error { return writeBackTable(w, reports, o.DryRun) })
	}
	for _, r := range reports {
		if n := r.Counts[writeback.Refused]; n > 0 {
			err = errors.Join(err, fmt.Errorf("table %s refused %d of the rows; remove the cause and repeat the command", r.Table, n))
		}
	}
	return errors.Join(failure, err)
}

func writeBackTable(w io.Writer, reports []*writeback.Report, dryRun bool) error {
	if dryRun {
		fmt.Fprint(w, "Dry run: nothing was written.\n\n")
	}
	counts := cli.NewTable(w, "TABLE", "EQUAL", "INSERTED", "OVERWRITTEN", "KEPT", "REFUSED")
	rows := cli.NewTable(w, "TABLE", "KEY", "RESULT")
	unlisted := 0
	for _, r := range reports {
		n := r.Counts
		counts.Add(r.Table, n[writeback.Equal], n[writeback.Inserted], n[writeback.Overwritten], n[writeback.Kept], n[writeback.Refused])
		unlisted += n[writeback.Inserted] + n[writeback.Overwritten] + n[writeback.Kept] + n[writeback.Refused] - len(r.Rows)
		for _, row := range r.Rows {
			result := string(row.Result)
			if row.Detail != "" {
				result += ": " + row.Detail
			}
			rows.Add(r.Table, fmt.Sprintf("%s", row.Key), result)
		}
	}
	if err := counts.Write(w); err != nil || rows.Len() == 1 {
		return err
	}
	fmt.Fprintln(w)
	if err := rows.Write(w); err != nil || unlisted == 0 {
		return err
	}
	_, err := fmt.Fprintf(w, "and %d more; raise --show to list them\n", unlisted)
	return err
}
