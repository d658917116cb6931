package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

func (a *app) idleCommand() *cobra.Command {
	var (
		c   common
		cfg speed.IdleConfig
	)
	cmd := &cobra.Command{
		Use:   "idle",
		Short: "Measure what an idle group costs each node",
		Long: `Measure three nodes with one idle group, add more groups, and measure again. The
difference is the CPU time, memory, goroutines and open files that a group costs each of
its nodes. Every group has three copies and a schema, but no rows.`,
		Example: `  bench idle --groups 100`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster = c.cluster
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunIdle(cmd.Context(), cfg)
				if result == nil {
					return err
				}
				return a.show(c.format, result, err)
			})
		},
	}
	c.flags(cmd, false)
	f := cmd.Flags()
	f.IntVar(&cfg.Groups, "groups", 100, "number of groups to add")
	f.DurationVar(&cfg.Warmup, "warmup", 15*time.Second, "time for the cluster to settle before each measurement")
	f.DurationVar(&cfg.Duration, "duration", 20*time.Second, "time of each of the two measurements")
	return cmd
}
