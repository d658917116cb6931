package mirrors

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
	"lockstep/router/mirror"
	"lockstep/router/tasks"
)

func verifyCommand(a *cli.App) *cobra.Command {
	var (
		options tasks.Mirror
		to      string
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "verify MIRROR | verify GROUP --to URL",
		Short: "Compare all rows of a mirror with its group",
		Long: `Compare every row in PostgreSQL with the group's, at the mirror's revision. Both keep
working meanwhile. It exits with 1 if rows differ, and with 3 if a node or PostgreSQL is
away. To repair a table, drop it in PostgreSQL: the mirror loads it again.

For a mirror of "mirror run", give its group, --to, and its --schema if it has one.`,
		Example: `  lockstep mirror verify reports
  lockstep mirror verify bank --to postgres://reports@db/warehouse`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		if !cmd.Flags().Changed("timeout") {
			conn.Timeout = cli.OperationTimeout
		}
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		var report *client.MirrorReport
		cfg := configOf(args[0], to, &options)
		if to == "" && cfg.Target != "" { // the variable doesn't hide a mirror of the cluster
			if _, _, err := definitionOf(ctx, cl, args[0]); err == nil {
				cfg.Target = ""
			}
		}
		if cfg.Target != "" {
			report, err = verifyHere(ctx, a, cl, cfg)
		} else if options.Schema != "" {
			return cli.Usagef("--schema needs --to: a mirror of the cluster has its own settings")
		} else {
			report, err = verifyTask(ctx, a, cl, args[0])
		}
		if err != nil {
			return err
		}
		err = a.ShowValue(form, report, func(w io.Writer) error { return reportTable(w, report) })
		if err == nil && !report.Equal {
			return cli.Exit(cli.ExitRefused, nil)
		}
		return err
	})
	cli.ShowOperationTimeout(c)
	addAddressFlag(c, &to)
	addSchemaFlag(c, &options)
	return c
}

func verifyHere(ctx context.Context, a *cli.App, cl *client.Client, cfg mirror.Config) (*client.MirrorReport, error) {
	m, err := mirror.New(cfg)
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	defer a.Progress(func() string { return describe(m.Status()) })()
	report, err := m.Verify(ctx, cl)
	if errors.Is(err, mirror.ErrUnreachable) {
		err = cli.Exit(cli.ExitUnavailable, err)
	}
	return report, err
}

func verifyTask(ctx context.Context, a *cli.App, cl *client.Client, name string) (*client.MirrorReport, error) {
	var progress atomic.Value
	progress.Store("comparing the mirror " + name)
	defer a.Progress(func() string { return progress.Load().(string) })()
	for {
		round, cancel := context.WithTimeout(ctx, verifyRound)
		report, err := cl.VerifyMirror(round, name)
		cancel()
		if p, ok := errors.AsType[*client.Problem](err); ok && p.Code == "outcome_unknown" && ctx.Err() == nil {
			progress.Store("comparing: " + p.Detail)
		} else if client.HasCode(err, "not_found") {
			return nil, fmt.Errorf("%w: lockstep mirror list shows the cluster's mirrors; for one of mirror run, give its group and --to", err)
		} else if !errors.Is(err, context.DeadlineExceeded) || ctx.Err() != nil {
			return report, err
		}
	}
}

func reportTable(w io.Writer, r *client.MirrorReport) error {
	t := cli.NewTable(w, "TABLE", "ROWS", "DIFFERING")
	for _, table := range r.Tables {
		t.Add(table.Table, table.Rows, table.Differing)
	}
	if err := t.Write(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	for _, table := range r.Tables {
		for _, row := range table.Examples {
			fmt.Fprintln(w, cli.Plain(fmt.Sprintf("%s %s is %s in PostgreSQL", table.Table, row.Key, row.Is)))
		}
	}
	verdict := "All rows are equal at revision %d.\n"
	if !r.Equal {
		verdict = "Rows differ at revision %d. Drop such a table in PostgreSQL, and the mirror loads it again.\n"
	}
	if r.Present > r.Revision {
		fmt.Fprintf(w, "The mirror is behind: the group was at revision %d.\n", r.Present)
	}
	_, err := fmt.Fprintf(w, verdict, r.Revision)
	return err
}
