package txlog

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

// openLibraryStore is the library's own log store over Pebble. It is the default, but the library's
// interface has no name for it, and a store must be named to be wrapped. A store of our own, with
// segment files that are filled in advance, is only a few percent faster.
//
//go:linkname openLibraryStore github.com/lni/dragonboat/v4/internal/logdb.NewDefaultLogDB
func openLibraryStore(config.NodeHostConfig, config.LogDBCallback, []string, []string) (raftio.ILogDB, error)

// logStoreConfig returns the settings of the library's store.
func logStoreConfig() config.LogDBConfig {
	c := config.GetTinyMemLogDBConfig()
	c.Shards = logShards
	c.KVWriteBufferSize, c.KVMaxWriteBufferNumber = logMemtableBytes, logMemtables
	c.KVTargetFileSizeBase, c.KVTargetFileSizeMultiplier = logTableBytes, 1
	c.KVLevel0FileNumCompactionTrigger = logNewTables
	return c
}

// logStoreFactory makes the library's log store, wrapped in a logStore.
type logStoreFactory struct {
	// fs, if not nil, is the file system without our wrappers.
	fs config.IFS
	// disk, if not nil, learns of each write before it begins.
	disk Disk
	// large, if not nil, is the host of a largeStore between the two.
	large largeHost
	// opened, if not nil, receives the store.
	opened func(*logStore)
	// wrote, if not nil, receives what was written to disk.
	wrote func([]raftpb.Update)
	// timed, if not nil, receives the duration of each write.
	timed func(time.Duration)
	// stalled, if not nil, receives an error if a write never ends, or if one of lateCommits fails.
	stalled func(error)
	// forFollower, if not nil, reports whether a replica reads its log from an entry on for a follower.
	forFollower func(shard, replica, from uint64) bool
	// hasRoom, if not nil, reports whether that follower can take more entries.
	hasRoom func(shard, from uint64) bool
	// voterLacks reports whether a voter may be the follower for which the log is read.
	voterLacks func(shard, from uint64) bool
}

var _ config.LogDBFactory = logStoreFactory{}

// Name is the name of the library's own store, because the files are the same.
func (logStoreFactory) Name() string { return "sharded-pebble" }

func (f logStoreFactory) Create(cfg config.NodeHostConfig, busy config.LogDBCallback, dirs, walDirs []string) (raftio.ILogDB, error) {
	cfg.Expert.Engine.ExecShards++ // one more worker that may write: this wrapper
	if f.fs != nil {
		cfg.Expert.FS = f.fs // the library recognizes the system's file system by identity, and syncs it faster
	}
	if f.disk != nil && f.disk.Full() {
		// On the file system that it recognizes, it allocates its files in advance. That would take all that is left.
		cfg.Expert.FS = vfs.Wrap(patient(cfg.Expert.FS, f.disk), noErrors{}) // it accepts no other wrapper
	}
	workers := cfg.Expert.Engine.ExecShards
	s := &logStore{
		own: workers, disk: f.disk, wrote: f.wrote, timed: f.timed,
		forFollower: f.forFollower, hasRoom: f.hasRoom, voterLacks: f.voterLacks,
		replicas: map[replicaKey]*hardState{}, scratch: make([][]raftpb.Update, workers),
	}
	makeStoresPatient()
	s.dir = filepath.Clean(dirs[0])
	if f.disk != nil {
		storeDisks.Store(s.dir, f.disk)
	}
	store, err := openLibraryStore(cfg, busy, dirs, walDirs)
	if err == nil && f.large != nil {
		store, err = openLargeStore(checkedStore{store, f.large, &s.writing}, patient(cfg.Expert.FS, f.disk), dirs[0], f.large)
	}
	if err != nil {
		storeDisks.Delete(s.dir)
		return nil, err
	}
	s.ILogDB = store
	if f.stalled != nil {
		s.stalls = newStallWatch(workers)
		s.stalls.disk = f.disk
		go s.stalls.run(stallInterval, f.stalled)
		s.late = newLateCommits()
		go s.late.run(s, f.stalled)
	}
	if f.opened != nil {
		f.opened(s)
	}
	return s, nil
}

