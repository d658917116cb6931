package txlog_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// applied records the entries that a state machine is given.
type applied struct {
	mu   sync.Mutex
	list []string
}

func text(e entry.Raw) string { return fmt.Sprintf("%d %s", e.Index, e.Cmd) }

func (a *applied) note(entries []entry.Raw) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, e := range entries {
		a.list = append(a.list, text(e))
	}
	return nil
}

func (a *applied) all() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.list)
}

func readLog(t *testing.T, g *txlog.Group, first, last uint64) ([]string, error) {
	t.Helper()
	var got []string
	err := g.ReadLog(t.Context(), first, last, func(e entry.Raw) error {
		got = append(got, text(e))
		return nil
	})
	return got, err
}

func lastIndex(t *testing.T, c *txlogtest.Cluster, i int) uint64 {
	t.Helper()
	index, err := c.Group(i).ReadIndex(c.Context())
	if err != nil {
		t.Fatal(err)
	}
	return index
}

// ReadLog returns the entries that this replica's state machine was given, in order, without the
// library's own. It does so on every replica, and after a restart.
func TestTheLogIsReadAsItWasApplied(t *testing.T) {
	t.Parallel()
	seen := map[int]*applied{0: {}, 1: {}, 2: {}}
	c := txlogtest.Start(t, 3, txlogtest.Options{Machine: func(i int, m *txlogtest.Machine) {
		if seen[i] != nil {
			m.OnApply = seen[i].note
		}
	}})
	propose := func() {
		for i := range 40 {
			c.Propose(fmt.Sprintf("entry %d", i))
		}
	}
	propose()
	// Another replica becomes leader, which adds a no-op to the log, and a member is added.
	leader := c.Leader()
	if err := c.Group(leader).Transfer(c.Context(), c.ID((leader+1)%3)); err != nil {
		t.Fatal(err)
	}
	replica, node := c.Next()
	if err := c.Group(c.Leader()).AddNonVoting(c.Context(), replica, node); err != nil {
		t.Fatal(err)
	}
	c.Join()
	propose()
	c.Same(80)
	want := seen[0].all()
	for i := range 3 {
		last := lastIndex(t, c, i)
		if first, err := c.Group(i).FirstEntry(); err != nil || first != 1 {
			t.Errorf("replica %d: the first entry is %d, %v", i, first, err)
		}
		got, err := readLog(t, c.Group(i), 1, last)
		if err != nil || !slices.Equal(got, want) || !slices.Equal(got, seen[i].all()) {
			t.Errorf("replica %d: %v, read %d entries, applied %d", i, err, len(got), len(want))
		}
		if part, err := readLog(t, c.Group(i), last-5, last); err != nil || len(part) == 0 || !slices.Equal(part, want[len(want)-len(part):]) {
			t.Errorf("replica %d: %v, the end is %q", i, err, part)
		}
		if _, err := readLog(t, c.Group(i), 1, last+1000); err == nil {
			t.Errorf("replica %d: future entries were read", i)
		}
	}
	c.Crash(2)
	c.Restart(2)
	if got, err := readLog(t, c.Group(2), 1, lastIndex(t, c, 2)); err != nil || !slices.Equal(got, want) {
		t.Errorf("after a restart: %v, read %d entries, applied %d", err, len(got), len(want))
	}
}

