package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

func (a *app) dayCommand() *cobra.Command {
	var (
		c   common
		cfg trial.DayConfig
	)
	cmd := &cobra.Command{
		Use:   "day",
		Short: "Simulate a day of cluster operations under load",
		Long: `Start five nodes and a group of three copies, and go through a series of events while
transfers run. Check the same properties as bench chaos, and compare the copies after
each event.

Events: ` + strings.Join(trial.DayEvents(), ", ") + `.

For each event, from its start until the cluster is healthy again, the result shows the
throughput and the longest time between two successive commits seen by any client.`,
		Example: `  bench day
  bench day --pace 10s --connections 64 --upgrade ./lockstep-new -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnEvent = p.set, p.keepEvent
				result, err := trial.RunDay(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&cfg.Upgrade, "upgrade", "", "`FILE` of the program that nodes are restarted with (default: the same)")
	f.DurationVar(&cfg.Pace, "pace", 5*time.Second, "minimum duration of each event")
	f.DurationVar(&cfg.ReplaceAfter, "replace-after", 15*time.Second, "time after which an unreachable copy is replaced by a witness")
	f.IntVar(&cfg.Rows, "rows", 100_000, "number of rows to load into a second group")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "number of accounts")
	return cmd
}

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
after each round. lockstep cluster restart leads the first round. At the end, check that
every acknowledged id committed exactly once. make upgrade builds the older version from
a commit.`,
		Example: `  bench upgrade --from ./lockstep-0.1.0`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			cfg.Cluster.Binary, _ = cmd.Flags().GetString("from")
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnEvent = p.set, p.keepEvent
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

func (a *app) mixedCommand() *cobra.Command {
	var (
		c     common
		other string
		cfg   = trial.DayConfig{Rows: 1, ReplaceAfter: time.Minute}
	)
	cmd := &cobra.Command{
		Use:   "mixed --with FILE",
		Short: "Test a node of another program in a cluster under load",
		Long: `Start two nodes. While transfers run, a node of another program joins them, gets a copy,
becomes the primary, is killed and returns. Then it fills a new copy, and stops cleanly.
Compare the copies after each event. At the end, check that every acknowledged id committed
exactly once. make windows does this with the Windows program under Wine.`,
		Example: `  bench mixed --with ./lockstep-under-wine`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnEvent = p.set, p.keepEvent
				result, err := trial.RunMixed(cmd.Context(), cfg, other)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&other, "with", "", "program `FILE` of the third node")
	f.DurationVar(&cfg.Pace, "pace", 2*time.Second, "minimum duration of each event")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "number of accounts")
	return cmd
}

// keepEvent prints the line of an event that is over.
func (p *progress) keepEvent(e trial.DayEvent) {
	p.keep(fmt.Sprintf("%-10s  gap %5.0f ms  %6.0f tx/s  %s", e.Event, e.Gap, e.PerSecond, e.What))
}
