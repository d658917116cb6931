package txlog

import (
	"errors"
	"io"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	pebblefs "github.com/cockroachdb/pebble/vfs"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

// scarceDisk takes a few bytes, and gets room for a few more with each wait.
type scarceDisk struct {
	Disk
	full    atomic.Bool
	room    int
	written []byte
}

func (d *scarceDisk) Full() bool             { return d.full.Load() }
func (d *scarceDisk) BeforeWrite(int64)      {}
func (d *scarceDisk) LoadsState(uint64) bool { return false }

func (d *scarceDisk) AwaitRoom() bool {
	d.room += 3
	return true
}

func (d *scarceDisk) write(p []byte) (int, error) {
	n := min(len(p), d.room)
	d.written, d.room = append(d.written, p[:n]...), d.room-n
	if n < len(p) {
		return n, syscall.ENOSPC
	}
	return n, nil
}

type scarceFS struct {
	vfs.FS
	disk *scarceDisk
}

func (s scarceFS) Create(string) (vfs.File, error) { return scarceFile{disk: s.disk}, nil }

type scarceStoreFS struct {
	pebblefs.FS
	disk *scarceDisk
}

func (s scarceStoreFS) Create(string) (pebblefs.File, error) { return scarceFile{disk: s.disk}, nil }

type scarceFile struct {
	vfs.File
	disk *scarceDisk
}

func (f scarceFile) Write(p []byte) (int, error) { return f.disk.write(p) }
func (f scarceFile) Fd() uintptr                 { return 7 }

func TestWritesOfTheLogWaitForRoom(t *testing.T) {
	const text = "an entry of the log"
	dir, disk := t.TempDir(), new(scarceDisk)
	storeDisks.Store(dir, disk)
	defer storeDisks.Delete(dir)
	stores := patientStoreFS{scarceStoreFS{disk: disk}}
	wal, _ := stores.Create(filepath.Join(dir, "logdb-0", "000001.log"))
	if _, ok := wal.(interface{ Fd() uintptr }); !ok {
		t.Error("the descriptor is hidden, which slows down each sync")
	}
	state, _ := patient(scarceFS{disk: disk}, disk).Create("state")
	for _, f := range []io.Writer{wal, state} {
		disk.written = nil
		if n, err := f.Write([]byte(text)); n != len(text) || err != nil || string(disk.written) != text {
			t.Errorf("%T wrote %q, and returned %d, %v", f, disk.written, n, err)
		}
	}
	table, _ := stores.Create(filepath.Join(dir, "logdb-0", "000002.sst"))
	if _, err := table.Write([]byte(text)); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("a table must give up its space, but got %v", err)
	}
}

func TestAWriteThatWaitsForRoomIsNotStuck(t *testing.T) {
	disk, w := new(scarceDisk), newStallWatch(1)
	w.disk = disk
	w.write(1)
	disk.full.Store(true)
	for range 2 * stallLooks {
		if w.check() {
			t.Fatal("the write counts as stuck on a full disk")
		}
	}
	disk.full.Store(false)
	looks := 1
	for ; !w.check() && looks < 100; looks++ {
	}
	if looks < stallLooks || looks > stallLooks+1 {
		t.Errorf("with room, it was reported after %d looks", looks)
	}
}

func TestLoadingAStateWaitsWhileTheDiskIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk, stop := new(scarceDisk), make(chan struct{})
		r := &patientReader{Reader: strings.NewReader(strings.Repeat("x", 3*loadStep)), disk: disk, stop: stop}
		step := func() error {
			_, err := io.ReadFull(r, make([]byte, loadStep))
			return err
		}
		if err := step(); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		disk.full.Store(true)
		time.AfterFunc(time.Minute, func() { disk.full.Store(false) })
		if err := step(); err != nil || time.Since(began) < time.Minute {
			t.Fatalf("the second step ended after %v with %v", time.Since(began), err)
		}
		disk.full.Store(true)
		time.AfterFunc(time.Minute, func() { close(stop) })
		if err := step(); !errors.Is(err, ErrStopped) {
			t.Errorf("the replica has stopped, but the step got %v", err)
		}
	})
}

func TestAGroupIsStuckWhileItsCommitIndexStands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var receiver transport
		for _, step := range []struct {
			about         string
			entry, commit uint64
			stuck         bool
		}{
			{"a new entry", 11, 10, false},
			{"a repeat without the commit index", 11, 0, false},
			{"a repeat", 11, 10, true},
			{"the others have committed it", 11, 11, false},
			{"the next entry", 12, 11, false},
		} {
			m := raftpb.Message{ShardID: 3, Commit: step.commit, Entries: []raftpb.Entry{{Index: step.entry}}}
			if got := receiver.isStuck(&m); got != step.stuck {
				t.Errorf("%s: stuck is %t", step.about, got)
			}
			<-time.After(stuckAfter)
		}
	})
}
