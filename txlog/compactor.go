package txlog

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4"
)

// compactor syncs a group's state machine regularly and compacts the log before that. It keeps half
// of Config.LogBytes or Config.KeepEntries, whichever is less. The library could do this itself,
// but only by number of entries, and an entry may have a few bytes or several million. It would
// also drop entries that a replica needs which was just sent the state. That replica would then be
// sent the state again and again while the group writes. Only the leader knows of such replicas. If
// the leader changes meanwhile, a replica may be sent the state once more.
type compactor struct {
	group *Group
	want  chan struct{}
	done  chan struct{}
	once  sync.Once

	mu       sync.Mutex
	marks    []mark // ascending
	last     mark   // at the last request for a compaction
	retained []retention
}

// mark has the total size of the entries applied up to an index.
type mark struct{ index, bytes uint64 }

// retention keeps the log from an index on, until a time, for other replicas.
type retention struct {
	from  uint64
	until time.Time
}

// compactorMarks is the precision of the position up to which the log is dropped, as a share of
// what is kept.
const compactorMarks = 16

func newCompactor(g *Group) *compactor {
	k := &compactor{group: g, want: make(chan struct{}, 1), done: make(chan struct{})}
	go k.run()
	return k
}

// noteApplied is called after each Apply. It must be fast.
func (g *Group) noteApplied(index, bytes uint64) {
	k, cfg := g.compactor, &g.host.cfg
	k.mu.Lock()
	defer k.mu.Unlock()
	now := mark{index, bytes}
	if len(k.marks) == 0 {
		k.last = mark{index: g.compactedTo()}
		k.marks = append(k.marks, k.last)
	}
	if now.past(k.marks[len(k.marks)-1], cfg.KeepEntries/compactorMarks, cfg.LogBytes/2/compactorMarks) {
		k.marks = append(k.marks, now)
	}
	if !now.past(k.last, cfg.SnapshotEntries, cfg.LogBytes/2) {
		return
	}
	select {
	case k.want <- struct{}{}:
	default:
	}
}

// compactedTo returns the index of the last snapshot that was recorded before this process started.
func (g *Group) compactedTo() uint64 {
	snapshot, err := g.host.store.GetSnapshot(g.id, g.replica)
	if err != nil {
		return 0 // Raft reads it too, and reports the error
	}
	return snapshot.Index
}

// past reports whether at least the given number of entries or bytes lie between two marks.
func (m mark) past(before mark, entries, bytes uint64) bool {
	return m.index >= before.index+max(entries, 1) || m.bytes >= before.bytes+max(bytes, 1)
}

// cut returns the index up to which the log may be dropped; 1 if nothing may.
func (k *compactor) cut(at time.Time) uint64 {
	cfg := &k.group.host.cfg
	k.mu.Lock()
	defer k.mu.Unlock()
	newest := k.marks[len(k.marks)-1]
	k.last = newest
	k.retained = slices.DeleteFunc(k.retained, func(n retention) bool { return !n.until.After(at) })
	needed := ^uint64(0)
	for _, n := range k.retained {
		needed = min(needed, n.from)
	}
	found := -1
	for i, m := range k.marks {
		tooMuch := newest.bytes-m.bytes >= maxRetainedLogs*cfg.LogBytes
		if newest.past(m, cfg.KeepEntries, cfg.LogBytes/2) && (m.index < needed || tooMuch) {
			found = i
		}
	}
	if found < 0 {
		return 1
	}
	index := k.marks[found].index
	k.marks = append(k.marks[:0], k.marks[found:]...)
	return max(index, 1)
}

// retain keeps the log from an entry on, for a while.
func (k *compactor) retain(from uint64, lasting time.Duration) {
	now := time.Now()
	until := now.Add(lasting)
	k.mu.Lock()
	defer k.mu.Unlock()
	for i := range k.retained {
		switch n := &k.retained[i]; {
		case n.from == from:
			if until.After(n.until) {
				n.until = until
			}
			return
		case n.from < from && until.Sub(n.until) < retainEvery:
			return // close enough to an existing one; this is called for every message
		}
	}
	k.retained = slices.DeleteFunc(k.retained, func(n retention) bool { return !n.until.After(now) })
	if len(k.retained) < maxRetentions {
		k.retained = append(k.retained, retention{from, until})
	}
}

// retains reports whether an entry up to an index is kept for another replica.
func (k *compactor) retains(index uint64) bool {
	now := time.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.ContainsFunc(k.retained, func(n retention) bool { return n.from <= index && n.until.After(now) })
}

func (k *compactor) run() {
	for {
		select {
		case <-k.done:
			return
		case <-k.want:
		}
		k.flushAhead()
		for range compactionTries {
			if k.compact(context.Background(), k.cut(time.Now())) {
				break
			}
			select {
			case <-k.done:
				return
			case <-time.After(compactionRetry):
			}
		}
	}
}

// flushAhead leaves little to do for Sync, during which no entry is applied.
func (k *compactor) flushAhead() {
	k.flush()
	select {
	case <-k.want: // entries that were applied meanwhile have asked again
	default:
	}
}

func (k *compactor) flush() {
	if sm, ok := k.group.machine.sm.(interface{ Flush() error }); ok {
		_ = sm.Flush() // Sync reports a failure
	}
}

// compact syncs the state machine and drops the log up to an index. It returns false if the library
// can't do it now, for example while it sends the state.
func (k *compactor) compact(ctx context.Context, index uint64) bool {
	g := k.group
	request, err := g.host.nh.RequestSnapshot(g.id,
		dragonboat.SnapshotOption{OverrideCompactionOverhead: true, CompactionIndex: index}, compactionWait)
	if err != nil {
		g.host.log().Debug("the log could not be shortened", "group", g.id, "error", err)
		return false
	}
	select {
	case result := <-request.ResultC():
		request.Release()
		return result.Completed()
	case <-ctx.Done():
		return false
	case <-k.done:
		return true
	}
}

// DropStart drops the log's first entry. As a leader, this replica then sends its state to every new
// one, which would otherwise build its own from the entries.
func (g *Group) DropStart(ctx context.Context) error {
	for !g.StartDropped() {
		g.compactor.compact(ctx, 1) // the entry goes a moment after the snapshot is recorded
		if !g.pause(ctx, nil, g.host.election()) {
			return fmt.Errorf("shorten the log of group %d: %w", g.id, ended(ctx))
		}
	}
	return nil
}

// StartDropped reports whether Raft no longer sends the first entry. ReadLog may still find it on disk.
func (g *Group) StartDropped() bool {
	log, err := g.host.nh.GetLogReader(g.id)
	if err != nil {
		return false // the group has stopped
	}
	first, _ := log.GetRange()
	return first > 1
}

func (k *compactor) close() { k.once.Do(func() { close(k.done) }) }

// retainingWriter writes a state to another replica, and keeps the part of the log that the
// receiver will need: for as long as sending takes, the same time again to load the state, and a
// while longer.
type retainingWriter struct {
	io.Writer
	compactor *compactor
	from      uint64
	begun     time.Time
}

func (n *retainingWriter) Write(b []byte) (int, error) {
	n.compactor.retain(n.from, time.Since(n.begun)+retainTime)
	return n.Writer.Write(b)
}
