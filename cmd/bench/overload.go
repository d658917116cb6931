package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

func (a *app) overloadCommand() *cobra.Command {
	var (
		c   common
		cfg speed.OverloadConfig
	)
	cmd := &cobra.Command{
		Use:   "overload",
		Short: "Measure throughput under overload",
		Long: `Measure how many transactions per second the cluster can execute. Then send a multiple of
that rate without waiting for answers. Rejected requests (429 overloaded) are not retried.
The result shows the remaining throughput and how quickly requests are rejected.

The clients use more CPU during the overload. If they share a machine with the cluster,
they cause part of the drop.`,
		Example: `  bench overload --factor 4
  bench overload --server 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 --connections 10000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunOverload(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, true)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.Float64Var(&cfg.Factor, "factor", 4, "offered load as a multiple of the capacity")
	f.IntVar(&cfg.Peak, "peak-connections", 256, "connections for measuring the capacity")
	f.IntVar(&cfg.Connections, "connections", 8192, "connections during the overload, one request at a time on each")
	f.StringVar(&cfg.Workload, "workload", "transfer", "workload to run: see bench throughput --help")
	f.IntVar(&cfg.Size, "size", 0, "accounts, records, warehouses …: how much data there is (default: see bench throughput --help)")
	f.SetNormalizeFunc(sizeNames)
	f.DurationVar(&cfg.Warmup, "warmup", 2*time.Second, "warm-up time before each measurement")
	f.DurationVar(&cfg.Duration, "duration", 10*time.Second, "measured time per phase")
	return cmd
}
