package store

import (
	"bytes"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// crowdedDisk has no space for two of three attempts of each write.
type crowdedDisk struct {
	crowded         atomic.Bool
	attempts, waits atomic.Int64
}

func (d *crowdedDisk) Full() bool { return false }

func (d *crowdedDisk) AwaitRoom() bool {
	d.waits.Add(1)
	return true
}

func (d *crowdedDisk) fail(op errorfs.Op) error {
	needsSpace := op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpFileWrite
	if needsSpace && d.crowded.Load() && d.attempts.Add(1)%3 != 0 {
		return syscall.ENOSPC
	}
	return nil
}

func TestFlushesAndRecoveriesWaitForRoom(t *testing.T) {
	disk := new(crowdedDisk)
	s, err := Open(Options{Dir: "data/group", FS: errorfs.Wrap(vfs.NewMem(), changes(disk.fail)), Disk: disk})
	check(t, err)
	disk.crowded.Store(true)
	set(t, s, "key", "old")
	check(t, s.Flush())

	var state bytes.Buffer
	snap := s.StreamSnapshot()
	check(t, s.SaveTo(snap, &state, nil))
	check(t, snap.Close())
	set(t, s, "key", "new")
	check(t, s.RecoverFrom(&state, nil))
	wantGet(t, s, "key", "old")
	check(t, s.Err())
	if disk.waits.Load() == 0 {
		t.Error("no write has waited")
	}
	disk.crowded.Store(false)
	check(t, s.Close())
}
