package datadir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockstep/txlog/system"
)

// AsideDir holds the data of replicas that were replaced while their node was away.
const AsideDir = "aside"

// RestoresDir holds states that are being restored from recordings. Each is named after a shard
// number that is never reused.
const RestoresDir = "restores"

// ReplicaID identifies a replica on disk.
type ReplicaID struct{ Shard, Replica uint64 }

// ReplicaName names a replica in the data folder.
func ReplicaName(shard, replica uint64) string { return fmt.Sprintf("%d-%d", shard, replica) }

func parseReplicaName(name string) (ReplicaID, bool) {
	shard, replica, _ := strings.Cut(name, "-")
	s, err1 := strconv.ParseUint(shard, 10, 64)
	r, err2 := strconv.ParseUint(replica, 10, 64)
	return ReplicaID{Shard: s, Replica: r}, err1 == nil && err2 == nil
}

// Replicas returns the replicas that have state or check files in the folder.
func (f *Dir) Replicas() ([]ReplicaID, error) {
	var found []ReplicaID
	for _, dir := range []string{GroupsDir, checksDir} {
		entries, err := os.ReadDir(filepath.Join(f.Path, dir))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("look for copies on disk: %w", err)
		}
		for _, e := range entries {
			name, _, _ := strings.Cut(e.Name(), ".")
			if one, ok := parseReplicaName(name); ok && !slices.Contains(found, one) {
				found = append(found, one)
			}
		}
	}
	return found, nil
}

// Has reports whether a replica's state folder exists.
func (f *Dir) Has(shard, replica uint64) bool {
	_, err := os.Stat(filepath.Join(f.Path, GroupsDir, ReplicaName(shard, replica)))
	return err == nil
}

// MarkStarting prepares an empty state for a replica that the log doesn't know yet.
func (f *Dir) MarkStarting(name string) error {
	dir := filepath.Join(f.Path, GroupsDir, name)
	if _, err := os.Stat(f.mark(name)); err == nil {
		return system.RemoveAll(dir) // left by an interrupted attempt
	}
	if entries, err := os.ReadDir(dir); err == nil && len(entries) > 0 {
		return nil // OpenReplica refuses it
	}
	if err := os.MkdirAll(filepath.Join(f.Path, checksDir), 0o750); err != nil {
		return err
	}
	if err := os.WriteFile(f.mark(name), nil, 0o640); err != nil {
		return err
	}
	return errors.Join(system.SyncDir(filepath.Join(f.Path, checksDir)), system.SyncDir(f.Path))
}

// OpenReplica creates a replica's state folder. It returns ErrLost if the log knows the replica and
// the state is gone, or the other way round.
func (f *Dir) OpenReplica(name string, logged bool) (string, error) {
	dir := filepath.Join(f.Path, GroupsDir, name)
	entries, err := os.ReadDir(dir)
	missing := errors.Is(err, os.ErrNotExist)
	switch {
	case err != nil && !missing:
		return "", fmt.Errorf("list the state of a copy: %w", err)
	case missing && logged:
		return "", fmt.Errorf("%w: the log knows the copy %s, and %s is missing; put it back if it is only unmounted or was moved", ErrLost, name, dir)
	case len(entries) > 0 && !logged:
		return "", fmt.Errorf("%w: %s is there, and the log does not know the copy %s; put the log back if it is only unmounted or was moved", ErrLost, dir, name)
	}
	// Create it before the log knows the replica, so that a missing folder always means a loss.
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", fmt.Errorf("make the folder of a copy: %w", err)
	}
	return dir, errors.Join(system.SyncDir(filepath.Dir(dir)), system.SyncDir(f.Path))
}

// MarkStarted records that the log knows the replica. From now on, a missing log means a loss.
func (f *Dir) MarkStarted(name string) error {
	err := system.Remove(f.mark(name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return errors.Join(err, system.SyncDir(filepath.Join(f.Path, checksDir)))
}

// mark returns the file that exists between opening a replica's state and creating its log. After a
// crash in that time, a state without a log is not a loss.
func (f *Dir) mark(name string) string { return filepath.Join(f.Path, checksDir, name+".begins") }

// Rename gives a replica's state the name of another replica.
func (f *Dir) Rename(from, to ReplicaID) error {
	dir := filepath.Join(f.Path, GroupsDir)
	if err := system.Rename(filepath.Join(dir, ReplicaName(from.Shard, from.Replica)), filepath.Join(dir, ReplicaName(to.Shard, to.Replica))); err != nil {
		return err
	}
	return system.SyncDir(dir)
}

// SetAside moves a replica's data to AsideDir. The shard's older data stays there: it may have more, and a
// recovery may have chosen it.
func (f *Dir) SetAside(r ReplicaID) error {
	dir, name := filepath.Join(f.Path, AsideDir), ReplicaName(r.Shard, r.Replica)
	from := filepath.Join(f.Path, GroupsDir, name)
	entries, err := os.ReadDir(from)
	if errors.Is(err, os.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil // a witness, or already moved
	}
	if err == nil {
		err = os.MkdirAll(dir, 0o750)
	}
	if err == nil {
		err = system.Rename(from, filepath.Join(dir, name))
	}
	if err != nil {
		return err
	}
	return errors.Join(system.SyncDir(dir), system.SyncDir(f.Path), system.SyncDir(filepath.Dir(from)))
}

// Aside returns the replicas of a shard whose data was set aside, oldest first.
func (f *Dir) Aside(shard uint64) ([]ReplicaID, error) {
	all, err := f.AllAside()
	return all[shard], err
}

// AllAside is Aside for all shards.
func (f *Dir) AllAside() (map[uint64][]ReplicaID, error) {
	paths, err := f.matching(AsideDir, "*")
	if err != nil {
		return nil, fmt.Errorf("look for set-aside data: %w", err)
	}
	all := map[uint64][]ReplicaID{}
	for _, path := range paths {
		if r, ok := parseReplicaName(filepath.Base(path)); ok {
			all[r.Shard] = append(all[r.Shard], r)
		}
	}
	for _, list := range all {
		slices.SortFunc(list, func(a, b ReplicaID) int { return cmp.Compare(a.Replica, b.Replica) })
	}
	return all, nil
}

// Wipe removes a replica's files, its state last.
func (f *Dir) Wipe(r ReplicaID) error {
	name := ReplicaName(r.Shard, r.Replica)
	checks, err := f.matching(checksDir, name+".*")
	if err != nil {
		return err
	}
	for _, path := range append(checks, filepath.Join(f.Path, GroupsDir, name)) {
		if err := system.RemoveAll(path); err != nil {
			return err
		}
	}
	dir := filepath.Join(f.Path, GroupsDir)
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return system.SyncDir(dir)
}
