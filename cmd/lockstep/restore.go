package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/engine/recording"
	"lockstep/router/backups"
	"lockstep/router/client"
)

// restoreFlags are what restore and fork take.
type restoreFlags struct {
	conn connection
	form format
	client.RestoreOptions
	from reading
}

func (f *restoreFlags) flags(c *cobra.Command) {
	f.conn.flags(c)
	f.form.flag(c)
	c.Flags().StringSliceVar(&f.Nodes, "nodes", nil, "the `NODES` that hold its copies")
	c.Flags().IntVar(&f.Copies, "copies", 0, "how many copies, on nodes that Lockstep chooses; default 3, or as many as there are nodes")
}

func (f *restoreFlags) check() error {
	switch {
	case len(f.Nodes) > 0 && f.Copies != 0:
		return usagef("give --nodes or --copies, not both")
	case f.Copies < 0:
		return usagef("--copies: must be at least 1")
	}
	f.By, f.Wait = whoami(), f.conn.timeout
	return nil
}

func (a *app) restoreCommand() *cobra.Command {
	var f restoreFlags
	var group string
	c := &cobra.Command{
		Use:   "restore FILE… --group NAME",
		Short: "Make a new group from a backup",
		Long: `Make a new group from a backup, or from any recording (lockstep replay export), in this
cluster or another. The file is checked first; then a node executes it, comparing the
digests that it has, and the group begins with what comes out. Its outcomes come back
too: a transaction that is sent again under its id is not done twice.

With --at the group is as it was after that revision, or at that time, as far as the
recording reaches. Of several files, such as a folder's backups and the logs between
them, those are taken that lead there. Its own revisions go on a million further, so that no old revision
means something else. A group that exists is never changed, and what breaks off leaves
nothing.

The pattern 'bank-*' means the backups of the group bank, not those of bank-noon.`,
		Example: `  lockstep restore bank.lockstep --group bank
  lockstep restore bank.lockstep --group bank-noon --at 2026-01-31T12:00:00Z
  lockstep restore 'backups/bank-*' --group bank-noon --at 2026-01-31T12:00:00Z
  lockstep restore 's3://backups/bank-*' --group bank --identity backup.key`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			if group == "" {
				return usagef("say what the new group is called: --group NAME")
			}
			if err := f.check(); err != nil {
				return err
			}
			return a.restore(cmd, &f, args, group)
		}),
	}
	f.flags(c)
	f.from.flags(c)
	c.Flags().StringVar(&group, "group", "", "the `NAME` of the new group")
	c.Flags().StringVar(&f.At, "at", "", "the last `REVISION` that it has, or a TIME such as 2026-01-31T12:00:00Z")
	return c
}

func (a *app) restore(cmd *cobra.Command, f *restoreFlags, names []string, group string) error {
	all, err := f.from.find(cmd.Context(), names...)
	if err != nil {
		return err
	}
	defer closeAll(all)
	files, skipped, err := backups.OfOneGroup(all, group)
	if err != nil {
		return err
	}
	if len(skipped) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "Skipping the backups of other groups: %s.\n", plain(strings.Join(skipped, ", ")))
	}
	if files, err = leading(files, f.At); err != nil {
		return err
	}
	var n atomic.Uint64
	var size uint64
	var parts []io.Reader
	for _, file := range files {
		s, err := a.checkRecording(file)
		if err != nil {
			return err
		}
		size += s.Bytes
		parts = append(parts, io.TeeReader(file, &counting{w: io.Discard, n: &n}))
	}
	body := parts[0]
	if len(parts) > 1 {
		out, in := io.Pipe()
		defer out.Close()
		go func() { in.CloseWithError(recording.Join(in, parts...)) }()
		body = out
	}
	return a.makeGroup(cmd, f, group, body, func() string {
		if n.Load() >= size {
			return "opening the group " + group
		}
		return fmt.Sprintf("restoring %s: %d%% of %s", group, 100*n.Load()/max(size, 1), sizeText(size))
	})
}

// leading are those of several files that lead to a point.
func leading(all []*backups.File, at string) (files []*backups.File, err error) {
	var sources []recording.Source
	for _, file := range all {
		r, err := recording.NewReader(file)
		file.Rewind()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file.Name(), err)
		}
		of := backups.OwnerOf(filepath.Base(file.Name()))
		sources = append(sources, recording.Source{Begin: r.Begin(), Cluster: of.Cluster, Shard: of.Shard})
	}
	if len(all) == 1 {
		return all, nil
	}
	revision, _ := strconv.ParseUint(at, 10, 64)
	millis := int64(0)
	if t, err := time.Parse(time.RFC3339, at); err == nil {
		millis = t.UnixMilli()
	}
	chosen, err := recording.Lead(sources, revision, millis)
	if err != nil {
		return nil, err
	}
	for _, i := range chosen {
		files = append(files, all[i])
	}
	if len(files) == 0 {
		return nil, errors.New("none of the files has a state from before that point: add an older backup")
	}
	return files, nil
}

func (a *app) groupFork() *cobra.Command {
	var f restoreFlags
	c := &cobra.Command{
		Use:   "fork GROUP[@REVISION] NAME",
		Short: "Make a new group from the state that another has, or had",
		Long: `Make a new group with the state that another one has, or had after a revision: to look
into what went wrong, or to try something. A past revision is made again from the log
where it still reaches back to the group's beginning, else from a backup of the node
that is asked. The other group goes on undisturbed.`,
		Example: `  lockstep group fork bank bank-trial
  lockstep group fork bank@1042 bank-debug`,
		Args: cobra.ExactArgs(2),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			var past bool
			if f.From, f.At, past = strings.Cut(args[0], "@"); f.From == "" || past && f.At == "" {
				return usagef("%q names no group: write GROUP, or GROUP@REVISION", args[0])
			}
			if err := f.check(); err != nil {
				return err
			}
			return a.makeGroup(cmd, &f, args[1], nil, func() string { return "forking " + args[0] })
		}),
	}
	f.flags(c)
	return c
}

// makeGroup has a group restored, or forked where there is no body.
func (a *app) makeGroup(cmd *cobra.Command, f *restoreFlags, group string, body io.Reader, progress func() string) error {
	cl, err := f.conn.client()
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
	defer stop()
	done := a.progress(progress)
	doc, err := cl.Restore(ctx, group, f.RestoreOptions, body)
	done()
	if err != nil {
		if ctx.Err() != nil {
			return errors.New("interrupted: nothing was made, unless lockstep group list has it")
		}
		return err
	}
	return a.show(f.form, doc, func(w io.Writer) error { return restoredTable(w, doc) })
}

func restoredTable(w io.Writer, doc json.RawMessage) error {
	var r struct {
		client.GroupStatus
		Recording    string    `json:"recording"`
		Restored     uint64    `json:"restored_revision"`
		Time         time.Time `json:"restored_time"`
		Transactions uint64    `json:"transactions"`
		Digests      uint64    `json:"digests"`
	}
	if err := json.Unmarshal(doc, &r); err != nil {
		return fmt.Errorf("the answer is no restored group: %w", err)
	}
	t := newTable(w)
	t.rows = nil
	t.add("group", fmt.Sprintf("%s, as %s was at revision %d, %s", r.Name, r.Recording, r.Restored, timeText(r.Time.UnixMilli())))
	t.add("checked", fmt.Sprintf("%s executed again, %s equal", counted(r.Transactions, "transaction"), counted(r.Digests, "digest")))
	t.add("goes on", fmt.Sprintf("at revision %d, primary %s", r.Revision, r.Primary))
	return t.write(w)
}
