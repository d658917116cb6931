package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

func (a *app) timersCommand() *cobra.Command {
	var (
		c   common
		cfg speed.TimersConfig
	)
	cmd := &cobra.Command{
		Use:   "timers",
		Short: "Check a schedule through failovers, and measure delayed calls and expiring rows",
		Long: `Run three parts, each on a new cluster. Setting a part's flag to 0 leaves it out.

--failovers  A schedule runs every second while the primary is killed (kill -9) again and
             again. The clocks of all nodes go forward once, and back once. Every second
             must have exactly one run.
--calls      Delayed calls come due all at once. Each must be made exactly once.
--rows       Rows expire all at once. None may be visible, and all must be removed.

The last two parts measure transfers in the same group: before the work is due, while it is
handled, and after it. The goal is a ratio of 0.8. A lower one is no error.

All parts change the time of day of the nodes' processes, which needs Linux.`,
		Example: `  bench timers
  bench timers --failovers 0 --calls 0 --loaded 1m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunTimers(cmd.Context(), cfg)
				if result == nil {
					return err
				}
				return a.show(c.format, result, err)
			})
		},
	}
	c.flags(cmd, false)
	f := cmd.Flags()
	f.IntVar(&cfg.Failovers, "failovers", 20, "how often to kill the primary while the schedule runs")
	f.DurationVar(&cfg.Jump, "jump", 2*time.Minute, "how far the clocks go forward meanwhile; later they go back by half of it")
	f.IntVar(&cfg.Calls, "calls", 1_000_000, "number of delayed calls")
	f.IntVar(&cfg.Rows, "rows", 10_000_000, "number of expiring rows")
	f.IntVar(&cfg.Connections, "connections", 64, "number of connections that send transfers")
	f.DurationVar(&cfg.Duration, "duration", 10*time.Second, "measured time before the work is due, and after it")
	f.DurationVar(&cfg.Loaded, "loaded", 0, "stop the transfers after this time, and let the rest be handled alone (default: when all is handled)")
	return cmd
}