// ReadLog returns ErrCompacted if entries are gone. FirstEntry returns the first one that is left.
func TestReadingACompactedLog(t *testing.T) {
	t.Parallel()
	applications := []*applied{{}, {}, {}}
	c := txlogtest.Start(t, 3, txlogtest.Options{
		Host: snapshotOften,
		Machine: func(i int, m *txlogtest.Machine) {
			if i < len(applications) {
				m.OnApply = applications[i].note
			}
		},
	})
	first := uint64(1)
	proposed, reader := 0, 0
	c.Eventually("the log to be compacted", func() bool {
		c.Propose("x")
		proposed++
		// A leader keeps the log for a minute if another replica was behind at the beginning, so
		// each replica is tried.
		reader = proposed % len(applications)
		var err error
		if first, err = c.Group(reader).FirstEntry(); err != nil {
			t.Fatal(err)
		}
		return first > 1
	})
	c.Same(proposed)
	if leader := c.Leader(); leader != reader {
		if err := c.Group(leader).Transfer(c.Context(), c.ID(reader)); err != nil {
			t.Fatal(err)
		}
	}
	seen := applications[reader]
	g, last := c.Group(reader), lastIndex(t, c, reader)
	if _, err := readLog(t, g, 1, last); !errors.Is(err, txlog.ErrCompacted) {
		t.Errorf("compacted entries: %v", err)
	}
	var got []string
	var err error
	c.Eventually("the log to be read while it is still being compacted", func() bool {
		if first, err = g.FirstEntry(); err != nil {
			t.Fatal(err)
		}
		got, err = readLog(t, g, first, last)
		return !errors.Is(err, txlog.ErrCompacted)
	})
	all := seen.all()
	if err != nil || len(got) == 0 || !slices.Equal(got, all[len(all)-len(got):]) {
		t.Errorf("from entry %d: %v, %d entries of %d", first, err, len(got), len(all))
	}
	// The log of a replica that was sent the state begins after that state.
	replica, node := c.Next()
	if err := c.Group(c.Leader()).AddNonVoting(c.Context(), replica, node); err != nil {
		t.Fatal(err)
	}
	joined := c.Join()
	c.Same(proposed)
	c.Propose("after")
	c.Same(proposed + 1)
	first, err = c.Group(joined).FirstEntry()
	if err != nil || first <= 1 {
		t.Errorf("the new replica's first entry is %d, %v", first, err)
	}
	if got, err := readLog(t, c.Group(joined), first, lastIndex(t, c, joined)); err != nil || len(got) == 0 || !slices.Equal(got, seen.all()[len(seen.all())-len(got):]) {
		t.Errorf("the new replica's log: %v, %q", err, got)
	}
}

// If the host closes while its log is read, the reader gets an error, not a panic.
func TestTheLogIsReadWhileTheHostCloses(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	for range 20 {
		c.Propose("x")
	}
	g, last := c.Group(0), lastIndex(t, c, 0)
	began, ended := make(chan struct{}), make(chan error)
	go func() {
		close(began)
		for {
			if err := g.ReadLog(context.Background(), 1, last, func(entry.Raw) error { return nil }); err != nil {
				ended <- err
				return
			}
		}
	}()
	<-began
	c.Stop(0)
	if err := <-ended; !errors.Is(err, txlog.ErrClosed) {
		t.Errorf("%v", err)
	}
	if _, err := g.FirstEntry(); !errors.Is(err, txlog.ErrClosed) {
		t.Errorf("%v", err)
	}
}

// A read needs only what was committed before it. Its repeats ask for more, and a replica that stays
// behind would answer each of them too late.
func TestAReplicaThatStaysBehindAnswersReads(t *testing.T) {
	t.Parallel()
	var slow atomic.Bool
	turns := make(chan struct{})
	c := txlogtest.Start(t, 1, txlogtest.Options{Machine: func(node int, m *txlogtest.Machine) {
		m.OnApply = func([]entry.Raw) error {
			if node == 1 && slow.Load() {
				<-turns
			}
			return nil
		}
	}})
	defer close(turns)
	replica, node := c.Next()
	if err := c.Group(c.Leader()).AddNonVoting(c.Context(), replica, node); err != nil {
		t.Fatal(err)
	}
	g := c.Group(c.Join())
	c.Same(c.Propose("first"))
	slow.Store(true)
	c.Propose("before the read")
	ctx, read := c.Context(), make(chan error, 1)
	go func() {
		_, err := g.ReadIndex(ctx)
		read <- err
	}()
	waits := func(rounds time.Duration) {
		select {
		case err := <-read:
			t.Fatalf("the read has ended too early: %v", err)
		case <-time.After(rounds * txlog.ReadRound(g)):
		}
	}
	waits(2)
	c.Propose("after the read")
	waits(2)
	turns <- struct{}{}
	if err := <-read; err != nil {
		t.Error(err)
	}
}