// logStore avoids syncing the disk only to record the commit index. If nothing else has changed, it
// holds the new state back and adds it to the next necessary write. If none comes, lateCommits writes it.
//
// A restart needs the index in two cases, so it is written then. A snapshot's index must not be above
// it. And a replica that forgot a change of members could wait forever for the vote of a removed one.
type logStore struct {
	raftio.ILogDB
	dir         string
	disk        Disk   // may be nil
	own         uint64 // this wrapper's worker number
	scratch     [][]raftpb.Update
	wrote       func([]raftpb.Update)
	timed       func(time.Duration)
	forFollower func(shard, replica, from uint64) bool
	hasRoom     func(shard, from uint64) bool
	voterLacks  func(shard, from uint64) bool
	stalls      *stallWatch  // nil: stuck writes are not reported
	late        *lateCommits // nil: an index is held back until the next write
	unsealed    atomic.Bool  // see Host.Unsealed
	sealing     sync.Mutex
	wiping      sync.Mutex // held during RemoveNodeData

	// The library's workers hold writing shared, this wrapper's writes for groups hold it alone. Otherwise
	// an old vote could overwrite a newer one.
	writing sync.RWMutex

	mu       sync.Mutex
	replicas map[replicaKey]*hardState
}

// hardState is a replica's state on disk.
type hardState struct {
	written   raftpb.State
	held      raftpb.State // differs from written only in a newer commit index; empty if nothing is held back
	heldSince time.Time    // when held was last empty
	paced     pace         // limits reads for followers
	term      EntryID      // the last answer of readTerm; empty after a write that may have replaced the entry
	removals  removals
}

// large returns the store below this one. That of a Host has one.
func (s *logStore) large() *largeStore { return s.ILogDB.(*largeStore) }

// votes reports whether the replica is a voter in its last snapshot.
func (s *logStore) votes(shard, replica uint64) (bool, error) {
	snapshot, err := s.GetSnapshot(shard, replica)
	if err != nil {
		return false, fmt.Errorf("raft log: reading the members as of the last snapshot: %w", err)
	}
	_, votes := snapshot.Membership.Addresses[replica]
	return votes, nil
}

// SaveRaftState writes what Raft needs on disk.
func (s *logStore) SaveRaftState(updates []raftpb.Update, worker uint64) error {
	if worker == 0 || worker >= s.own {
		return fmt.Errorf("raft log: worker %d is unknown", worker)
	}
	s.writing.RLock()
	defer s.writing.RUnlock()
	kept := s.scratch[worker-1][:0]
	s.mu.Lock()
	for i := range updates {
		if u, needed := s.prepareUpdate(&updates[i]); needed {
			kept = append(kept, u)
		}
	}
	s.mu.Unlock()
	s.scratch[worker-1] = kept
	if len(kept) == 0 {
		return nil
	}
	if s.disk != nil {
		s.disk.BeforeWrite(sizeOf(kept))
	}
	begun := time.Now()
	ended := s.stalls.write(worker)
	err := s.ILogDB.SaveRaftState(kept, worker)
	ended()
	s.unsealed.Store(true)
	if s.timed != nil {
		s.timed(time.Since(begun))
	}
	if err == nil && s.wrote != nil {
		s.wrote(kept)
	}
	clear(kept)
	return err
}

