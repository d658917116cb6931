package txlog

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/engine/entry"
)

// LogEnd returns the index and term of the last entry in the log of a replica on this host,
// committed or not; 0 if there is none. An election compares the same: first the term, then the
// index.
func (h *Host) LogEnd(shard, replica uint64) (index, term uint64, err error) {
	err = h.withOldLog(func(s *logStore) error {
		snapshot, err := s.GetSnapshot(shard, replica)
		if err != nil {
			return err
		}
		index, term = snapshot.Index, snapshot.Term
		state, err := s.ReadRaftState(shard, replica, snapshot.Index)
		if errors.Is(err, raftio.ErrNoSavedLog) {
			return nil
		}
		if err != nil || state.EntryCount == 0 {
			return err
		}
		last := state.FirstIndex + state.EntryCount - 1
		entries, err := s.between(shard, replica, last, last)
		if err == nil && len(entries) == 1 {
			index, term = last, entries[0].Term
		}
		return err
	})
	if err != nil {
		return 0, 0, fmt.Errorf("txlog: the end of the log of replica %d of group %d: %w", replica, shard, err)
	}
	return index, term, nil
}

// withOldLog is withLog for a replica that may never run again. The library panics if it can't read a
// block or an entry, but that must not stop the other groups.
func (h *Host) withOldLog(read func(*logStore) error) (err error) {
	defer func() {
		if r := recover(); r != nil {
			reason, _, _ := strings.Cut(fmt.Sprint(r), "\n") // a stack may follow
			err = fmt.Errorf("the log on disk is damaged or can't be read: %s", reason)
		}
	}()
	return h.withLog(read)
}

// StateNeeded returns the index that a replica's state must have for its log to continue it. A state
// is behind that while a snapshot is being installed.
func (h *Host) StateNeeded(shard, replica uint64) (uint64, error) {
	snapshot, err := h.lastSnapshot(shard, replica)
	return snapshot.OnDiskIndex, err
}

func (h *Host) lastSnapshot(shard, replica uint64) (snapshot raftpb.Snapshot, err error) {
	err = h.withOldLog(func(s *logStore) (err error) {
		snapshot, err = s.GetSnapshot(shard, replica)
		return err
	})
	if err != nil {
		err = fmt.Errorf("txlog: the last snapshot of replica %d of group %d: %w", replica, shard, err)
	}
	return snapshot, err
}

// between reads entries from first to last, both included. It returns at least one of them, if
// there is any, beginning with first.
func (s *logStore) between(shard, replica, first, last uint64) ([]raftpb.Entry, error) {
	// The library panics if a single missing entry is requested, so two are requested.
	entries, _, err := s.IterateEntries(nil, 0, shard, replica, first, last+2, readLogBytes)
	if errors.Is(err, raftio.ErrNoSavedLog) {
		return nil, nil
	}
	for len(entries) > 0 && entries[len(entries)-1].Index > last {
		entries = entries[:len(entries)-1]
	}
	return entries, err
}

// AllLogs returns the replicas that have a log on this host, by group. They need not run.
func (h *Host) AllLogs() (map[uint64][]uint64, error) {
	replicas := map[uint64][]uint64{}
	err := h.withLog(func(s *logStore) error {
		all, err := s.ListNodeInfo()
		for _, one := range all {
			replicas[one.ShardID] = append(replicas[one.ShardID], one.ReplicaID)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("txlog: listing the logs: %w", err)
	}
	return replicas, nil
}

// ReadTail calls each with the entries after the given one up to the end of the log, committed or
// not. If the rest of the group is lost, any of them may have been acknowledged. The replica must
// not be running. The bytes are valid only during the call.
func (h *Host) ReadTail(ctx context.Context, shard, replica, after uint64, each func(entry.Raw) error) error {
	if g, ok := h.Group(shard); ok && g.replica == replica {
		return fmt.Errorf("txlog: reading the tail of replica %d of group %d: it runs, and its log may change", replica, shard)
	}
	last, _, err := h.LogEnd(shard, replica)
	if err != nil {
		return err
	}
	snapshot, err := h.lastSnapshot(shard, replica)
	if err != nil {
		return err
	}
	// A snapshot may end with entries that no state sees, such as a change of members. A replica that
	// was sent the snapshot never had them.
	if after >= snapshot.OnDiskIndex {
		after = max(after, snapshot.Index)
	}
	for next := after + 1; next <= last; {
		if err := ctx.Err(); err != nil {
			return err
		}
		var entries []raftpb.Entry
		err := h.withOldLog(func(s *logStore) (err error) {
			entries, err = s.between(shard, replica, next, last)
			return err
		})
		if err == nil && (len(entries) == 0 || entries[0].Index != next) {
			err = fmt.Errorf("%w: entry %d is missing", ErrCompacted, next)
		}
		if err != nil {
			return fmt.Errorf("txlog: reading the tail of replica %d of group %d: %w", replica, shard, err)
		}
		for i := range entries {
			cmd, err := payload(&entries[i])
			if err != nil {
				return fmt.Errorf("txlog: reading the tail of replica %d of group %d: %w", replica, shard, err)
			}
			if err := each(entry.Raw{Index: entries[i].Index, Cmd: cmd}); err != nil {
				return err
			}
		}
		next += uint64(len(entries))
	}
	return nil
}

// Begin creates the log of a new group whose only member is a replica on this host. The replica
// already has a state; index and term are those of the last entry in it. The log continues after
// that entry, and members that join are sent the state. StartGroup then starts the replica like one
// that existed before. If the log exists already, Begin does nothing.
//
// This rebuilds a group that lost its majority, under a new shard id. Nothing that is left of the
// old shard can be mistaken for a part of the new one. Begin writes the same record as the
// library's tool for importing snapshots, which would require all other groups of the host to stop.
func (h *Host) Begin(shard, replica, index, term uint64) error {
	if h.HasData(shard, replica) {
		return nil
	}
	if index == 0 || term == 0 || shard == 0 || replica == 0 {
		return fmt.Errorf("txlog: beginning group %d: a state without an entry (index %d, term %d)", shard, index, term)
	}
	err := h.changeLog(shard, func(s *logStore) error {
		return s.ImportSnapshot(raftpb.Snapshot{
			ShardID: shard, Index: index, Term: term, OnDiskIndex: index,
			Dummy: true, // the state machine has the state itself
			Type:  raftpb.OnDiskStateMachine,
			Membership: raftpb.Membership{
				ConfigChangeId: index, Addresses: map[uint64]string{replica: h.cfg.NodeID.target()},
				NonVotings: map[uint64]string{}, Witnesses: map[uint64]string{}, Removed: map[uint64]bool{},
			},
		}, replica)
	})
	if err != nil {
		return fmt.Errorf("txlog: beginning group %d: %w", shard, err)
	}
	return nil
}
