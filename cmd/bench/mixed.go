package main

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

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
becomes the primary, is killed and returns. Then it fills a new copy, and stops in order.
Compare the copies after each event. At the end, check that every acknowledged id committed
exactly once. make windows does this with the Windows program under Wine.`,
		Example: `  bench mixed --with ./lockstep-under-wine`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.Told = p.set, p.keepEvent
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
