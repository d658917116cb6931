package txlog

import (
	"context"
	"errors"
	"fmt"
	"sort"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/engine/entry"
)

// ErrCompacted: this replica's log no longer has the requested entries.
var ErrCompacted = errors.New("the log no longer reaches back so far")

// ReadLog calls each with the entries from first to last, both included, that this replica's state
// machine was given, in order. If the replica has not applied last yet, ReadLog waits a moment for
// it. The library's own entries (changes of members, no-ops) are skipped. The bytes are valid only
// during the call.
//
// It reads the log piece by piece and holds no lock in between. If entries are compacted meanwhile,
// it returns ErrCompacted. Errors of each are returned unchanged.
func (g *Group) ReadLog(ctx context.Context, first, last uint64, each func(entry.Raw) error) error {
	if first > last {
		return nil
	}
	if err := g.waitApplied(ctx, last); err != nil {
		return fmt.Errorf("read the log of group %d: %w", g.id, err)
	}
	for next := max(first, 1); next <= last; {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("read the log of group %d: %w", g.id, err)
		}
		entries, err := g.logPiece(ctx, next, last)
		if err != nil {
			return fmt.Errorf("read the log of group %d: %w", g.id, err)
		}
		for i := range entries {
			cmd, err := payload(&entries[i])
			if err != nil {
				return fmt.Errorf("read the log of group %d: %w", g.id, err)
			}
			if len(cmd) == 0 {
				continue
			}
			if err := each(entry.Raw{Index: entries[i].Index, Cmd: cmd}); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
	return nil
}

// waitApplied waits until the call of Apply with the entry has returned. Before that the entry may
// not be on this replica's disk.
func (g *Group) waitApplied(ctx context.Context, last uint64) error {
	for limit := time.Now().Add(logWait); g.machine.applied.Load() < last; {
		if time.Now().After(limit) {
			return fmt.Errorf("entry %d is asked for and %d is the last one applied", last, g.machine.applied.Load())
		}
		if !g.pause(ctx, nil, g.host.ticks(1)) {
			return ended(ctx)
		}
	}
	return nil
}

// FirstEntry returns the index of the first entry that ReadLog can read. It is 1 if the log begins
// with the group.
func (g *Group) FirstEntry() (uint64, error) {
	first, err := g.firstEntry(1)
	if err != nil {
		return 0, fmt.Errorf("read the log of group %d: %w", g.id, err)
	}
	return first, nil
}

// logPiece reads at least one entry, beginning with next. The library may apply an entry a moment
// before it is on the local disk, so logPiece waits for it.
func (g *Group) logPiece(ctx context.Context, next, last uint64) ([]raftpb.Entry, error) {
	for limit := time.Now().Add(logWait); ; {
		entries, err := g.entries(next, last+1, readLogBytes)
		if err != nil {
			return nil, err
		}
		if len(entries) > 0 && entries[0].Index == next {
			return entries, nil
		}
		if first, err := g.firstEntry(next); err != nil || first > next && first <= last {
			return nil, errors.Join(err, fmt.Errorf("%w: entry %d is gone, the first one left is %d", ErrCompacted, next, first))
		}
		if time.Now().After(limit) {
			return nil, fmt.Errorf("%w: entry %d is not there", ErrCompacted, next)
		}
		if !g.pause(ctx, nil, g.host.ticks(1)) {
			return nil, ended(ctx)
		}
	}
}

// ended returns why waiting ended: ctx ended, or the group was closed.
func ended(ctx context.Context) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return ErrClosed
}

// firstEntry returns the first index, from low on, whose entry is in the log. Compaction drops
// entries only from the front, so a binary search finds it.
func (g *Group) firstEntry(low uint64) (uint64, error) {
	floor, err := g.received()
	if err != nil {
		return 0, err
	}
	low = max(low, floor+1)
	high := g.machine.applied.Load()
	if high < low {
		return low, nil
	}
	n := sort.Search(int(high-low), func(i int) bool {
		entries, failed := g.entries(low+uint64(i), low+uint64(i)+1, 0)
		err = errors.Join(err, failed)
		return len(entries) > 0 && entries[0].Index == low+uint64(i)
	})
	return low + uint64(n), err
}

// received returns the index of the state that this replica was sent when it had fallen behind.
// Older entries may still be on disk, but they don't belong to the log.
func (g *Group) received() (index uint64, err error) {
	err = g.host.withLog(func(s *logStore) error {
		snapshot, err := s.GetSnapshot(g.id, g.replica)
		if err == nil && !raftpb.IsEmptySnapshot(snapshot) && !snapshot.Dummy {
			index = snapshot.Index
		}
		return err
	})
	return index, err
}

// Progress returns the index that this replica has applied, and how many further entries are known
// to be committed.
func (g *Group) Progress() (applied, waiting uint64) {
	applied = g.machine.applied.Load()
	committed := uint64(0)
	_ = g.host.withLog(func(s *logStore) error { // if the host is closed, nothing waits
		committed = s.state(g.id, g.replica).Commit
		return nil
	})
	return applied, max(committed, applied) - applied
}

// entries reads the entries [low, high) from disk, about maxBytes of them, and at least one if
// there is any.
func (g *Group) entries(low, high, maxBytes uint64) (entries []raftpb.Entry, err error) {
	err = g.host.withLog(func(s *logStore) error {
		// The library panics if a single missing entry is requested, so two are requested.
		entries, _, err = s.IterateEntries(nil, 0, g.id, g.replica, low, max(high, low+2), maxBytes)
		if errors.Is(err, raftio.ErrNoSavedLog) {
			return nil
		}
		return err
	})
	for len(entries) > 0 && entries[len(entries)-1].Index >= high {
		entries = entries[:len(entries)-1]
	}
	return entries, err
}

// withLog calls read with the log store, and keeps the store open meanwhile. The store panics if it
// is used after it was closed.
func (h *Host) withLog(read func(*logStore) error) error {
	h.reading.RLock()
	defer h.reading.RUnlock()
	if h.unread {
		return ErrClosed
	}
	return read(h.store)
}

// closeReading waits for current readers of the log store and refuses new ones.
func (h *Host) closeReading() {
	h.reading.Lock()
	defer h.reading.Unlock()
	h.unread = true
}

// payload returns the part of an entry that the state machine is given; empty for the library's own
// entries. In the library's encoding, a first byte names the compression, which this package
// doesn't use.
func payload(e *raftpb.Entry) ([]byte, error) {
	if !e.IsUpdateEntry() || len(e.Cmd) == 0 {
		return nil, nil
	}
	switch {
	case e.Type == raftpb.ApplicationEntry:
		return e.Cmd, nil
	case e.Type == raftpb.EncodedEntry && e.Cmd[0] == 0:
		return e.Cmd[1:], nil
	}
	return nil, fmt.Errorf("entry %d is encoded in a way that this program does not know: type %d", e.Index, e.Type)
}
