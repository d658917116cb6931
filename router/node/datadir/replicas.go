package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Has tells whether there is a folder of a replica's state.
func (f *Dir) Has(shard, replica uint64) bool {
	_, err := os.Stat(filepath.Join(f.Path, GroupsDir, ReplicaName(shard, replica)))
	return err == nil
}

// Rename gives a replica's state the name of another replica.
func (f *Dir) Rename(from, to ReplicaID) error {
	dir := filepath.Join(f.Path, GroupsDir)
	if err := os.Rename(filepath.Join(dir, ReplicaName(from.Shard, from.Replica)), filepath.Join(dir, ReplicaName(to.Shard, to.Replica))); err != nil {
		return err
	}
	return SyncDir(dir)
}

// ReplicaName names a replica in the data folder.
func ReplicaName(shard, replica uint64) string { return fmt.Sprintf("%d-%d", shard, replica) }

// OpenReplica makes the folder of a replica's state, and refuses to begin where
// the log knows the replica and the state is gone, or the other way round.
func (f *Dir) OpenReplica(name string, logged bool) (string, error) {
	dir := filepath.Join(f.Path, GroupsDir, name)
	entries, err := os.ReadDir(dir)
	missing := errors.Is(err, os.ErrNotExist)
	switch {
	case err != nil && !missing:
		return "", fmt.Errorf("look into the state of a copy: %w", err)
	case missing && logged:
		return "", fmt.Errorf("%w: the log knows the copy %s, and %s is missing; put it back, or start a new node under another name with an empty folder", ErrLost, name, dir)
	case len(entries) > 0 && !logged:
		return "", fmt.Errorf("%w: %s is there, and the log does not know the copy %s; put the log back, or start a new node under another name with an empty folder", ErrLost, dir, name)
	}
	// Made before the log hears of the replica: then its absence means a loss.
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return "", fmt.Errorf("make the folder of a copy: %w", err)
	}
	return dir, errors.Join(SyncDir(filepath.Dir(dir)), SyncDir(f.Path))
}

// A replica's state is opened before the log knows the replica. For that time there is a mark:
// who is killed then finds a state without a log, and has lost nothing.
func (f *Dir) mark(name string) string { return filepath.Join(f.Path, checksDir, name+".begins") }

// MarkStarting has the state of a replica that the log does not know begin with nothing.
func (f *Dir) MarkStarting(name string) error {
	dir := filepath.Join(f.Path, GroupsDir, name)
	if _, err := os.Stat(f.mark(name)); err == nil {
		return os.RemoveAll(dir) // of an attempt that was cut short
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
	return errors.Join(SyncDir(filepath.Join(f.Path, checksDir)), SyncDir(f.Path))
}

// MarkStarted says that the log knows the replica: from now on its absence means a loss.
func (f *Dir) MarkStarted(name string) error {
	err := os.Remove(f.mark(name))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return errors.Join(err, SyncDir(filepath.Join(f.Path, checksDir)))
}

// Aside are the replicas of a shard whose data was put aside.
func (f *Dir) Aside(shard uint64) (found []ReplicaID) {
	paths, _ := filepath.Glob(filepath.Join(f.Path, AsideDir, strconv.FormatUint(shard, 10)+"-*")) // the pattern is none that fails
	for _, path := range paths {
		_, replica, _ := strings.Cut(filepath.Base(path), "-")
		if r, err := strconv.ParseUint(replica, 10, 64); err == nil {
			found = append(found, ReplicaID{Shard: shard, Replica: r})
		}
	}
	return found
}

// RestoresDir holds the states that are being made of recordings, each named after a
// shard number that nothing else ever has.
const RestoresDir = "restores"

// ReplicaID is a replica of which this node has something on its disk.
type ReplicaID struct{ Shard, Replica uint64 }

// Replicas finds of which replicas there is something in the folder.
func (f *Dir) Replicas() ([]ReplicaID, error) {
	var found []ReplicaID
	for _, dir := range []string{GroupsDir, checksDir} {
		entries, err := os.ReadDir(filepath.Join(f.Path, dir))
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return nil, fmt.Errorf("look for copies on disk: %w", err)
		}
		for _, e := range entries {
			name, _, _ := strings.Cut(e.Name(), ".")
			shard, replica, ok := strings.Cut(name, "-")
			s, err1 := strconv.ParseUint(shard, 10, 64)
			r, err2 := strconv.ParseUint(replica, 10, 64)
			if one := (ReplicaID{Shard: s, Replica: r}); ok && err1 == nil && err2 == nil && !slices.Contains(found, one) {
				found = append(found, one)
			}
		}
	}
	return found, nil
}

// Wipe removes what the folder has of a replica, its data last.
func (f *Dir) Wipe(r ReplicaID) error {
	name := ReplicaName(r.Shard, r.Replica)
	checks, err := filepath.Glob(filepath.Join(f.Path, checksDir, name+".*"))
	if err != nil {
		return err
	}
	for _, path := range append(checks, filepath.Join(f.Path, GroupsDir, name)) {
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	dir := filepath.Join(f.Path, GroupsDir)
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return SyncDir(dir)
}

// AsideDir has the data of copies that were replaced while they were away.
const AsideDir = "aside"

// SetAside moves a replica's data to where it is kept, the last one of a group.
func (f *Dir) SetAside(r ReplicaID) error {
	dir, name := filepath.Join(f.Path, AsideDir), ReplicaName(r.Shard, r.Replica)
	from := filepath.Join(f.Path, GroupsDir, name)
	entries, err := os.ReadDir(from)
	if errors.Is(err, os.ErrNotExist) || err == nil && len(entries) == 0 {
		return nil // a witness's, or aside already
	}
	if err == nil {
		err = os.MkdirAll(dir, 0o750)
	}
	if err == nil {
		err = os.Rename(from, filepath.Join(dir, name))
	}
	if err != nil {
		return err
	}
	if err := errors.Join(SyncDir(dir), SyncDir(f.Path), SyncDir(filepath.Dir(from))); err != nil {
		return err
	}
	old, err := filepath.Glob(filepath.Join(dir, strconv.FormatUint(r.Shard, 10)+"-*"))
	if err != nil {
		return err
	}
	for _, path := range old {
		if !strings.HasSuffix(path, string(filepath.Separator)+name) {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}
