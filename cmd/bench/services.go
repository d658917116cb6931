package main

import (
	"errors"
	"math"
	"time"

	"github.com/dustin/go-humanize"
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
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunTopics)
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

func (a *app) timersCommand() *cobra.Command {
	var (
		c   common
		cfg speed.TimersConfig
	)
	cmd := &cobra.Command{
		Use:   "timers",
		Short: "Check a schedule through failovers, and measure delayed calls and expiring rows",
		Long: `Run three parts, each on a new cluster. Setting a part's flag to 0 leaves it out.

--failovers  A schedule runs every second while the primary is killed (kill -9) again and
             again. The clocks of all nodes go forward once, and back once. Every second
             must have exactly one run.
--calls      Delayed calls come due all at once. Each must be made exactly once.
--rows       Rows expire all at once. None may be visible, and all must be removed.

The last two parts measure transfers in the same group: before the work is due, while it is
handled, and after it. The goal is a ratio of 0.8. A lower one is no error.

All parts change the time of day of the nodes' processes, which needs Linux.`,
		Example: `  bench timers
  bench timers --failovers 0 --calls 0 --loaded 1m`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed = c.cluster, c.seed
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunTimers)
		},
	}
	c.flags(cmd, false)
	f := cmd.Flags()
	f.IntVar(&cfg.Failovers, "failovers", 20, "how often to kill the primary while the schedule runs")
	f.DurationVar(&cfg.Jump, "jump", 2*time.Minute, "how far the clocks go forward meanwhile; later they go back by half of it")
	f.IntVar(&cfg.Calls, "calls", 1_000_000, "number of delayed calls")
	f.IntVar(&cfg.Rows, "rows", 10_000_000, "number of expiring rows")
	f.IntVar(&cfg.Connections, "connections", 64, "number of connections that send transfers")
	f.DurationVar(&cfg.Duration, "duration", 10*time.Second, "measured time before the work is due, and after it")
	f.DurationVar(&cfg.Loaded, "loaded", 0, "stop the transfers after this time, and let the rest be handled alone (default: when all is handled)")
	return cmd
}

func (a *app) filesCommand() *cobra.Command {
	var (
		c   common
		cfg speed.FilesConfig
	)
	size, killSize := byteSize{1 << 30, "1GiB"}, byteSize{2e9, "2GB"}
	cmd := &cobra.Command{
		Use:   "files",
		Short: "Measure uploads and downloads, and check an upload while nodes are killed",
		Long: `Run two parts, each on a new cluster. Setting a part's flag to 0 leaves it out.

--size       A file is uploaded and downloaded. Then transfers run with and without an
             upload beside them. The goals: 2.5% of the disk's sequential write rate, at
             most 7 bytes written per byte of the file, and 70% of the transfer rate.
             Missing a goal is no error.
--kill-size  A file replaces another. The receiving node is killed (kill -9) after a third,
             and the primary after two thirds. Until the end the path must show the whole
             old content.

Both parts read the file back from every node's own copy, and verify the copies. The content
is incompressible, and goes through a node that is not the primary. The folder needs room
for about ten times the size. Only Linux reports the bytes written, and not for tmpfs.`,
		Example: `  bench files --dir /mnt/disk
  bench files --size 256MiB --kill-size 0
  bench files --size 0 --kill-size 4GiB`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg.Cluster, cfg.Seed, cfg.Size, cfg.KillSize = c.cluster, c.seed, size.bytes, killSize.bytes
			return perform(cmd.Context(), a, &c, &cfg, &cfg.Progress, speed.RunFiles)
		},
	}
	c.flags(cmd, false)
	f := cmd.Flags()
	f.Var(&size, "size", "size of the file that is measured")
	f.DurationVar(&cfg.Quiet, "quiet", 15*time.Second, "compactions count as settled when the nodes write almost nothing for this long")
	f.IntVar(&cfg.Repeat, "repeat", 5, "pairs of transfers with and without an upload; the result shows the median")
	f.DurationVar(&cfg.Duration, "duration", 5*time.Second, "measured time for each half of a pair")
	f.IntVar(&cfg.Connections, "connections", 64, "number of connections that send transfers")
	f.Var(&killSize, "kill-size", "size of the file that is uploaded while nodes are killed")
	f.DurationVar(&cfg.Down, "down", 2*time.Second, "how long a killed node stays down")
	return cmd
}

// byteSize is the value of a flag such as --size 20MB. It keeps the text, because formatting rounds.
type byteSize struct {
	bytes int64
	text  string
}

func (s *byteSize) String() string { return s.text }
func (s *byteSize) Type() string   { return "SIZE" }

func (s *byteSize) Set(text string) error {
	n, err := humanize.ParseBytes(text)
	if err != nil || n > math.MaxInt64 {
		return errors.New("must be a size such as 500MB or 1GiB")
	}
	s.bytes, s.text = int64(n), text
	return nil
}
