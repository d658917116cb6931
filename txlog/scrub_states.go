package txlog

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

// The library has a folder for each replica, and in it one for each snapshot. Only a received snapshot has
// a state. The library shrinks it when the state is loaded and synced, or at the replica's next start. But it
// keeps a state that Raft has refused, and what a removed replica was just receiving.
const (
	replicaFolder   = "snapshot-%d-%d"
	snapshotFolder  = "snapshot-%016X"
	snapshotSuffix  = ".gbsnap"
	witnessSnapshot = "witness.snapshot"
	removedFlag     = "DELETED.dragonboat"

	// emptySnapshotBytes is the size of a snapshot's file without a state.
	emptySnapshotBytes = 1060
)

// folders returns the folders below dir whose names match a pattern for each level.
func folders(disk vfs.FS, dir string, patterns ...string) (found []string, err error) {
	if len(patterns) == 0 {
		return []string{dir}, nil
	}
	names, err := disk.List(dir)
	if err != nil {
		return nil, unlessGone(err)
	}
	for _, name := range names {
		if matches, _ := path.Match(patterns[0], name); !matches { // the patterns are well formed
			continue
		}
		info, err := disk.Stat(disk.PathJoin(dir, name))
		if unlessGone(err) != nil {
			return nil, err
		}
		if err == nil && !info.IsDir() {
			continue
		}
		below, err := folders(disk, disk.PathJoin(dir, name), patterns[1:]...) // one that is gone may have been renamed
		if err != nil {
			return nil, err
		}
		found = append(found, below...)
	}
	return found, nil
}

func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// listing starts or removes a replica. The library then lists its snapshots, and panics if one vanishes.
func (h *Host) listing(call func() error) error {
	h.listingSnapshots.RLock()
	defer h.listingSnapshots.RUnlock()
	return call()
}

// unlessListing calls remove, unless the library may be listing snapshots or another removal runs. The caller
// tries again later. To wait here would hold up all other starts behind one that loads a large state.
func (h *Host) unlessListing(remove func() error) error {
	if !h.listingSnapshots.TryLock() {
		return nil
	}
	defer h.listingSnapshots.Unlock()
	return remove()
}

// snapshotsOf returns the folders of a replica's snapshots, including temporary ones.
func (s *largeStore) snapshotsOf(key replicaKey) ([]string, error) {
	return folders(s.fs, s.dir, "snapshot-part-*", fmt.Sprintf(replicaFolder, key.shard, key.replica), "snapshot-*")
}

// snapshotSize returns the size of the file in the folder of a complete snapshot.
func (s *largeStore) snapshotSize(folder string) (size int64, ok bool) {
	info, err := s.fs.Stat(s.fs.PathJoin(folder, s.fs.PathBase(folder)+snapshotSuffix))
	if err != nil {
		return 0, false
	}
	return info.Size(), true
}

// mayHaveState is false for a witness's snapshot, for one that this node is making, and for an empty one.
func (s *largeStore) mayHaveState(folder string) bool {
	if _, err := s.fs.Stat(s.fs.PathJoin(folder, witnessSnapshot)); err == nil {
		return false
	}
	size, complete := s.snapshotSize(folder)
	empty := complete && size <= emptySnapshotBytes
	return !empty && !strings.HasSuffix(folder, ".generating")
}

// isLoaded reports whether the state machine has a recorded snapshot's state on its own disk.
func (s *largeStore) isLoaded(key replicaKey, snapshot *raftpb.Snapshot) bool {
	if snapshot.Index == 0 || snapshot.Dummy || snapshot.Witness {
		return true
	}
	found, err := folders(s.fs, s.dir, "snapshot-part-*", fmt.Sprintf(replicaFolder, key.shard, key.replica), fmt.Sprintf(snapshotFolder, snapshot.Index))
	return err == nil && len(found) == 1 && !s.mayHaveState(found[0])
}

