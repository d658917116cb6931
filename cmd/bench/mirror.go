package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

func (a *app) mirrorCommand() *cobra.Command {
	var (
		c   common
		cfg trial.MirrorConfig
	)
	cmd := &cobra.Command{
		Use:   "mirror",
		Short: "Measure a mirror in PostgreSQL, and kill all its parts",
		Long: `Start three nodes, a PostgreSQL and "lockstep mirror run". Each scenario gets new ones:

  load    the first load, in turns with lockstep export and \copy in psql
  delay   how far the mirror is behind at the full rate of transfers
  faults  nodes, the mirror and PostgreSQL are killed, and the schema changes

Every read of the total in PostgreSQL must be right, and all rows must be equal at the end.
A failed check fails the run. A missed goal doesn't, because it depends on the machine.

This needs PostgreSQL's programs.`,
		Example: `  bench mirror
  bench mirror --only faults --time 5m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnGoal = p.set, p.keep
				result, err := trial.RunMirror(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&cfg.Only, "only", nil, "`NAMES` of the scenarios (default: all)")
	f.DurationVar(&cfg.Time, "time", 30*time.Second, "duration of delay, and the least of faults")
	f.IntVar(&cfg.Connections, "connections", 64, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 10_000, "number of accounts in delay and faults")
	f.IntVar(&cfg.Rows, "rows", 1_000_000, "number of accounts in load")
	return cmd
}
