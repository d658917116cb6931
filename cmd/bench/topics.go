package main

import (
	"time"

	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

func (a *app) topicsCommand() *cobra.Command {
	var (
		c   common
		cfg speed.TopicsConfig
	)
	cmd := &cobra.Command{
		Use:   "topics",
		Short: "Measure topics, and check deliveries while nodes are killed",
		Long: `Run three parts, each on a new cluster. Setting a part's flag to 0 leaves it out.

--messages  Shared workers handle messages while the primary, all nodes and single nodes
            are killed (kill -9). Workers abandon one batch in 200, as if they had died.
            Every message must be acknowledged once, come again only after its lease,
            and stay in order with the others of its key.
--repeat    Transfers and appends take turns, both in batches of 100.
--backlog   Messages wait while each node's memory and disk are measured.

A message's value has about 50 bytes.`,
		Example: `  bench topics
  bench topics --messages 1000000 --kills 12 --backlog 10000000`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunTopics(cmd.Context(), cfg)
				if result == nil {
					return err
				}
				return a.show(c.format, result, err)
			})
		},
	}
	c.flags(cmd, false)
	f := cmd.Flags()
	f.IntVar(&cfg.Connections, "connections", 16, "number of workers, or of senders")
	f.IntVar(&cfg.Messages, "messages", 100_000, "messages for the shared workers")
	f.IntVar(&cfg.Kills, "kills", 3, "how often to kill nodes meanwhile")
	f.DurationVar(&cfg.Lease, "lease", 3*time.Second, "the workers' lease")
	f.IntVar(&cfg.Repeat, "repeat", 3, "turns of transfers and appends; the result shows medians")
	f.DurationVar(&cfg.Duration, "duration", 5*time.Second, "measured time per turn")
	f.IntVar(&cfg.Backlog, "backlog", 1_000_000, "number of waiting messages")
	return cmd
}
