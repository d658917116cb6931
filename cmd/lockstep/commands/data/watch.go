package data

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"os/signal"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const watchUsage = "show a new result whenever it changes, until Ctrl-C"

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
	conn.Follows = true
	cl, err := conn.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
	defer stop()
	return showEach(ctx, a, form, cl.Watch(ctx, group, doc, client.WatchOptions{}), func(r *client.Result) error {
		return a.Show(form, r.Raw, func(w io.Writer) error {
			if a.ArrangesData() {
				r.Result = orderRows(ctx, cl, group, client.ReadOptions{}, r.Result)
			}
			return atRevision(w, r.Revision, queryTable(w, r))
		})
	})
}

// watch takes the statement and its parameters.
func (s *sqlRunner) watch(cmd *cobra.Command, args []string) error {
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
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
	defer stop()
	form, results := cli.Format(s.form), s.client.WatchSQL(ctx, s.group, statement, client.WatchOptions{SchemaOrder: s.options.SchemaOrder})
	return showEach(ctx, s.App, form, results, func(r *client.SQLResult) error {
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

// showEach shows the results of a live query. An abort is one of them, because the row that it misses may still come.
func showEach[T any](ctx context.Context, a *cli.App, form cli.Format, results iter.Seq2[T, error], show func(T) error) error {
	for r, err := range results {
		if ctx.Err() != nil {
			return nil // Ctrl-C is the normal way to stop
		}
		if form == cli.FormatYAML {
			fmt.Fprintln(a.Out, "---") // each result is a document
		}
		if p, ok := errors.AsType[*client.Problem](err); ok && p.Recorded() {
			err = a.Show(form, p.Raw, func(w io.Writer) error {
				_, err := fmt.Fprintln(w, "aborted:", p)
				return atRevision(w, p.Revision, err)
			})
		} else if err != nil {
			return showAbort(a, form, err)
		} else {
			err = show(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
