package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/bench/load"
	"lockstep/bench/speed"
)

func (a *app) throughputCommand() *cobra.Command {
	var (
		c       common
		cfg     speed.ThroughputConfig
		certify speed.CertifyConfig
	)
	var skew float64
	var program string
	cmd := &cobra.Command{
		Use:   "throughput",
		Short: "Measure transactions per second and their latency",
		Long: `Measure committed transactions per second and request latency (with --batch, of the
whole request). Each connection sends its next request when the previous one is
answered. Single transactions go to the primary unless you add --spread; batches and
reads go to all nodes. yardstick_per_second is the rate of
an empty HTTP handler with the same number of connections in the same run.

bench has its own tuned HTTP code. With --client go, --connections callers share one Go
client with default settings, as in an application. With --program, a load program with
another client makes the transfers. It gets the flags --servers, --group, --accounts,
--prefix, --callers, --warmup and --duration, and prints its figures as JSON. Only it sees
the outcomes, so bench checks just the total, the number of transfers and the copies.
With --workload read it also gets --read, with the balance that it must find in each row.

With --rate, requests start on a schedule and latency counts from the scheduled time.
So it includes stalls and the wait for a free connection.

Workloads and their default sizes (--size):

` + workloadTable() + `
Reads go to any copy, at --consistency. On a running cluster, a workload that creates
its own group deletes it at the end.

With --workload certify, each connection reads one of a few rows, computes, writes with
an expectation, and retries after a conflict. The result shows the number of attempts
and their distribution, and checks that no update is lost.`,
		Example: `  bench throughput --connections 64
  bench throughput --connections 64 --client go
  bench throughput --connections 64 --program 'node router/client/typescript/bench/load.mjs'
  bench throughput --connections 64 --batch 100 --duration 30s -o json
  bench throughput --connections 64 --rate 2000 --repeat 5 --out before
  bench throughput --workload ycsb-a --records 100000 --consistency session
  bench throughput --workload certify --connections 64 --accounts 10 --backoff none
  bench throughput --server 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cfg.Workload == "certify" {
				certify.Consistency = cfg.Consistency
				return a.certify(cmd, &c, cfg, certify)
			}
			if cmd.Flags().Changed("skew") {
				cfg.Skew = &skew
			}
			if !cmd.Flags().Changed("group") {
				c.cluster.Group = "" // use the workload's default
			}
			cfg.Cluster, cfg.Seed, cfg.Program = c.cluster, c.seed, strings.Fields(program)
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunThroughput)
		},
	}
	c.flags(cmd, true)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&cfg.Workload, "workload", "transfer", "workload to run")
	f.IntVar(&cfg.Connections, "connections", 256, "connections, one request at a time on each")
	f.BoolVar(&cfg.Spread, "spread", false, "send single transactions to all nodes (default: to the primary, like the Go client)")
	f.BoolVar(&cfg.AtPrimary, "at-primary", false, "send batches and reads to the primary too (default: to all nodes)")
	f.StringVar(&cfg.Client, "client", speed.ClientBench, "bench: its own HTTP code; go: callers that share one Go client")
	f.StringVar(&program, "program", "", "`COMMAND` of a load program that makes the transfers or reads; it is split at spaces")
	f.BoolVar(&cfg.NoYardstick, "no-yardstick", false, "don't measure the empty handler and the disk first")
	f.IntVar(&cfg.Batch, "batch", 1, "transactions per request; more than 1 are sent as NDJSON")
	f.IntVar(&cfg.Size, "size", 0, "accounts, records, warehouses …: how much data each group has (default: see above)")
	f.Float64Var(&skew, "skew", 0, "skew of key choice in ycsb, transfer and read, from 0 to below 1 (default for ycsb: 0.99)")
	f.Float64Var(&cfg.Scale, "scale", 0.1, "for shop: `SHARE` of TPC-C's customers and items per warehouse")
	f.IntVar(&cfg.Groups, "groups", 0, "number of groups, each with its own data (default 1; 10 for the workload groups, 2 for across)")
	f.SetNormalizeFunc(sizeNames)
	f.StringVar(&certify.Backoff, "backoff", "advised", "for certify, backoff after a conflict: "+strings.Join(speed.Backoffs(), ", "))
	f.StringVar(&cfg.Consistency, "consistency", "linearizable", "consistency of reads: "+strings.Join(load.Consistencies(), ", "))
	f.Float64Var(&cfg.Rate, "rate", 0, "transactions and reads to start per second, without waiting for answers (default: closed loop)")
	f.DurationVar(&cfg.Warmup, "warmup", 2*time.Second, "warm-up time before measuring")
	f.DurationVar(&cfg.Duration, "duration", 10*time.Second, "measured time")
	f.Int64Var(&cfg.UsedIDs, "used-ids", 0, "warm up until this many transactions have committed, each under a chosen id")
	f.BoolVar(&cfg.ForgetIDs, "forget-ids", false, "set used_ids=forget, to compare with a run without this flag")
	f.IntVar(&cfg.Repeat, "repeat", 1, "number of runs; the result shows medians and their spread")
	return cmd
}

// sizeNames accepts the unit of a workload's size, such as --accounts, as an alias of --size.
func sizeNames(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	for _, w := range load.Workloads() {
		if name == w.Unit {
			return "size"
		}
	}
	return pflag.NormalizedName(name)
}

// workloadTable lists the workloads for the help text.
func workloadTable() string {
	var text strings.Builder
	for _, w := range load.Workloads() {
		fmt.Fprintf(&text, "  %-13s %7d %-10s  %s\n", w.Name, w.Size, w.Unit, w.What)
	}
	fmt.Fprintf(&text, "  %-13s %7d %-10s  %s\n", "certify", 10, "rows", "see below")
	return text.String()
}

// certify runs the certify workload, which has its own result type.
func (a *app) certify(cmd *cobra.Command, c *common, of speed.ThroughputConfig, cfg speed.CertifyConfig) error {
	cfg.Cluster, cfg.Seed = c.cluster, c.seed
	cfg.Connections, cfg.Warmup, cfg.Duration = of.Connections, of.Warmup, of.Duration
	if cfg.Rows = of.Size; cfg.Rows == 0 {
		cfg.Rows = 10
	}
	validate := func() error {
		for _, name := range []string{"batch", "rate", "repeat", "skew", "scale", "groups", "spread", "at-primary", "client", "program", "no-yardstick"} {
			if cmd.Flags().Changed(name) {
				return fmt.Errorf("--%s does not apply to certify", name)
			}
		}
		return cfg.Validate()
	}
	return a.execute(c, validate, func(progress func(string)) error {
		cfg.Progress = progress
		result, err := speed.RunCertify(cmd.Context(), cfg)
		return finish(cmd.Context(), a, c, result, err)
	})
}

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
they cause part of the drop. So the result also has the rates per CPU second of the nodes.`,
		Example: `  bench overload --factor 4
  bench overload --server 10.0.0.1:7400,10.0.0.2:7400,10.0.0.3:7400 --connections 10000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunOverload)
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
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunScaling)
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
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunIdle)
		},
	}
	c.flags(cmd, false)
	f := cmd.Flags()
	f.IntVar(&cfg.Groups, "groups", 100, "number of groups to add")
	f.DurationVar(&cfg.Warmup, "warmup", 15*time.Second, "time for the cluster to settle before each measurement")
	f.DurationVar(&cfg.Duration, "duration", 20*time.Second, "time of each of the two measurements")
	return cmd
}
