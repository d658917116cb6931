package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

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
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, trial.RunChaos)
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

func (a *app) networkCommand() *cobra.Command {
	var (
		c   common
		cfg trial.NetworkConfig
	)
	cmd := &cobra.Command{
		Use:   "network",
		Short: "Inject network faults between nodes under load",
		Long: `Start a cluster with one network namespace per node. Inject faults into the links
between the nodes, one at a time, while transfers run. Then check the same properties
as bench chaos. Clients can always reach all nodes.

Faults: ` + strings.Join(trial.NetworkFaults(), ", ") + ` (default: all).
  partition    the primary is cut off from the other nodes
  one-way-in   the primary receives nothing from the other nodes
  one-way-out  the other nodes receive nothing from the primary
  partial      the primary is cut off from one other node
  flap         a partition starts and ends repeatedly
  loss         packets between any two nodes are lost at random
  delay        packets between any two nodes arrive late
  slow-primary packets to and from the primary arrive late

In the result, status is the cluster status that each node reported near the end of the
fault. side identifies the node that was the primary when the fault began.

This needs Linux, /dev/net/tun, and root or a user namespace. The namespaces disappear
when bench ends, even if it is killed.`,
		Example: `  bench network --fault partition --time 5s
  bench network --profile wan --fault delay --delay 200ms -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			profile := cfg.Cluster.Profile
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			cfg.Cluster.Profile = profile
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, trial.RunNetwork)
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringSliceVar(&cfg.Faults, "fault", nil, "`NAMES` of the faults (default: all, one after the other)")
	f.StringVar(&cfg.Cluster.Profile, "profile", "lan", "raft profile of the nodes: lan or wan")
	f.DurationVar(&cfg.Time, "time", 8*time.Second, "how long each fault lasts")
	f.DurationVar(&cfg.Delay, "delay", 200*time.Millisecond, "one-way delay for the faults delay and slow-primary")
	f.Float64Var(&cfg.Loss, "loss", 0.05, "share of packets that the fault loss drops")
	f.DurationVar(&cfg.Flap, "flap", time.Second, "duration of each phase of the fault flap")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "number of accounts")
	return cmd
}
