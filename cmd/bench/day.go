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
				cfg.Progress = p.set
				cfg.Told = func(e trial.DayEvent) {
					p.keep(fmt.Sprintf("%-10s  gap %5.0f ms  %6.0f tx/s  %s", e.Event, e.Gap, e.PerSecond, e.What))
				}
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
