package store

import (
	"io"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/txlog/testkit/wait"
)

// busyDisk is a disk in memory that may lose power while other goroutines use it. Three methods
// of MemFS take its read lock twice, so a CrashClone between the two would deadlock.
type busyDisk struct {
	*vfs.MemFS
	mu sync.Mutex
}

func newBusyDisk() *busyDisk { return &busyDisk{MemFS: vfs.NewCrashableMem()} }

func (d *busyDisk) CrashClone(cfg vfs.CrashCloneCfg) *vfs.MemFS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.MemFS.CrashClone(cfg)
}

func (d *busyDisk) Link(from, to string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.MemFS.Link(from, to)
}

func (d *busyDisk) Lock(name string) (io.Closer, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.MemFS.Lock(name)
}

func (d *busyDisk) ReuseForWrite(from, to string, category vfs.DiskWriteCategory) (vfs.File, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.MemFS.ReuseForWrite(from, to, category)
}

func TestABusyDiskLosesPowerWhileFilesAreLinked(t *testing.T) {
	const rounds = 20_000
	disk := newBusyDisk()
	f, err := disk.Create("a", vfs.WriteCategoryUnspecified)
	check(t, err)
	check(t, f.Close())
	cloned := make(chan struct{})
	go func() {
		defer close(cloned)
		for range rounds {
			disk.CrashClone(vfs.CrashCloneCfg{})
		}
	}()
	linked := make(chan error, 1)
	go func() {
		var err error
		for i := 0; i < rounds && err == nil; i++ {
			if err = disk.Link("a", "b"); err == nil {
				err = disk.Remove("b")
			}
		}
		linked <- err
	}()
	check(t, wait.For(t, "the links", linked))
	wait.For(t, "the clones", cloned)
}
