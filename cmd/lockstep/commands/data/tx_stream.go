package data

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// streamWork sends lines to a stream and prints the answers.
type streamWork struct {
	in    io.Reader
	name  string // of in, for errors
	out   io.Writer
	quiet bool

	mu     sync.Mutex
	totals streamTotals
}

func (w *streamWork) snapshot() streamTotals {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.totals
}

func (w *streamWork) text() string { return w.snapshot().String() }

// run continues until the last line is answered or the stream fails.
func (w *streamWork) run(s *client.Stream) error {
	sent := make(chan error, 1)
	go func() {
		sent <- w.send(s)
		s.CloseSend()
	}()
	err := w.receive(s)
	if err != nil {
		return err // don't wait for the sender, which may be blocked on its input
	}
	return <-sent
}

// send sends all non-empty lines.
func (w *streamWork) send(s *client.Stream) error {
	lines := bufio.NewReaderSize(w.in, 64<<10)
	for {
		line, err := lines.ReadBytes('\n')
		if line = bytes.TrimSpace(line); len(line) > 0 {
			if err := s.Send(line); err != nil {
				return ignoreEnd(err)
			}
			w.mu.Lock()
			w.totals.sent++
			w.mu.Unlock()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading %s: %w", w.name, err)
		}
	}
}

// ignoreEnd drops the error of a closed stream, because the receiver reports it.
func ignoreEnd(err error) error {
	if errors.Is(err, client.ErrEnded) || errors.Is(err, client.ErrClosed) {
		return nil
	}
	return err
}

func (w *streamWork) receive(s *client.Stream) (err error) {
	out := bufio.NewWriter(w.out)
	defer func() {
		if e := out.Flush(); err == nil && e != nil {
			err = fmt.Errorf("writing an answer: %w", e)
		}
	}()
	for {
		if s.Waiting() {
			if err := out.Flush(); err != nil {
				return fmt.Errorf("writing an answer: %w", err)
			}
		}
		l, err := s.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if w.count(l) && w.quiet {
			continue
		}
		out.Write(l.Raw)
		if err := out.WriteByte('\n'); err != nil {
			return fmt.Errorf("writing an answer: %w", err)
		}
	}
}

// count adds an answer to the totals and reports whether it is a commit.
func (w *streamWork) count(l *client.Line) (committed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case l.Problem != nil && !l.Problem.Recorded():
		w.totals.refused++
	case l.Problem != nil, !l.Outcome.Committed():
		w.totals.aborted++
	default:
		w.totals.committed++
		return true
	}
	return false
}

// streamTx sends lines while it shows answers.
func streamTx(ctx context.Context, a *cli.App, cl *client.Client, f *txFlags, group string) error {
	f.file = cmp.Or(f.file, "-")
	in, err := a.OpenLines(f.file)
	if err != nil {
		return err
	}
	defer in.Close()
	s := cl.Stream(ctx, group, client.StreamOptions{Ordered: f.ordered})
	defer s.Close()
	w := &streamWork{in: in, out: a.Out, name: f.file, quiet: f.quiet}
	stop := a.Progress(w.text)
	err = w.run(s)
	stop()
	totals := w.snapshot()
	if err == nil && totals.committed == totals.sent {
		return nil
	}
	text := totals.String()
	if left := totals.sent - totals.committed - totals.aborted - totals.refused; left > 0 {
		text += fmt.Sprintf(", %d without an answer", left)
	}
	fmt.Fprintln(a.Err, "lockstep:", text)
	if err != nil {
		return err
	}
	return cli.Exit(cli.ExitRefused, nil)
}

// streamTotals counts the answers of a stream.
type streamTotals struct {
	sent, committed, aborted, refused int
}

func (t streamTotals) String() string {
	return fmt.Sprintf("%d sent, %d committed, %d aborted, %d refused", t.sent, t.committed, t.aborted, t.refused)
}
