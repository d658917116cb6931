package mirrors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/mirror"
	"lockstep/router/tasks"
	"lockstep/txlog/loglimit"
)

// Commands returns the command mirror.
func Commands(a *cli.App) []*cobra.Command {
	return cli.InSection(cli.SectionUse, a.ParentCommand("mirror", "Keep a copy of a group in PostgreSQL",
		runCommand(a), createCommand(a), listCommand(a), verifyCommand(a), pauseCommand(a), resumeCommand(a), deleteCommand(a)))
}

// targetVariable keeps a password out of the command line, which other users can see.
const targetVariable = "LOCKSTEP_MIRROR_TO"

func addSchemaFlag(c *cobra.Command, m *tasks.Mirror) {
	c.Flags().StringVar(&m.Schema, "schema", "", "the `NAME` of the schema in PostgreSQL (default: that of the group)")
}

func addMirrorFlags(c *cobra.Command, m *tasks.Mirror) {
	addSchemaFlag(c, m)
	c.Flags().BoolVar(&m.RoundTimes, "round-times", false, "round nanoseconds to microseconds, except in keys")
	c.Flags().BoolVar(&m.ReplaceNUL, "replace-nul", false, "replace NUL characters with U+FFFD, except in keys")
	c.Flags().StringSliceVar(&m.Tables, "tables", nil, "mirror only these `TABLES`, and drop the mirror's others (default: all, also future ones)")
}

func addAddressFlag(c *cobra.Command, to *string) {
	c.Flags().StringVar(to, "to", "", "the `URL` of the database; PGPASSWORD and ~/.pgpass work as in psql ("+targetVariable+")")
}

func configOf(group, to string, m *tasks.Mirror) mirror.Config {
	to = cmp.Or(to, os.Getenv(targetVariable))
	return mirror.Config{Group: group, Target: to, Schema: m.Schema, Tables: m.Tables, RoundTimes: m.RoundTimes, ReplaceNUL: m.ReplaceNUL}
}

func runCommand(a *cli.App) *cobra.Command {
	var (
		conn         cli.Connection
		options      tasks.Mirror
		to           string
		once, reload bool
	)
	c := &cobra.Command{
		Use:   "run GROUP --to URL",
		Short: "Mirror a group in the foreground",
		Long: `Load the group's tables into a schema of PostgreSQL, and follow their changes until you
stop the command. The position is stored there too, so the next run continues where this
one ended, however that happened.

It waits for nodes and for PostgreSQL if they fail, with --once at most for --timeout.
It exits with 1 if it meets something that you must change.`,
		Example: `  lockstep mirror run bank --to postgres://reports@db/warehouse
  lockstep mirror run bank --to postgres://reports@db/warehouse --tables accounts --once`,
		Args: cobra.ExactArgs(1),
	}
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		cfg := configOf(args[0], to, &options)
		if cfg.Target == "" {
			return cli.Usagef("give --to with the database, such as postgres://reports@db/warehouse")
		}
		if cfg.Once = once; once {
			cfg.Patience = conn.Timeout
		}
		if reload {
			cfg.Reload = mirror.PresentHistory
		}
		cfg.Log = slog.New(loglimit.Handler(slog.NewTextHandler(a.Err, nil)))
		defer loglimit.Flush(cfg.Log)
		m, err := mirror.New(cfg)
		if err != nil {
			return cli.Usagef("%w", err)
		}
		source, err := conn.Client()
		if err != nil {
			return err
		}
		defer source.Close()
		ctx, cancel := cli.UntilSignal(cmd.Context())
		defer cancel()
		stop := a.LoggedProgress(func() string { return describe(m.Status()) }, func(line string) {
			if m.Status().Phase == mirror.Loading {
				fmt.Fprintln(a.Err, line)
			}
		})
		err = m.Run(ctx, source)
		stop()
		return ending(a, m, cfg, err)
	})
	conn.AddFlags(c)
	addAddressFlag(c, &to)
	addMirrorFlags(c, &options)
	c.Flags().BoolVar(&once, "once", false, "stop when the mirror has caught up")
	c.Flags().BoolVar(&reload, "reload", false, "replace the mirror's rows if the group was restored, recovered or set back since")
	return c
}

// ending reports how a run has ended.
func ending(a *cli.App, m *mirror.Mirror, cfg mirror.Config, err error) error {
	s := m.Status()
	switch {
	case err == nil, errors.Is(err, context.Canceled) && !cfg.Once:
		_, err := fmt.Fprintf(a.Out, "The mirror of %s is at revision %d.\n", cli.Plain(cfg.Group), s.Revision)
		return err
	case errors.Is(err, context.Canceled):
		return cli.Exit(cli.ExitUnavailable, errors.New("the mirror was interrupted before it had caught up: repeat the command"))
	case s.WaitsFor != "":
		return cli.Exit(cli.ExitRefused, fmt.Errorf("%w: save what you need from PostgreSQL, then replace all rows with --reload", err))
	case s.Phase == mirror.Stopped:
		return cli.Exit(cli.ExitRefused, err)
	}
	return cli.Exit(cli.ExitUnavailable, err)
}

func describe(s mirror.Status) string {
	switch {
	case s.Table != "":
		return fmt.Sprintf("reading %s; %s rows so far", s.Table, humanize.Comma(s.Rows))
	case s.Phase == mirror.Following:
		return fmt.Sprintf("at revision %d, %s behind", s.Revision, s.Delay.Round(100*time.Millisecond))
	}
	return s.Phase
}
