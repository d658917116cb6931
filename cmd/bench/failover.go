package main

import (
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

func (a *app) failoverCommand() *cobra.Command {
	var (
		c           common
		cfg         speed.FailoverConfig
		application bool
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
election explains).

--application measures an application instead. bench deploys itself as a task with a role,
kills the holder's node, and measures the time until the task commits on another node.
Every second kill hits the group's primary too. Meanwhile bench writes with the former
holder's token, and checks that the log has no such write after the next epoch began.`,
		Example: `  bench failover --fault kill --repeat 5
  bench failover --fault restart-all --connections 64 -o json
  bench failover --application --repeat 12`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if application {
				return a.applicationFailover(cmd, &c, cfg.Repeat)
			}
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunFailover)
		},
	}
	c.flags(cmd, true)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&cfg.Fault, "fault", "kill", "`NAME` of the fault")
	f.IntVar(&cfg.Repeat, "repeat", 5, "number of faults")
	f.IntVar(&cfg.Connections, "connections", 16, "connections, one transfer at a time on each")
	f.IntVar(&cfg.Accounts, "accounts", 10_000, "number of accounts")
	f.BoolVar(&application, "application", false, "kill the node of a deployed application, and measure until it commits again")
	for _, other := range []string{"fault", "connections", "accounts", "seed"} {
		cmd.MarkFlagsMutuallyExclusive("application", other)
	}
	return cmd
}

func (a *app) applicationFailover(cmd *cobra.Command, c *common, repeat int) error {
	cfg := speed.ApplicationConfig{Cluster: c.cluster, Repeat: repeat}
	return a.execute(c, cfg.Validate, func(progress func(string)) (err error) {
		if cfg.Program, err = os.Executable(); err != nil {
			return fmt.Errorf("finding bench's own file, to deploy it: %w", err)
		}
		cfg.Progress = progress
		result, err := speed.RunApplicationFailover(cmd.Context(), cfg)
		return finish(cmd.Context(), a, c, result, err)
	})
}

// applicationCommand is what the nodes run for failover --application.
func (a *app) applicationCommand() *cobra.Command {
	return &cobra.Command{
		Use: speed.ApplicationCommand + " FOLDER", Short: "Commit as the holder of a task", Hidden: true, Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			a.started = true
			return speed.Application(cmd.Context(), args[0])
		},
	}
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
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunSchemaChange)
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

func (a *app) copyCommand() *cobra.Command {
	var (
		c   common
		cfg speed.NewCopyConfig
	)
	cmd := &cobra.Command{
		Use:   "copy",
		Short: "Measure adding a copy to a large group under load",
		Long: `Fill a group of three copies with records of 1 kB. Add a fourth copy on an empty node
while clients read and update the records (YCSB's mix A). Measure the time until the new
copy has caught up and votes, and the throughput during that time.`,
		Example: `  bench copy --records 1000000
  bench copy --records 100000 --connections 16 -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunNewCopy)
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Records, "records", 200_000, "number of records, 1 kB each")
	f.IntVar(&cfg.Connections, "connections", 64, "connections, one request at a time on each")
	f.DurationVar(&cfg.Before, "before", 10*time.Second, "measured time without the copy")
	return cmd
}

func (a *app) eraseCommand() *cobra.Command {
	var (
		c   common
		cfg speed.EraseConfig
	)
	cmd := &cobra.Command{
		Use:   "erase",
		Short: "Measure erasing a large group under load",
		Long: `Fill a group of three copies with records of 1 kB, delete one, and erase it while clients
read and update the others (YCSB's mix A). Measure the time in which the nodes rewrite their
copies and clean their logs, and the throughput during that time. The deleted record must
then be in no node's files.

An erasure first waits for the change feed and for ids. bench shortens that wait to about
15 seconds more than --before, and measures the usual throughput during it.`,
		Example: `  bench erase
  bench erase --records 100000 --connections 16 -o json`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunErase)
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Records, "records", 1_000_000, "number of records, 1 kB each")
	f.IntVar(&cfg.Connections, "connections", 64, "connections, one request at a time on each")
	f.DurationVar(&cfg.Before, "before", time.Minute, "measured time before the nodes begin")
	return cmd
}
