package store

import (
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/txlog/system"
)

// failure is the first permanent failure of a store's contents.
type failure struct {
	first   atomic.Pointer[error]
	refuse  atomic.Bool   // reads are rejected as well
	failed  chan struct{} // closed when first is set
	closing chan struct{} // closed when the contents are being closed

	mu     sync.Mutex
	notify func(error) // called once, on its own goroutine, because Pebble's locks may be held
}

func newFailure(notify func(error)) *failure {
	return &failure{failed: make(chan struct{}), closing: make(chan struct{}), notify: notify}
}

// watch sets notify, which may be nil, and calls it if there was a failure already.
func (f *failure) watch(notify func(error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.notify = notify
	if err := f.err(); err != nil && notify != nil {
		go notify(err)
	}
}

// set records err unless there is an earlier failure, and returns the first one.
func (f *failure) set(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if first := f.err(); first != nil {
		return first
	}
	f.first.Store(&err)
	close(f.failed)
	if f.notify != nil {
		go f.notify(err)
	}
	return err
}

// setUnreadable records damage, after which reads can't be trusted. After a failure of
// the disk, errors from Pebble are a consequence and not damage.
func (f *failure) setUnreadable(err error) {
	if f.err() == nil {
		f.refuse.Store(true)
	}
	f.set(err)
}

func (f *failure) err() error {
	if p := f.first.Load(); p != nil {
		return *p
	}
	return nil
}

// readable returns the error for rejected reads, or nil.
func (f *failure) readable() error {
	if f.refuse.Load() {
		return f.err()
	}
	return nil
}

// guardFS is the file system that Pebble writes through. After the first failed write it
// makes no further changes, so that the disk stays as a crash at that moment would have
// left it. Reads are not affected.
//
// Later writes return the first failure, with two exceptions that seem to succeed: writes
// to the manifest and its marker, because Pebble can't continue after their failure and
// can't even be closed; and syncs of directories, because Pebble's markers panic if they
// fail. So before data is reported as durable, the failure must be checked.
type guardFS struct {
	vfs.FS
	fail *failure
	disk Disk // nil: a write that finds no space fails at once
}

func (g *guardFS) Unwrap() vfs.FS { return g.FS }

// refused returns the earlier failure, if there is one. With pause it waits a little
// first, because Pebble retries a failed flush forever without a pause.
func (g *guardFS) refused(pause bool) error {
	err := g.fail.err()
	if err == nil || !pause {
		return err
	}
	g.pause(failedRetryInterval)
	return err
}

// pause ends early if the store is closing.
func (g *guardFS) pause(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-g.fail.closing:
	}
}

func (g *guardFS) awaitRoom() bool {
	return g.disk != nil && !isClosed(g.fail.closing) && g.disk.AwaitRoom()
}

func (g *guardFS) note(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return g.fail.set(diskError(op, path, err))
}

// isManifest reports whether writes to a file must seem to succeed.
func (g *guardFS) isManifest(name string) bool {
	base := g.FS.PathBase(name)
	return strings.HasPrefix(base, "MANIFEST-") || strings.HasPrefix(base, "marker.manifest.")
}

func (g *guardFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	manifest := g.isManifest(name)
	err := g.refused(!manifest)
	var f vfs.File
	if err == nil {
		f, err = system.Patiently(g.awaitRoom, func() (vfs.File, error) { return g.FS.Create(name, category) })
		err = g.note("create", name, err)
	}
	switch {
	case err == nil:
		return &guardFile{File: f, fs: g, name: name, manifest: manifest, compaction: category == "pebble-compaction"}, nil
	case manifest:
		return &guardFile{File: vfs.NewMemFile(nil), fs: g, name: name, manifest: true}, nil
	default:
		return nil, err
	}
}

func (g *guardFS) OpenReadWrite(
	name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption,
) (vfs.File, error) {
	if err := g.refused(true); err != nil {
		return nil, err
	}
	f, err := g.FS.OpenReadWrite(name, category, opts...)
	if err != nil {
		return nil, g.note("open", name, err)
	}
	return &guardFile{File: f, fs: g, name: name}, nil
}

