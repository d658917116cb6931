package services

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const (
	// removalsAtOnce is the number of requests that are sent together, so that they share log entries.
	removalsAtOnce = 32
	// sampleSize is the number of calls or files that a plan lists.
	sampleSize = 5
)

// removal deletes all calls or files that a flag selects. It reads them three times: for the plan, to
// delete them, and to check that none is left. It keeps no state, so after an interruption it is repeated.
//
// Each deletion is an ordinary request. So roles, holds, update windows and failovers treat it like any other.
type removal struct {
	noun  string // "file"
	place string // follows the noun: "below clinic/7/"
	// each passes on what is selected now, and then names what is not.
	each func(ctx context.Context, visit func(removable) error) (leftOut []string, err error)
}

// removable is a selected call or file.
type removable struct {
	name, detail string
	// remove reports false if it is gone or no longer selected.
	remove func(ctx context.Context) (bool, error)
}

// removalReport is the plan of a removal, and later its result.
type removalReport struct {
	Group    string   `json:"group"`
	DryRun   bool     `json:"dry_run"`
	Selected int64    `json:"selected"`
	Sample   []string `json:"sample"`
	Deleted  int64    `json:"deleted"`
	LeftOut  []string `json:"left_out"`

	sampleLines []string
}

// addRemoval gives a command that has --yes a second form, which applies if the flag is given.
func addRemoval(a *cli.App, c *cobra.Command, flag, usage string, parse func(text, group string, cl *client.Client) (*removal, error)) {
	text := c.Flags().String(flag, "", usage)
	dryRun := c.Flags().Bool("dry-run", false, "with --"+flag+": show the plan, and delete nothing")
	usualArgs, usualRun := c.Args, c.RunE
	c.Args = func(cmd *cobra.Command, args []string) error {
		switch selects := cmd.Flags().Changed(flag); {
		case selects && len(args) != 1:
			return cli.Usagef("with --%s, the only argument is the group", flag)
		case selects:
			return nil
		case *dryRun:
			return cli.Usagef("--dry-run needs --%s", flag)
		}
		return usualArgs(cmd, args)
	}
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed(flag) {
			return usualRun(cmd, args)
		}
		cl, err := cli.ConnectionOf(cmd).Client() // --timeout applies to each request, because there may be millions
		if err != nil {
			return err
		}
		defer cl.Close()
		r, err := parse(*text, args[0], cl)
		if err != nil {
			return cli.Usagef("--%s: %w", flag, err)
		}
		return r.run(a, cmd, &removalReport{Group: args[0], DryRun: *dryRun})
	})
}

func (r *removal) run(a *cli.App, cmd *cobra.Command, report *removalReport) error {
	form := cli.Format(cmd.Flag("output").Value.String())
	if err := r.plan(cmd.Context(), a, report); err != nil {
		return err
	}
	if report.DryRun || report.Selected == 0 {
		return a.ShowValue(form, report, func(w io.Writer) error { return r.writePlan(w, report) })
	}
	if err := r.writePlan(a.Err, report); err != nil {
		return err
	}
	if yes, _ := cmd.Flags().GetBool("yes"); !yes {
		does := fmt.Sprintf("deletes %s of %s", cli.Counted(report.Selected, r.noun), report.Group)
		if err := a.Confirm(&cli.Destruction{Does: does, Name: report.Group, NeedsYes: true}); err != nil {
			return err
		}
	}
	ctx, stop := cli.UntilSignal(cmd.Context())
	defer stop()
	var after removalReport
	err := r.deleteAll(ctx, a, report)
	if err == nil {
		err = r.plan(ctx, a, &after)
	}
	deleted := "deleted " + cli.Counted(report.Deleted, r.noun)
	switch {
	case err != nil:
		return fmt.Errorf("%s, and then: %w\nRepeat the command to continue", deleted, err)
	case after.Selected > 0:
		return fmt.Errorf("%s, but %d came meanwhile, such as %s: stop what adds them, and repeat the command",
			deleted, after.Selected, cli.Plain(after.Sample[0]))
	}
	report.LeftOut = after.LeftOut
	return a.ShowValue(form, report, func(w io.Writer) error {
		_, err := fmt.Fprintln(w, deleted)
		return err
	})
}

func (r *removal) plan(ctx context.Context, a *cli.App, report *removalReport) (err error) {
	var selected atomic.Int64
	defer showProgress(a, func() string { return "found " + cli.Counted(selected.Load(), r.noun) })()
	report.Sample = []string{}
	report.LeftOut, err = r.each(ctx, func(item removable) error {
		if selected.Add(1) <= sampleSize {
			report.Sample = append(report.Sample, item.name)
			report.sampleLines = append(report.sampleLines, item.name+"  "+item.detail)
		}
		return nil
	})
	report.Selected = selected.Load()
	return err
}

func showProgress(a *cli.App, text func() string) (stop func()) {
	return a.LoggedProgress(text, func(line string) { fmt.Fprintln(a.Err, line) })
}

func (r *removal) writePlan(w io.Writer, report *removalReport) error {
	lines := []string{fmt.Sprintf("%s has %s %s.", report.Group, cli.Counted(report.Selected, r.noun), r.place)}
	for _, line := range report.sampleLines {
		lines = append(lines, "  "+line)
	}
	if more := report.Selected - int64(len(report.Sample)); more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	for _, text := range report.LeftOut {
		lines = append(lines, "left out: "+text)
	}
	if report.DryRun {
		lines = append(lines, "Dry run: nothing was deleted.")
	}
	for i, line := range lines {
		lines[i] = cli.Plain(line)
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

func (r *removal) deleteAll(ctx context.Context, a *cli.App, report *removalReport) error {
	var deleted atomic.Int64
	defer showProgress(a, func() string {
		return fmt.Sprintf("deleted %d of %s", deleted.Load(), cli.Counted(report.Selected, r.noun))
	})()
	var waiting []removable
	_, err := r.each(ctx, func(item removable) error {
		waiting = append(waiting, item)
		if len(waiting) < removalsAtOnce {
			return nil
		}
		full := waiting
		waiting = nil
		return deleteTogether(ctx, full, &deleted)
	})
	if err == nil {
		err = deleteTogether(ctx, waiting, &deleted)
	}
	report.Deleted = deleted.Load()
	return err
}

func deleteTogether(ctx context.Context, items []removable, deleted *atomic.Int64) error {
	var requests sync.WaitGroup
	errs := make([]error, len(items))
	for i, item := range items {
		requests.Go(func() {
			switch removed, err := item.remove(ctx); {
			case err != nil:
				errs[i] = fmt.Errorf("%s: %w", cli.Plain(item.name), err)
			case removed:
				deleted.Add(1)
			}
		})
	}
	requests.Wait()
	return cmp.Or(errs...)
}
