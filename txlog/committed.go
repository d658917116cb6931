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
func (g *Group) LastCommitted() (EntryID, error) { return g.host.LastCommitted(g.id, g.replica) }

// LastCommitted is Group.LastCommitted for a replica that need not run.
func (h *Host) LastCommitted(shard, replica uint64) (EntryID, error) {
	var index uint64
	if err := h.withOldLog(func(s *logStore) error {
		snapshot, err := s.GetSnapshot(shard, replica)
		if err != nil {
			return err
		}
		// An index that is only in memory may name an entry that is about to be overwritten.
		saved, err := s.ILogDB.ReadRaftState(shard, replica, snapshot.Index)
		if index = saved.State.Commit; errors.Is(err, raftio.ErrNoSavedLog) {
			return nil
		}
		return err
	}); err != nil || index == 0 {
		return EntryID{}, err
	}
	return h.identify(shard, replica, index)
}

func (h *Host) identify(shard, replica, index uint64) (c EntryID, err error) {
	if snapshot, err := h.lastSnapshot(shard, replica); err != nil || !snapshot.Dummy && index <= snapshot.Index {
		return c, err // the entries before a snapshot that it was sent may be of another history
	}
	err = h.withOldLog(func(s *logStore) error {
		entries, err := s.between(shard, replica, index, index)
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
	own, err := g.host.identify(g.id, g.replica, c.Index)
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
