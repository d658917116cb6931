package txlog

import (
	"context"
	"errors"
	"hash/crc32"

	"github.com/lni/dragonboat/v4/raftio"
)

// EntryID identifies an entry across histories. The zero value is no entry.
type EntryID struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term"`
	// Sum tells entries apart if two histories have used the same term.
	Sum uint32 `json:"sum"`
}

// LastCommitted returns the last committed entry on this replica's disk, or none if that is compacted.
func (g *Group) LastCommitted() (EntryID, error) {
	var index uint64
	if err := g.host.withOldLog(func(s *logStore) error {
		snapshot, err := s.GetSnapshot(g.id, g.replica)
		if err != nil {
			return err
		}
		// An index that is only in memory may name an entry that is about to be overwritten.
		saved, err := s.ILogDB.ReadRaftState(g.id, g.replica, snapshot.Index)
		if index = saved.State.Commit; errors.Is(err, raftio.ErrNoSavedLog) {
			return nil
		}
		return err
	}); err != nil || index == 0 {
		return EntryID{}, err
	}
	return g.identify(index)
}

func (g *Group) identify(index uint64) (c EntryID, err error) {
	if floor, err := g.received(); err != nil || index <= floor {
		return c, err
	}
	err = g.host.withOldLog(func(s *logStore) error {
		entries, err := s.between(g.id, g.replica, index, index)
		if err != nil || len(entries) == 0 || entries[0].Index != index {
			return err
		}
		cmd, err := payload(&entries[0])
		c = EntryID{Index: index, Term: entries[0].Term, Sum: crc32.ChecksumIEEE(cmd)}
		return err
	})
	return c, err
}

// Lacks reports whether a leader lacks an entry that was committed in its term or before. Raft rules that
// out, unless a voter has forgotten its log, as after a return to an old snapshot of its disk. It returns
// ErrCompacted if the log no longer reaches back to the entry.
func (g *Group) Lacks(ctx context.Context, c EntryID) (bool, error) {
	last, term, err := g.host.LogEnd(g.id, g.replica)
	if err == nil && last < c.Index && term <= c.Term { // the entry may be on its way to the disk
		if _, err = g.ReadIndex(ctx); err == nil {
			err = g.awaitSaved(ctx, c.Index)
		}
		if err == nil {
			last, _, err = g.host.LogEnd(g.id, g.replica)
		}
	}
	if err != nil || last < c.Index {
		return err == nil, err
	}
	own, err := g.identify(c.Index)
	if err == nil && own.Index == 0 {
		err = ErrCompacted
	}
	return err == nil && own != c, err
}

// awaitSaved waits until an entry is on disk, if it is applied. The library may apply it a moment earlier.
func (g *Group) awaitSaved(ctx context.Context, index uint64) (err error) {
	if g.machine.applied.Load() >= index {
		_, err = g.logPiece(ctx, index, index)
	}
	return err
}
