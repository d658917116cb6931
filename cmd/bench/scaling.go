package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

func (a *app) scalingCommand() *cobra.Command {
	var (
		c   common
		cfg speed.ScalingConfig
	)
	cmd := &cobra.Command{
		Use:   "scaling",
		Short: "Measure how throughput scales with copies, groups, data, batches and clients",
		Long: `Measure transfers repeatedly, each time on a new cluster, and vary one number at a time:
copies per group, groups, accounts, transactions per request, and clients. Each run ends
with the checks of bench throughput. The first failure stops the series.`,
		Example: `  bench scaling --duration 10s --out growth`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunScaling(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Connections, "connections", 64, "connections in the runs that do not vary them")
	f.DurationVar(&cfg.Warmup, "warmup", time.Second, "warm-up time before each measurement")
	f.DurationVar(&cfg.Duration, "duration", 5*time.Second, "measured time per run")
	return cmd
}