// removeUnusedStates deletes the states that a replica has received and will never load. Raft refuses a state
// up to its commit index. One that it has accepted is recorded with that index, which is therefore read first.
func (s *largeStore) removeUnusedStates(key replicaKey) error {
	found, err := s.snapshotsOf(key)
	if err != nil {
		return err
	}
	for _, folder := range found {
		var index uint64
		if size, _ := s.snapshotSize(folder); size <= emptySnapshotBytes {
			continue
		}
		if _, err := fmt.Sscanf(s.fs.PathBase(folder), snapshotFolder, &index); err != nil {
			return err
		}
		committed, err := s.storedCommit(key)
		if err != nil {
			return err
		}
		recorded, err := s.GetSnapshot(key.shard, key.replica)
		if err != nil {
			return err
		}
		// Until the recorded state is loaded, the library may be busy with an earlier one.
		unused := index <= committed && index != recorded.Index && s.isLoaded(key, &recorded)
		if !unused {
			continue
		}
		if err := s.fs.RemoveAll(folder); err != nil {
			return err
		}
	}
	return nil
}

// storedCommit returns a replica's commit index on disk. ReadRaftState would need the index of the last
// snapshot, and would report damage if another one arrived meanwhile.
func (s *largeStore) storedCommit(key replicaKey) (uint64, error) {
	db, err := s.pebble()
	if err != nil {
		return 0, err
	}
	value, closer, err := db.Get(storeKey(statePrefix, key))
	if errors.Is(err, pebble.ErrNotFound) {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	var state raftpb.State
	err = errors.Join(state.Unmarshal(value), closer.Close())
	return state.Commit, err
}

// removeStates deletes the received states that nobody needs, and waits for the library to shrink the others.
func (s scrubbing) removeStates(ctx context.Context) error {
	const reason = "a state is being received or loaded there, or a replica is starting: try again later, and start its replica if that is stopped"
	return s.until(ctx, reason, func() (left []string, err error) {
		replicas, err := folders(s.fs, s.dir, "snapshot-part-*", "snapshot-*-*")
		if err != nil {
			return nil, err
		}
		for _, dir := range replicas {
			err := s.use(ctx, func() error {
				states, err := s.removeStatesIn(dir)
				left = append(left, states...)
				return err
			})
			if err != nil {
				return nil, err
			}
		}
		return left, nil
	})
}

// removeStatesIn cleans the folder of one replica, and returns the snapshots that must stay for now.
func (s scrubbing) removeStatesIn(dir string) (left []string, err error) {
	var key replicaKey
	if _, err := fmt.Sscanf(s.fs.PathBase(dir), replicaFolder, &key.shard, &key.replica); err != nil {
		return nil, &NotScrubbedError{[]string{dir}, errors.New("it is not a folder of the log: move it away")}
	}
	err = s.host.unlessListing(func() error {
		wiped, err := s.isWiped(key)
		switch {
		case err != nil:
			return err
		case wiped:
			return s.removeAllStates(key, dir)
		}
		return s.removeUnusedStates(key)
	})
	if err != nil {
		return nil, &NotScrubbedError{[]string{dir}, err}
	}
	if s.shards != nil && !slices.Contains(s.shards, key.shard) {
		// Only a group that still runs here may keep its states. Those of a removed replica must be gone.
		if wiped, err := s.isWiped(key); err != nil || !wiped {
			return nil, err
		}
	}
	snapshots, err := folders(s.fs, dir, "snapshot-*")
	for _, folder := range snapshots {
		if s.mayHaveState(folder) {
			left = append(left, folder)
		} else {
			err = errors.Join(err, unlessGone(syncDir(s.fs, folder))) // shrinking ends with a rename
		}
	}
	return left, errors.Join(err, syncDir(s.fs, dir))
}

// removeAllStates empties the folder of a removed replica. The library stops the process if a file
// vanishes that it is receiving. But it refuses all further pieces once the folder has its flag.
func (s scrubbing) removeAllStates(key replicaKey, dir string) error {
	snapshots, err := folders(s.fs, dir, "snapshot-*")
	if err != nil || len(snapshots) == 0 {
		return err
	}
	if _, err := s.fs.Stat(s.fs.PathJoin(dir, removedFlag)); err != nil { // a crash has interrupted RemoveData
		if err := s.host.nh.RemoveData(key.shard, key.replica); err != nil {
			return libraryError(err)
		}
	}
	s.host.transport.receiving.Lock()
	defer s.host.transport.receiving.Unlock()
	for _, folder := range snapshots {
		err = errors.Join(err, s.fs.RemoveAll(folder))
	}
	return err
}