func (g *guardFS) ReuseForWrite(
	oldname, newname string, category vfs.DiskWriteCategory,
) (vfs.File, error) {
	if err := g.refused(true); err != nil {
		return nil, err
	}
	f, err := g.FS.ReuseForWrite(oldname, newname, category)
	if err != nil {
		return nil, g.note("reuse", newname, err)
	}
	return &guardFile{File: f, fs: g, name: newname}, nil
}

func (g *guardFS) OpenDir(name string) (vfs.File, error) {
	f, err := g.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &guardDir{File: f, fs: g, name: name}, nil
}

// Link returns errors without recording them, because Pebble then copies the file.
func (g *guardFS) Link(oldname, newname string) error {
	if err := g.refused(false); err != nil {
		return err
	}
	return g.FS.Link(oldname, newname)
}

func (g *guardFS) Rename(oldname, newname string) error {
	if err := g.refused(false); err != nil {
		return err
	}
	return g.note("rename", newname, system.ChangePatiently(g.awaitRoom, func() error { return g.FS.Rename(oldname, newname) }))
}

// Remove returns errors without recording them, because a remaining file only wastes
// space.
func (g *guardFS) Remove(name string) error {
	if err := g.refused(false); err != nil {
		return err
	}
	return g.FS.Remove(name)
}

func (g *guardFS) RemoveAll(name string) error {
	if err := g.refused(false); err != nil {
		return err
	}
	return g.FS.RemoveAll(name)
}

func (g *guardFS) MkdirAll(dir string, perm os.FileMode) error {
	if err := g.refused(false); err != nil {
		return err
	}
	return g.note("make directory", dir, system.ChangePatiently(g.awaitRoom, func() error { return g.FS.MkdirAll(dir, perm) }))
}

// guardFile is a file that is open for writing.
type guardFile struct {
	vfs.File
	fs         *guardFS
	name       string
	manifest   bool
	compaction bool // a compaction writes it
}

// change makes a change unless there was a failure.
func (f *guardFile) change(op string, do func() error) error {
	err := f.fs.refused(false)
	if err == nil {
		err = f.fs.note(op, f.name, do())
	}
	if f.manifest {
		return nil
	}
	return err
}

// Write gives up a compaction once the store is closing. Pebble would wait for its end, and it may
// rewrite hundreds of MiB. Its inputs stay, so the next opening does it again. It also gives up on a
// full disk, which frees what it has written. Pebble begins again at once, so that takes a pause.
func (f *guardFile) Write(p []byte) (int, error) {
	if f.compaction && isClosed(f.fs.fail.closing) {
		return 0, pebble.ErrCancelledCompaction
	}
	if f.compaction && f.fs.disk != nil && f.fs.disk.Full() {
		f.fs.pause(fullRetryInterval)
		return 0, pebble.ErrCancelledCompaction
	}
	err := f.change("write", func() error {
		_, err := system.WritePatiently(f.fs.awaitRoom, f.File, p)
		return err
	})
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (f *guardFile) WriteAt(p []byte, offset int64) (int, error) {
	err := f.change("write", func() error { _, err := f.File.WriteAt(p, offset); return err })
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (f *guardFile) Sync() error     { return f.change("sync", f.File.Sync) }
func (f *guardFile) SyncData() error { return f.change("sync", f.File.SyncData) }

func (f *guardFile) SyncTo(length int64) (full bool, err error) {
	err = f.change("sync", func() error { full, err = f.File.SyncTo(length); return err })
	return full, err
}

// Close closes the file even after a failure, so that descriptors don't leak.
func (f *guardFile) Close() error {
	err := f.fs.note("close", f.name, f.File.Close())
	if f.manifest {
		return nil
	}
	return err
}

// guardDir is a directory that is open for syncing.
type guardDir struct {
	vfs.File
	fs   *guardFS
	name string
}

func (d *guardDir) Sync() error {
	if d.fs.refused(false) == nil {
		_ = d.fs.note("sync directory", d.name, d.File.Sync())
	}
	return nil
}
