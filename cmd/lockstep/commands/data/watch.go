package data

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const watchUsage = "show a new result whenever it changes, until Ctrl-C"

const watchHelp = `--watch shows an abort as a result and goes on. After the first result it does so for
other problems of the query too, such as a dropped column. It ends if the group is gone,
or if the token is refused and its file has no new one.`

// checkWatchFlags refuses the flags that a live query can't follow.
func checkWatchFlags(cmd *cobra.Command) error {
	if other := changedFlag(cmd, "consistency", "at-revision", "min-revision", "max-lag", "limit", "after", "explain", "write"); other != "" {
		return cli.Usagef("--watch reads the whole present result: leave out it or %s", other)
	}
	return nil
}

func watchQuery(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format, group string, doc []byte) error {
	if err := checkWatchFlags(cmd); err != nil {
		return err
	}
	return showEach(a, cmd, conn, form, func(ctx context.Context, cl *client.Client) iter.Seq2[*client.Result, error] {
		return cl.Watch(ctx, group, doc, client.WatchOptions{})
	}, func(ctx context.Context, cl *client.Client, r *client.Result) error {
		return a.Show(form, r.Raw, func(w io.Writer) error {
			if a.ArrangesData() {
				r.Result = orderRows(ctx, cl, group, client.ReadOptions{}, r.Result)
			}
			return atRevision(w, r.Revision, queryTable(w, r))
		})
	})
}

// watch takes the statement and its parameters.
func (s *sqlRunner) watch(cmd *cobra.Command, conn *cli.Connection, args []string) error {
	if err := checkWatchFlags(cmd); err != nil {
		return err
	}
	if len(args) == 0 || cmd.Flags().Changed("file") || s.form == "csv" {
		return cli.Usagef("--watch needs one statement as an argument, and -o table or -o json")
	}
	statement, err := sqlParams(args[1:])
	if err != nil {
		return err
	}
	statement.SQL = args[0]
	form := cli.Format(s.form)
	return showEach(s.App, cmd, conn, form, func(ctx context.Context, cl *client.Client) iter.Seq2[*client.SQLResult, error] {
		return cl.WatchSQL(ctx, s.group, statement, client.WatchOptions{SchemaOrder: s.options.SchemaOrder})
	}, func(_ context.Context, _ *client.Client, r *client.SQLResult) error {
		s.warn(r.Warnings)
		return s.Show(form, r.Raw, func(w io.Writer) error { return atRevision(w, r.Revision, sqlResultTable(w, r)) })
	})
}

// atRevision ends a table, unless that has failed.
func atRevision(w io.Writer, revision uint64, err error) error {
	if err == nil {
		_, err = fmt.Fprintf(w, "(at revision %d)\n\n", revision)
	}
	return err
}

// showEach shows the results of a live query, as watchHelp says. A problem is one of them, because a change may solve it.
func showEach[T any](a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format,
	watch func(context.Context, *client.Client) iter.Seq2[T, error], show func(context.Context, *client.Client, T) error,
) error {
	conn.Follows = true
	started := false
	follow := func() error {
		ctx, cl, release, err := conn.OpenUntilInterrupt(cmd)
		if err != nil {
			return err
		}
		defer release()
		for r, err := range watch(ctx, cl) {
			if ctx.Err() != nil {
				return nil // Ctrl-C is the normal way to stop
			}
			if client.HasCode(err, "unauthenticated") {
				return err
			}
			if form == cli.FormatYAML {
				fmt.Fprintln(a.Out, "---") // each result is a document
			}
			p, refused := errors.AsType[*client.Problem](err)
			if err == nil {
				err = show(ctx, cl, r)
			} else if refused && (p.Recorded() || started && len(p.Raw) > 0 && (!p.Retryable || p.Code == "deadline_exceeded")) {
				err = a.Show(form, p.Raw, func(w io.Writer) error { return writeProblem(w, p) })
			}
			if err != nil {
				return err
			}
			started = true
		}
		return errors.New("that problem ends the watch")
	}
	err := follow()
	for client.HasCode(err, "unauthenticated") && conn.RenewToken() {
		err = follow()
	}
	return showAbort(a, form, err)
}

func writeProblem(w io.Writer, p *client.Problem) error {
	if !p.Recorded() {
		_, err := fmt.Fprintf(w, "failed: %v\n\n", p)
		return err
	}
	_, err := fmt.Fprintln(w, "aborted:", p)
	return atRevision(w, p.Revision, err)
}
