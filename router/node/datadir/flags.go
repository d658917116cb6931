package datadir

import (
	"errors"
	"os"
	"path/filepath"

	"lockstep/txlog/system"
)

// Flag is a fact about a replica. It is a file in the checks folder, so Replicas finds it and Wipe removes it.
type Flag string

const (
	// HandedDown means that its successor may have its state. It is never opened again.
	HandedDown Flag = ".handed-down"
	// Unverified means that its state must match the group's digests before it is served or handed down.
	Unverified Flag = ".unverified"
)

// Flagged reports whether a replica has a flag. If the disk doesn't tell, it has.
func (f *Dir) Flagged(r ReplicaID, flag Flag) bool {
	_, err := os.Stat(f.CheckFile(r.Shard, r.Replica, string(flag)))
	return !errors.Is(err, os.ErrNotExist)
}

// SetFlag gives a replica a flag, durably.
func (f *Dir) SetFlag(r ReplicaID, flag Flag) error {
	return f.WriteJSON(f.CheckFile(r.Shard, r.Replica, string(flag)), struct{}{}, true)
}

// ClearFlag takes a flag away, durably.
func (f *Dir) ClearFlag(r ReplicaID, flag Flag) error {
	if err := system.Remove(f.CheckFile(r.Shard, r.Replica, string(flag))); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	return system.SyncDir(filepath.Join(f.Path, checksDir))
}
