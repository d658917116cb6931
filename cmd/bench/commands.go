package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/bench/load"
	"lockstep/bench/speed"
	"lockstep/bench/trial"
)

func (a *app) throughputCommand() *cobra.Command {
	var (
		c       common
		cfg     speed.ThroughputConfig
		certify speed.CertifyConfig
	)
	var skew float64
	cmd := &cobra.Command{
		Use:   "throughput",
		Short: "Measure transactions per second and their latency",
		Long: `Measure committed transactions per second and request latency (with --batch, of the
whole request). Each connection sends its next request when the previous one is
answered. Single transactions go to the primary unless you add --spread; batches and
reads go to all nodes. yardstick_per_second is the rate of
an empty HTTP handler with the same number of connections in the same run.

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
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunThroughput(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, true)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&cfg.Workload, "workload", "transfer", "workload to run")
	f.IntVar(&cfg.Connections, "connections", 256, "connections, one request at a time on each")
	f.BoolVar(&cfg.Spread, "spread", false, "send single transactions to all nodes (default: to the primary, like the Go client)")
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
		for _, name := range []string{"batch", "rate", "repeat", "skew", "scale", "groups", "spread"} {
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

func (a *app) failoverCommand() *cobra.Command {
	var (
		c   common
		cfg speed.FailoverConfig
	)
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Measure the longest gap between two commits during a fault",
		Long: `Inject a fault several times under load, and measure the longest time between two
successive commits seen by any client.

Faults: ` + strings.Join(speed.Faults(), ", ") + `.
kill, pause, partition, disk-full and restart-all need bench's own cluster. partition also
needs network namespaces. disk-full needs mount namespaces and keeps the nodes' data in
memory. none measures the longest gap without a fault, as a baseline for the others.

With bench's own cluster, each gap is split into detection (until another node gives up on
the primary), election (until a node leads), client retry (until the request that ended
the gap was sent; 0 if it waited at a node), first commit, and other (time that no
election explains).`,
		Example: `  bench failover --fault kill --repeat 5
  bench failover --fault restart-all --connections 64 -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunFailover(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, true)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&cfg.Fault, "fault", "kill", "`NAME` of the fault")
	f.IntVar(&cfg.Repeat, "repeat", 5, "number of faults")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 10_000, "number of accounts")
	return cmd
}

func (a *app) schemaCommand() *cobra.Command {
	var (
		c   common
		cfg speed.SchemaChangeConfig
	)
	cmd := &cobra.Command{
		Use:   "schema",
		Short: "Measure a schema change that scans every row, under load",
		Long: `Add two indexes and a check to a large table while transfers run. Measure the time
until the change takes effect, and the longest time between two successive commits
seen by any client.`,
		Example: `  bench schema --rows 1000000 --connections 64
  bench schema --rows 1000000 --convert
  bench schema --rows 100000 --kill -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunSchemaChange(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, true)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Rows, "rows", 1_000_000, "accounts that the change must scan")
	f.IntVar(&cfg.Connections, "connections", 64, "connections, one transfer at a time on each")
	f.BoolVar(&cfg.Convert, "convert", false, "rename a column and convert two instead; fail on a wrong value or, without --kill, a rejected request")
	f.BoolVar(&cfg.Kill, "kill", false, "kill the primary in the middle of the change")
	return cmd
}

func (a *app) chaosCommand() *cobra.Command {
	var (
		c   common
		cfg trial.ChaosConfig
	)
	cmd := &cobra.Command{
		Use:   "chaos",
		Short: "Run transfers while processes are killed, and check the results",
		Long: `Send transfers as NDJSON while processes are killed (one, the primary, two, all three)
and restarted. Each transfer has its own id and is retried with that id if its outcome
is unknown. Then check that:

  - every acknowledged id committed exactly once, according to a ledger
  - replaying the ledger reproduces the balances, and money is conserved
  - the copies are equal
  - a history of single keys is linearizable
  - a history of transactions on lists is strictly serialisable`,
		Example: `  bench chaos --transfers 100000
  bench chaos --transfers 1000000 --kill-every 2s --seed 7 -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := trial.RunChaos(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Transfers, "transfers", 1_000_000, "number of transfers")
	f.IntVar(&cfg.Connections, "connections", 8, "concurrent streams, spread over the nodes")
	f.IntVar(&cfg.Batch, "batch", 200, "transfers per request")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "number of accounts")
	f.DurationVar(&cfg.KillEvery, "kill-every", 2*time.Second, "average time between kills")
	return cmd
}
