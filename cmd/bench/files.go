package main

import (
	"errors"
	"math"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/bench/speed"
)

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
             most 15 bytes written per byte of the file, and 0.7 of the transfers. Missing
             a goal is no error.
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
			return a.execute(&c, cfg.Validate, func(progress func(string)) error {
				cfg.Progress = progress
				result, err := speed.RunFiles(cmd.Context(), cfg)
				if result == nil {
					return err
				}
				return a.show(c.format, result, err)
			})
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
