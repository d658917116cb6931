package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

func (a *app) upgradeCommand() *cobra.Command {
	var (
		c   common
		cfg = trial.DayConfig{Rows: 1, ReplaceAfter: time.Minute}
	)
	cmd := &cobra.Command{
		Use:   "upgrade --from FILE",
		Short: "Test a rolling upgrade and rollback under load",
		Long: `Start three nodes of an older version. While transfers run, restart each node with the
newer version, then with the older one, then with the newer one again. Compare the copies
after each round. At the end, check that every acknowledged id committed exactly once.
make upgrade builds the older version from a commit.`,
		Example: `  bench upgrade --from ./lockstep-0.1.0`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			cfg.Cluster.Binary, _ = cmd.Flags().GetString("from")
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.Told = p.set, p.keepEvent
				result, err := trial.RunUpgrade(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.String("from", "", "program `FILE` of the older version")
	f.StringVar(&cfg.Upgrade, "to", "", "program `FILE` of the newer version (default: the lockstep next to bench)")
	f.DurationVar(&cfg.Pace, "pace", 2*time.Second, "minimum duration of each round")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "number of accounts")
	return cmd
}
