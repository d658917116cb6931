package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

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
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunNewCopy(cmd.Context(), cfg)
				return finish(cmd.Context(), a, &c, result, err)
			})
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
