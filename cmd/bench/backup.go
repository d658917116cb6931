package main

import (
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/cluster"
	"lockstep/bench/trial"
)

func (a *app) backupCommand() *cobra.Command {
	var (
		c   common
		cfg trial.BackupConfig
	)
	data := byteSize{0, "0"}
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "Measure continuous backups, and restore a lost cluster",
		Long: `Run three parts on new clusters of three nodes. Setting a part's flag to 0 leaves it out.

--turns  Transfers run at the peak rate, in turns with and without backup.cluster set to
         continuous. The goal is a ratio of 0.9.
--kills  At half the peak rate, all nodes are killed (kill -9) at a random moment. The
         backup is restored into new nodes, which must have all money. The goal is to lose
         at most 5 s of acknowledged commits.
--data   lockstep cluster backup saves this much random data, and lockstep cluster restore
         brings it back to three new nodes.

The backups go to the cluster's folder. For a bucket, set LOCKSTEP_BACKUP_DIR and the other
LOCKSTEP_BACKUP_* variables of a node, with absolute paths. Each cluster then writes below
its own prefix lockstep-bench-…, which bench doesn't remove.

A failed check fails the run. A missed goal doesn't, because it depends on the machine.`,
		Example: `  bench backup
  bench backup --turns 0 --kills 0 --data 1GiB`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed, cfg.DataBytes = c.cluster, c.seed, data.bytes
			cfg.Cluster.BackupSettings = slices.DeleteFunc(os.Environ(), func(pair string) bool { return !strings.HasPrefix(pair, cluster.BackupPrefix) })
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnGoal = p.set, p.keep
				result, err := trial.RunBackup(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Turns, "turns", 6, "pairs of turns with and without shipping")
	f.IntVar(&cfg.Kills, "kills", 5, "how often to lose a whole cluster")
	f.Var(&data, "data", "size of the data for the commands, such as 1GiB")
	f.DurationVar(&cfg.Time, "time", 5*time.Second, "duration of each turn; a kill comes after one to two times as long")
	f.IntVar(&cfg.Connections, "connections", 64, "connections, one request at a time on each")
	f.IntVar(&cfg.Batch, "batch", 1, "transfers per request")
	f.IntVar(&cfg.Accounts, "accounts", 10_000, "number of accounts")
	return cmd
}