// prepareUpdate decides whether an update must be written, and adds what was held back. The caller
// holds s.mu.
func (s *logStore) prepareUpdate(u *raftpb.Update) (raftpb.Update, bool) {
	key := replicaKey{u.ShardID, u.ReplicaID}
	h := s.of(key)
	needed := len(u.EntriesToSave) > 0 || !raftpb.IsEmptySnapshot(u.Snapshot)
	if needed {
		h.term = EntryID{}
	}
	if n := len(u.EntriesToSave); n > 0 {
		h.paced.last = u.EntriesToSave[n-1].Index
	}
	if !raftpb.IsEmptyState(u.State) {
		if h.paced.commit = u.State.Commit; u.State.Commit > max(h.written.Commit, h.held.Commit) {
			h.paced.committed = time.Now()
		}
		if raftpb.IsEmptyState(h.held) {
			h.heldSince = time.Now()
			s.late.wake()
		}
		h.held = u.State
		needed = needed || u.State.Term != h.written.Term || u.State.Vote != h.written.Vote
	}
	needed = needed || !raftpb.IsEmptyState(h.held) && changesMembers(u.CommittedEntries)
	// The library passes no committed entries while the state is busy, but its heartbeats have the index.
	needed = needed || h.removals.removes(h.held.Commit, anyReplica)
	if !needed {
		return raftpb.Update{}, false
	}
	full := *u
	if !raftpb.IsEmptyState(h.held) {
		full.State, h.written, h.held = h.held, h.held, raftpb.State{}
	}
	h.removals.wrote(&full)
	return full, true
}

func changesMembers(entries []raftpb.Entry) bool {
	return slices.ContainsFunc(entries, func(e raftpb.Entry) bool { return e.Type == raftpb.ConfigChangeEntry })
}

// SaveSnapshots records snapshots. Before that it writes the commit indexes that they rely on.
func (s *logStore) SaveSnapshots(updates []raftpb.Update) error {
	for i := range updates {
		if err := s.writeHeld(replicaKey{updates[i].ShardID, updates[i].ReplicaID}); err != nil {
			return fmt.Errorf("raft log: writing the commit index before a snapshot: %w", err)
		}
	}
	return s.ILogDB.SaveSnapshots(updates)
}

// writeHeld writes what was held back for some replicas, with one sync.
func (s *logStore) writeHeld(keys ...replicaKey) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	var updates []raftpb.Update
	s.mu.Lock()
	for _, key := range keys {
		h := s.replicas[key]
		if h == nil || raftpb.IsEmptyState(h.held) {
			continue
		}
		updates = append(updates, raftpb.Update{ShardID: key.shard, ReplicaID: key.replica, State: h.held})
		h.written, h.held = h.held, raftpb.State{}
	}
	s.mu.Unlock()
	if len(updates) == 0 {
		return nil
	}
	defer s.stalls.write(s.own)()
	return s.ILogDB.SaveRaftState(updates, s.own)
}

// state returns the replica's latest term and commit index, written or not; zeros if none are known.
func (s *logStore) state(shard, replica uint64) raftpb.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch h := s.replicas[replicaKey{shard, replica}]; {
	case h == nil:
		return raftpb.State{}
	case raftpb.IsEmptyState(h.held):
		return h.written
	default:
		return h.held
	}
}

// RemoveNodeData deletes a replica's log.
func (s *logStore) RemoveNodeData(shard, replica uint64) error {
	s.wiping.Lock()
	defer s.wiping.Unlock()
	s.writing.Lock()
	s.mu.Lock()
	delete(s.replicas, replicaKey{shard, replica})
	s.mu.Unlock()
	s.writing.Unlock() // nothing of it is written any more, and other groups must not wait for its files
	return s.ILogDB.RemoveNodeData(shard, replica)
}

// Close writes everything that was held back, so that a replica continues where it was.
func (s *logStore) Close() error {
	defer storeDisks.Delete(s.dir)
	defer s.stalls.close()
	s.late.close()
	s.mu.Lock()
	keys := make([]replicaKey, 0, len(s.replicas))
	for key := range s.replicas {
		keys = append(keys, key)
	}
	s.mu.Unlock()
	for _, key := range keys {
		if err := s.writeHeld(key); err != nil {
			return err
		}
	}
	return s.ILogDB.Close()
}

// of returns the state of a replica. The caller holds s.mu.
func (s *logStore) of(key replicaKey) *hardState {
	h := s.replicas[key]
	if h == nil {
		h = &hardState{}
		s.replicas[key] = h
	}
	return h
}
