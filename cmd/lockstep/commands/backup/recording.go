package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/history"
	"lockstep/engine/recording"
	"lockstep/engine/replay"
	"lockstep/router/backups"
	"lockstep/router/client"
	"lockstep/txlog/outfile"
)

func replayExport(a *cli.App) *cobra.Command {
	var (
		out                string
		fromStart, fromNow bool
		follow             time.Duration
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "export GROUP",
		Short: "Record a group's log, for a replay",
		Long: `Write a recording: a state of the group, the log entries after it, and the copy's
digests. It starts at the group's creation if the log reaches back that far, otherwise
at the current state. --follow also records new transactions for a while. Any node
accepts the request, and the group keeps working.

The recording is checked as it arrives. FILE is replaced only by a complete recording,
and only its owner can read it. Pipes and devices are written directly.`,
		Example: `  lockstep replay export bank --out bank.lockstep
  lockstep replay export bank --from-now --follow 10m --out peak.lockstep`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		var o client.ExportOptions
		switch {
		case fromStart && fromNow:
			return cli.Usagef("give --from-start or --from-now, not both")
		case follow < 0:
			return cli.Usagef("--follow: must be positive, for example 30s")
		case fromStart:
			o.From = "start"
		case fromNow:
			o.From = "now"
		}
		if follow > 0 {
			o.Follow = follow.String()
		}
		return record(a, cmd, conn, form, args[0], cmp.Or(out, args[0]+".lockstep"), o)
	})
	c.Flags().StringVar(&out, "out", "", "the `FILE` to write; default GROUP.lockstep, - is standard output")
	c.Flags().BoolVar(&fromStart, "from-start", false, "start at the group's creation; fail if the log no longer reaches back that far")
	c.Flags().BoolVar(&fromNow, "from-now", false, "start at the current state")
	c.Flags().DurationVar(&follow, "follow", 0, "also record new transactions for this long")
	return c
}

// recordingSummary summarizes a recording.
type recordingSummary struct {
	File         string       `json:"file"`
	Bytes        uint64       `json:"bytes"`
	Group        string       `json:"group"`
	Node         string       `json:"node"`
	Snapshot     bool         `json:"snapshot"`
	From         replay.Point `json:"from"`
	To           replay.Point `json:"to"`
	Entries      uint64       `json:"entries"`
	Transactions uint64       `json:"transactions"`
	FirstMillis  int64        `json:"first_ms"`
	LastMillis   int64        `json:"last_ms"`
	Digests      uint64       `json:"digests"`
}

func record(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format, group, out string, o client.ExportOptions) error {
	cl, err := conn.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	target, err := a.OutFile(out, outfile.Create)
	if err != nil {
		return cli.Usagef("--out: %w", err)
	}
	defer target.Discard()
	ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt)
	defer stop()
	context.AfterFunc(ctx, stop) // a second Ctrl-C ends a write that is blocked on a pipe
	left := "nothing was written"
	if target.InPlace() {
		left = "the output is incomplete"
	}
	// --timeout applies only to the start of the response.
	request, cancel := context.WithCancel(ctx)
	defer cancel()
	limit := time.AfterFunc(conn.Timeout, cancel)
	body, err := cl.Export(request, group, o)
	limit.Stop()
	if err != nil {
		return err
	}
	defer body.Close()
	var n atomic.Uint64
	begun := time.Now()
	done := a.Progress(func() string {
		return fmt.Sprintf("recording %s: %s, %s", group, sizeText(n.Load()), time.Since(begun).Round(time.Second))
	})
	// Check the recording while writing it.
	sink := &countingWriter{w: target, n: &n}
	s, err := recording.Summarize(io.TeeReader(body, sink))
	done()
	switch {
	case err == nil:
	case ctx.Err() != nil:
		return errors.New("interrupted: " + left)
	case sink.failed != nil:
		return fmt.Errorf("writing %s: %w", out, sink.failed)
	default:
		return cli.Exit(cli.ExitUnavailable, fmt.Errorf("the recording ended early; %s: %w", left, err))
	}
	if err := target.Commit(); err != nil {
		return fmt.Errorf("writing %s: %w", out, err)
	}
	if cli.IsOutput(out) {
		return nil
	}
	if err := showRecording(a, form, out, &s); err != nil {
		return err
	}
	if s.Snapshot {
		history.NoteBackup(ctx, a.Err, cl, group)
	} else {
		history.NoteWholeLog(a.Err)
	}
	return nil
}

// countingWriter counts bytes and keeps the write error, to distinguish it from a read error.
type countingWriter struct {
	w      io.Writer
	n      *atomic.Uint64
	failed error
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n.Add(uint64(n))
	c.failed = err
	return n, err
}

func showRecording(a *cli.App, form cli.Format, out string, s *recording.Summary) error {
	e := recordingSummary{
		File: out, Bytes: s.Bytes, Group: s.Group, Node: s.Node, Snapshot: s.Snapshot,
		From:    replay.Point{Index: s.From.Index, Revision: s.From.Revision, TimeMillis: s.From.TimeMillis},
		To:      replay.Point{Index: s.To.Index, Revision: s.To.Revision, TimeMillis: s.To.TimeMillis},
		Entries: s.Entries, Transactions: s.Transactions, FirstMillis: s.FirstMillis, LastMillis: s.LastMillis, Digests: s.Digests,
	}
	doc, err := encodeJSON(&e)
	if err != nil {
		return err
	}
	return a.Show(form, doc, func(w io.Writer) error {
		t := cli.NewTable(w)
		t.Add("group", fmt.Sprintf("%s, recorded by %s", e.Group, e.Node))
		t.Add("from", fromText(e.Snapshot, e.From))
		t.Add("to", fmt.Sprintf("revision %d, %s", e.To.Revision, timeText(e.To.TimeMillis)))
		entries := cli.Counted(e.Entries, "entry") + ", " + cli.Counted(e.Transactions, "transaction")
		if e.Transactions > 0 {
			entries += fmt.Sprintf(", from %s to %s", timeText(e.FirstMillis), timeText(e.LastMillis))
		}
		t.Add("log", entries)
		t.Add("file", fmt.Sprintf("%s, %s", e.File, sizeText(e.Bytes)))
		return t.Write(w)
	})
}

func sizeText(n uint64) string {
	switch {
	case n < 10<<10:
		return fmt.Sprintf("%d bytes", n)
	case n < 10<<20:
		return fmt.Sprintf("%d KiB", n>>10)
	}
	return fmt.Sprintf("%d MiB", n>>20)
}

// checkRecording reads the whole file before execution, to find damage early and to learn its
// size.
func checkRecording(a *cli.App, file *backups.File) (recording.Summary, error) {
	stop := a.Waiting("checking " + file.Name())
	s, err := recording.Summarize(file)
	stop()
	file.Rewind()
	if err != nil {
		return s, fmt.Errorf("%s: %w", file.Name(), err)
	}
	return s, nil
}
