package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/cmd/lockstep/writeback"
	"lockstep/router/client"
)

// GroupWriteBack returns the subcommand write-back of lockstep group.
func GroupWriteBack(a *cli.App) *cobra.Command {
	var o writeback.Options
	var extent writeback.Extent
	var yes bool
	c := command.Remote(a, &cobra.Command{
		Use:   "write-back SOURCE --to GROUP",
		Short: "Copy rows, delayed calls and files back from a restored or forked group",
		Long: `Insert the rows of SOURCE that GROUP doesn't have. That includes rows that were deleted
on purpose, so look at --dry-run first, and choose with --tables and --where.

If a row has other values in GROUP, it is kept and reported. To undo wrong updates, give
the revision of the last one as --overwrite-until. Rows written after it are still kept.

--delete-extra also deletes the rows of GROUP that SOURCE lacks, if --where selects them.
It shows the plan and asks first. Nothing cascades: a row is refused if one that stays refers
to it. It also deletes such calls and files, if --calls and --files select them. Whatever is
written after the command has begun, or after --overwrite-until, is kept.

--calls restores delayed calls with their ids, times and senders, and needs an admin. Its
expression may use ` + selection.CallVariables + `. A call that differs
is treated like a row that differs. An overdue call may have been made in GROUP already, so
it is skipped without --overdue. --files copies the missing files of a folder, with their
types and expiry. A file that differs is treated like a row that differs too.

A row that --where no longer selects in GROUP may be another tenant's by now. It is
overwritten only with --overwrite-moved, and never with any of these three flags.
Messages are never copied. The command ends with a list of what it leaves out.

A row that refers to a later one is written after it. Missing rows that refer to each other
are written in one transaction, so they are refused if they exceed its limits.

GROUP stays in use. Rows are written in many small transactions, so applications can see
a part of them. If the command is interrupted, repeat it. --timeout applies to each request.

If a row breaks a check, a reference or a unique index, the others are written and the
exit code is 1. So it is if both groups may have given the number of a row's parent to
different rows. Nothing is written if only one of the groups has converted a column.
A dry run has the exit code that it predicts.`,
		Example: `  lockstep group fork bank@1041 bank-before --with-history
  lockstep group write-back bank-before --to bank --dry-run
  lockstep group write-back bank-before --to bank --tables accounts --where 'row.balance > 0'
  lockstep group write-back bank-before --to bank --overwrite-until 1042
  lockstep group write-back app-before --to app --where "row.clinic == 'north'" --delete-extra \
    --calls "params.clinic == 'north'" --files north/`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		o.Source = args[0]
		if err := checkExtent(cmd, o, extent); err != nil {
			return err
		}
		switch {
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
		if err := checkPolicies(ctx, cl, o.Source, o.Target); err != nil {
			return err
		}
		if o.DeleteExtra && !o.DryRun && !yes {
			o.PlannedAt, err = confirmWriteBack(ctx, a, cl, o, extent)
			if err != nil {
				return err
			}
		}
		return writeBack(ctx, a, cl, form, o, extent)
	})
	c.Flags().StringVar(&o.Target, "to", "", "the `GROUP` that gets the rows")
	c.Flags().StringSliceVar(&o.Tables, "tables", nil, "only these `TABLES`, in this order (default: all, parents first)")
	c.Flags().StringVar(&o.Where, "where", "", "only rows of SOURCE for which this `EXPRESSION` over row is true")
	c.Flags().Uint64Var(&o.OverwriteUntil, "overwrite-until", 0, "overwrite rows that differ, unless they were written after this `REVISION` of GROUP")
	c.Flags().BoolVar(&o.OverwriteMoved, "overwrite-moved", false, "also overwrite rows that --where selects in SOURCE, but no longer in GROUP")
	c.Flags().BoolVar(&o.DeleteExtra, "delete-extra", false, "delete what is selected in GROUP and missing in SOURCE")
	c.Flags().StringVar(&extent.Calls, "calls", "", "also restore the delayed calls for which this `EXPRESSION` is true")
	c.Flags().BoolVar(&extent.Overdue, "overdue", false, "also restore overdue calls, which are made at once and perhaps a second time")
	c.Flags().StringVar(&extent.Files, "files", "", "also restore the files in the folder with this `PREFIX`")
	c.Flags().BoolVar(&yes, "yes", false, "do not ask before --delete-extra deletes")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "compare and check the rows, and write nothing")
	c.Flags().BoolVar(&o.SameValues, "same-values", false, "take the values as they are, although only one group has converted a column")
	c.Flags().BoolVar(&o.SameRows, "same-rows", false, "a number from a sequence means the same row in both groups")
	c.Flags().IntVar(&o.Show, "show", 10, "list this many `ROWS` for each table and result")
	return c
}

