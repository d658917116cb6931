package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/trial"
)

func (a *app) movesCommand() *cobra.Command {
	var (
		c   common
		cfg trial.MovesConfig
	)
	data := byteSize{1 << 30, "1GiB"}
	cmd := &cobra.Command{
		Use:   "moves",
		Short: "Measure groups that heal and balance by themselves",
		Long: `Run two parts on new clusters. All groups have three copies and moves=balance, and nobody
gives a command. Setting a part's flag to 0 leaves it out.

--groups  These groups share --data on three nodes, and transfers run at the peak rate through
          one Go client. Three nodes join, and the client gets their addresses. When the copies
          have spread, the catalog's leader is killed for good. The goals are half of the rate
          while copies move, and no pause over 500 ms in any group, apart from the kill.
--many    These idle groups are created on five nodes. All nodes are killed and started, and
          then the catalog's leader is killed for good.

In the end, each node must be within one copy of its share, each group must tolerate a failure,
and all money and rows must be there. The times last until then, and include --heal-after.

A failed check fails the run. A missed goal doesn't, because it depends on the machine.`,
		Example: `  bench moves
  bench moves --groups 0 --many 25`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed, cfg.DataBytes = c.cluster, c.seed, data.bytes
			return a.executeWithLines(&c, cfg.Validate, func(p *progress) error {
				cfg.Progress, cfg.OnGoal = p.set, p.keep
				result, err := trial.RunMoves(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
		},
	}
	c.flags(cmd, false)
	c.outFlag(cmd)
	f := cmd.Flags()
	f.IntVar(&cfg.Groups, "groups", 16, "groups under load")
	f.Var(&data, "data", "size of their data in all")
	f.IntVar(&cfg.Many, "many", 100, "idle groups")
	f.DurationVar(&cfg.HealAfter, "heal-after", 10*time.Second, "the groups' setting heal_after")
	f.DurationVar(&cfg.Time, "time", 30*time.Second, "duration of each measurement without moves")
	f.IntVar(&cfg.Connections, "connections", 64, "callers of all groups together, each with one request at a time")
	f.IntVar(&cfg.Accounts, "accounts", 1000, "accounts of each group")
	return cmd
}
