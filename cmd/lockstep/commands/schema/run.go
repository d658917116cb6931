package schema

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

// tableRun is one use of lockstep schema run.
type tableRun struct {
	*cli.App
	conn         cli.Connection
	form         cli.Format
	batch        client.OverBatch
	run          command.Batches
	keepFinished bool

	cl    *client.Client
	group string
}

func schemaRun(a *cli.App) *cobra.Command {
	r := &tableRun{App: a}
	c := &cobra.Command{
		Use:   "run GROUP PROCEDURE --over TABLE [NAME=TEXT | NAME:=JSON]…",
		Short: "Call a procedure once for every row of a table",
		Long: `Call a procedure exactly once for every row of a table, in small transactions. Each
param gets the row's column of the same name, unless you give it a value. The params
of the table's key can't be given.

The group records the progress. Repeat the command to continue an interrupted run.
After a finished run, the command changes nothing, and exits with 1 if the table has
rows. --again starts a new run, and --keep-finished accepts the finished one.

If a call aborts, the run stops at that row and names it.`,
		Example: `  lockstep schema run shop move_address --over customers
  lockstep schema run shop raise_price --over products percent:=3 --again`,
		Args: cobra.MinimumNArgs(2),
		RunE: a.Runs(r.command),
	}
	r.conn.AddFlags(c)
	r.form.AddFlag(c)
	f := c.Flags()
	f.StringVar(&r.batch.Table, "over", "", "call the procedure for the rows of `TABLE`")
	r.run.AddFlags(f, 500, client.MaxOverRows, "whose call aborts")
	f.BoolVar(&r.keepFinished, "keep-finished", false, "succeed if a run has finished, even if the procedure, its params or its tables have changed since")
	return c
}

func (r *tableRun) command(cmd *cobra.Command, args []string) (err error) {
	switch err := r.run.Check(); {
	case r.batch.Table == "":
		return cli.Usagef("name the table with --over TABLE")
	case err != nil:
		return err
	case r.keepFinished && (r.run.Again || r.run.Restart):
		return cli.Usagef("--keep-finished repeats no run: leave out --again and --restart")
	}
	r.group, r.batch.Procedure, r.batch.SkipFailed = args[0], args[1], r.run.SkipFailed
	if r.batch.Params, err = cli.ParseParams(args[2:]); err != nil {
		return err
	}
	if r.cl, err = r.conn.Client(); err != nil {
		return err
	}
	defer r.cl.Close()
	p, err := r.send(cmd.Context())
	if err != nil {
		return err
	}
	if r.run.Status || r.keepFinished && p.Done {
		return r.report(p)
	}
	r.batch.Run, r.batch.Rows = r.run.Number(p), r.run.Rows
	fresh := r.batch.Run > p.Run
	// A finished run gets a batch too, because the group then compares the params.
	last, err := r.batches(cmd.Context())
	switch {
	case client.HasCode(err, "conflict") && p.Done && !fresh:
		fmt.Fprintln(r.Err, "The last run has finished. Add --again to call the procedure for every row once more, or --keep-finished to change nothing.")
	case client.HasCode(err, "conflict") && p.Warning != "" && !fresh:
		fmt.Fprintf(r.Err, "The last run is unfinished. Add --restart to start a new one, which repeats its %s.\n", cli.Counted(p.Called, "call"))
	case client.HasCode(err, "conflict"):
		fmt.Fprintln(r.Err, "Continue the latest run with its params, or abandon it with --restart, which calls the procedure for its finished rows again.")
	case err != nil:
		err = r.run.Stopped(r.batch.Run, err)
	case !fresh && p.Done:
		err = r.repeatFinished(cmd.Context(), p)
	case !fresh:
		fmt.Fprintf(r.Err, "Continued after %d rows.\n", p.Called+p.Skipped)
	case last.Called+last.Skipped == 0:
		r.batch.Run, r.batch.Rows = 0, 0
		if now, err := r.send(cmd.Context()); err == nil && now.Run < last.Run {
			fmt.Fprintln(r.Err, "warning: the table is empty, and this run is not recorded; that needs format 8 and the role writer or admin")
		}
	}
	if last != nil {
		if failed := r.report(last); err == nil {
			err = failed
		}
	}
	return err
}

// repeatFinished succeeds only if a new run would call nothing either.
func (r *tableRun) repeatFinished(ctx context.Context, finished *client.OverProgress) error {
	const accept = "A script that only needs a finished run gives --keep-finished"
	ctx, cancel := context.WithTimeout(ctx, r.conn.Timeout)
	defer cancel()
	page, err := r.cl.Rows(ctx, r.group, r.batch.Table, client.PageOptions{Limit: 1})
	switch {
	case err != nil:
		return fmt.Errorf("%w. %s\n%w", command.Unrepeated(finished, "the table may have rows"), accept, err)
	case len(page.Rows) > 0:
		return fmt.Errorf("%w. %s", command.Unrepeated(finished, "the table has rows"), accept)
	}
	fmt.Fprintln(r.Err, "Nothing was changed: the run had already finished, and the table is empty.")
	return nil
}

func (r *tableRun) send(ctx context.Context) (*client.OverProgress, error) {
	ctx, cancel := context.WithTimeout(ctx, r.conn.Timeout)
	defer cancel()
	return r.cl.RunOver(ctx, r.group, &r.batch)
}

func (r *tableRun) batches(ctx context.Context) (*client.OverProgress, error) {
	return r.run.Run(ctx, r.App, command.Work{
		Send: r.send, Fix: "the procedure",
		Progress: func(rows int64) string {
			return fmt.Sprintf("%s over %s: %d rows", r.batch.Procedure, r.batch.Table, rows)
		},
		Failure: func(f client.FailedRow) string {
			what := fmt.Sprintf("row %s of %s: %s at %s: %s", f.Key, r.batch.Table, f.Code, f.Step, f.Message)
			for _, s := range f.Source {
				what += ", at " + cli.Place(s)
			}
			return what
		},
	})
}

func (r *tableRun) report(p *client.OverProgress) error {
	if p.Warning != "" {
		fmt.Fprintln(r.Err, "warning:", cli.Plain(p.Warning))
	}
	return r.ShowValue(r.form, p, func(w io.Writer) error {
		state := "is unfinished"
		if p.Done {
			state = "finished at " + p.Time.Format(time.RFC3339)
		}
		state = fmt.Sprintf("run %d %s: %d called, %d skipped", p.Run, state, p.Called, p.Skipped)
		if p.Run == 0 {
			state = "not started"
		}
		_, err := fmt.Fprintf(w, "%s over %s: %s\n", r.batch.Procedure, r.batch.Table, state)
		return err
	})
}
