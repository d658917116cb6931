package txlog

import (
	"context"
	"errors"
	"fmt"

	"github.com/lni/dragonboat/v4/raftpb"
)

// Inherit gives a new replica the log of a stopped one of its group on this host, without the vote. The
// new replica then starts with Join and NonVoting on the old one's state, whose last entry is applied.
// Its leader sends it only the entries that follow, if it still has them. See txlog/RAFT.md.
//
// The old replica must never run again, and the new one not before Inherit has succeeded. After a crash or
// the end of ctx, another call continues. After any other error, call Disinherit and start without data.
func (h *Host) Inherit(ctx context.Context, shard, from, to, applied uint64) error {
	if err := h.copyLog(ctx, replicaKey{shard, from}, to, applied); err != nil {
		return fmt.Errorf("txlog: copying the log of replica %d of group %d: %w", from, shard, err)
	}
	return nil
}

func (h *Host) copyLog(ctx context.Context, old replicaKey, to, applied uint64) error {
	if g, ok := h.Group(old.shard); ok {
		return fmt.Errorf("replica %d runs", g.replica)
	}
	snapshot, state, err := h.headOf(old)
	switch {
	case err != nil:
		return err
	case applied < snapshot.OnDiskIndex:
		return fmt.Errorf("the state ends at entry %d, and the log continues one that ends at %d", applied, snapshot.OnDiskIndex)
	case applied > state.Commit: // ReadTail may have given it entries that a leader has replaced
		return fmt.Errorf("the state has entry %d, and only %d is known to be committed", applied, state.Commit)
	}
	if !h.HasData(old.shard, to) {
		if err := h.changeLog(old.shard, func(s *logStore) error { return s.beginAt(replicaKey{old.shard, to}, &snapshot) }); err != nil {
			return err
		}
	}
	last, _, err := h.LogEnd(old.shard, old.replica)
	if err != nil {
		return err
	}
	copied, _, err := h.LogEnd(old.shard, to)
	for more := true; more && err == nil; more = copied < last { // the term is written even without entries
		if err := ctx.Err(); err != nil {
			return err
		}
		err = h.withOldLog(func(s *logStore) (err error) {
			u := raftpb.Update{ShardID: old.shard, ReplicaID: to}
			if copied < last {
				if u.EntriesToSave, err = s.between(old.shard, old.replica, copied+1, last); err != nil {
					return err
				}
				if len(u.EntriesToSave) == 0 || u.EntriesToSave[0].Index != copied+1 {
					return fmt.Errorf("%w: entry %d is missing", ErrCompacted, copied+1)
				}
			}
			copied += uint64(len(u.EntriesToSave))
			u.State = raftpb.State{Term: state.Term, Commit: min(state.Commit, copied)}
			s.writing.Lock()
			defer s.writing.Unlock()
			defer s.stalls.write(s.own)()
			return s.ILogDB.SaveRaftState([]raftpb.Update{u}, s.own)
		})
	}
	return err
}

// headOf returns the last snapshot, the term and the commit index of a stopped replica with data.
func (h *Host) headOf(key replicaKey) (snapshot raftpb.Snapshot, state raftpb.State, err error) {
	err = h.withOldLog(func(s *logStore) (err error) {
		if err := s.writeHeld(key); err != nil {
			return err
		}
		if snapshot, err = s.GetSnapshot(key.shard, key.replica); err != nil {
			return err
		}
		if snapshot.Witness {
			return ErrWitness
		}
		stored, err := s.ReadRaftState(key.shard, key.replica, snapshot.Index)
		state = stored.State
		return err
	})
	return snapshot, state, err
}

// beginAt creates a log that continues after another replica's snapshot, which may be empty.
func (s *logStore) beginAt(key replicaKey, at *raftpb.Snapshot) error {
	if at.Index == 0 {
		return s.SaveBootstrapInfo(key.shard, key.replica, raftpb.Bootstrap{Join: true, Type: raftpb.OnDiskStateMachine})
	}
	return s.ImportSnapshot(raftpb.Snapshot{
		ShardID: key.shard, Index: at.Index, Term: at.Term, OnDiskIndex: at.OnDiskIndex, Membership: at.Membership,
		Dummy: true, Type: raftpb.OnDiskStateMachine, // the state machine has the state itself
	}, key.replica)
}

// Disinherit deletes what Inherit has written for a replica that has never run. Unlike after RemoveData,
// the replica can still start. Inherit must not be called for it again.
func (h *Host) Disinherit(shard, replica uint64) error {
	if g, ok := h.Group(shard); ok && g.replica == replica {
		return errors.New("txlog: the log of a running replica can't be deleted")
	}
	return h.changeLog(shard, func(s *logStore) error { return s.RemoveNodeData(shard, replica) })
}

// CompactSoon asks for a snapshot and a compaction, so that Inherit has few entries to copy.
func (g *Group) CompactSoon() {
	k := g.compactor
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.marks) == 0 || k.marks[len(k.marks)-1] == k.last {
		return // little was applied since the last one
	}
	select {
	case k.want <- struct{}{}:
	default:
	}
}

// KeepLogFor lets a leader keep the entries that a replica lacks for a while, even if the replica is removed.
func (g *Group) KeepLogFor(replica uint64) {
	if has := g.host.withheld.confirmed(replicaKey{g.id, replica}, g.leaders.current().Term); has > 0 {
		g.host.retain(g.id, has)
	}
}