// checkExtent refuses flags that would select more than the user may mean.
func checkExtent(cmd *cobra.Command, o writeback.Options, e writeback.Extent) error {
	if cmd.Flags().Changed("calls") {
		if _, err := selection.ParseCalls(e.Calls); err != nil {
			return cli.Usagef("--calls: %v", err)
		}
	}
	if cmd.Flags().Changed("files") {
		if _, err := selection.ParsePrefix(e.Files); err != nil {
			return cli.Usagef("--files: %v", err)
		}
	}
	switch {
	case o.DeleteExtra && o.Where == "":
		return cli.Usagef("--delete-extra needs --where, which limits what is deleted; write --where true to mean all rows")
	case o.DeleteExtra && o.OverwriteUntil == 0 && cmd.Flags().Changed("overwrite-until"):
		return cli.Usagef("--overwrite-until 0 leaves nothing for --delete-extra to delete; give a revision of %s, or leave out one of the flags", o.Target)
	case o.OverwriteMoved && (o.Where == "" || o.OverwriteUntil == 0):
		return cli.Usagef("--overwrite-moved needs --where and --overwrite-until")
	case o.OverwriteMoved && (o.DeleteExtra || e.Calls != "" || e.Files != ""):
		return cli.Usagef("--delete-extra, --calls and --files restore a tenant, and never take another's rows: leave out --overwrite-moved")
	case e.Overdue && e.Calls == "":
		return cli.Usagef("--overdue needs --calls, which selects the delayed calls")
	}
	return nil
}

func restoreWithProgress(ctx context.Context, a *cli.App, cl *client.Client, o writeback.Options, e writeback.Extent) (*writeback.Summary, error) {
	var state atomic.Value
	state.Store("comparing")
	o.Progress = func(what string, count int) { state.Store(what + ": " + strconv.Itoa(count) + " done") }
	o.Warn = func(text string) { fmt.Fprintln(a.Err, "lockstep: warning:", text) }
	stop := a.Progress(func() string { return state.Load().(string) })
	defer stop()
	return writeback.Restore(ctx, cl, o, e)
}

// confirmWriteBack shows the plan, and asks unless it deletes nothing. It returns the revision of the plan.
func confirmWriteBack(ctx context.Context, a *cli.App, cl *client.Client, o writeback.Options, e writeback.Extent) (plannedAt uint64, err error) {
	o.DryRun = true
	plan, err := restoreWithProgress(ctx, a, cl, o, e)
	if err != nil {
		return 0, err
	}
	deletes := func(r *writeback.Report) bool { return r.Counts[writeback.Deleted] > 0 }
	if !slices.ContainsFunc(reportsOf(plan), deletes) {
		return plan.PlannedAt, nil
	}
	var text strings.Builder
	if err := writeSummary(&text, plan, o); err != nil {
		return 0, err
	}
	fmt.Fprintln(a.Err, text.String())
	return plan.PlannedAt, a.Confirm(&cli.Destruction{Does: "deletes from " + o.Target + " what the plan shows", Name: o.Target, NeedsYes: true})
}

func writeBack(ctx context.Context, a *cli.App, cl *client.Client, form cli.Format, o writeback.Options, e writeback.Extent) error {
	summary, failure := restoreWithProgress(ctx, a, cl, o, e)
	if summary == nil {
		return failure
	}
	doc, err := json.Marshal(struct {
		Source   string `json:"source"`
		Group    string `json:"group"`
		DryRun   bool   `json:"dry_run"`
		Complete bool   `json:"complete"`
		*writeback.Summary
	}{o.Source, o.Target, o.DryRun, failure == nil, summary})
	if err == nil {
		err = a.Show(form, doc, func(w io.Writer) error { return writeSummary(w, summary, o) })
	}
	const remedy = "remove the cause and repeat the command"
	for _, r := range reportsOf(summary) {
		switch n := r.Counts[writeback.Refused]; {
		case n == 0:
		case r == summary.Calls || r == summary.Files:
			err = errors.Join(err, fmt.Errorf("%s refused %d of the %s; %s", o.Target, n, r.Table, remedy))
		default:
			err = errors.Join(err, fmt.Errorf("table %s refused %d of the rows; %s", r.Table, n, remedy))
		}
	}
	return errors.Join(failure, err)
}
