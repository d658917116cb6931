package txlog

import (
	"os"
	"path/filepath"
	"strings"
	"sync"

	pebblefs "github.com/cockroachdb/pebble/vfs"
	"github.com/lni/vfs"

	"lockstep/txlog/system"
)

// The library stops the process at the first write that fails. So these file systems make a write wait for space.

// isTable reports whether a file is a table of the log's store. Its writes must not wait: after a
// failure the store removes the unfinished table, which makes room, and begins again.
func isTable(name string) bool { return filepath.Ext(name) == ".sst" }

// patientFS is for the library's own files.
type patientFS struct {
	vfs.FS
	disk Disk
}

func patient(fs vfs.FS, disk Disk) vfs.FS {
	if disk == nil {
		return fs
	}
	return patientFS{fs, disk}
}

func (p patientFS) open(name string, open func(string) (vfs.File, error)) (vfs.File, error) {
	f, err := system.Patiently(p.disk.AwaitRoom, func() (vfs.File, error) { return open(name) })
	if err != nil || isTable(name) {
		return f, err
	}
	return patientFile{f, p.disk}, nil
}

func (p patientFS) Create(name string) (vfs.File, error) { return p.open(name, p.FS.Create) }

func (p patientFS) OpenForAppend(name string) (vfs.File, error) {
	return p.open(name, p.FS.OpenForAppend)
}

func (p patientFS) ReuseForWrite(from, to string) (vfs.File, error) {
	return p.open(to, func(string) (vfs.File, error) { return p.FS.ReuseForWrite(from, to) })
}

func (p patientFS) MkdirAll(dir string, perm os.FileMode) error {
	return system.ChangePatiently(p.disk.AwaitRoom, func() error { return p.FS.MkdirAll(dir, perm) })
}

func (p patientFS) Rename(from, to string) error {
	return system.ChangePatiently(p.disk.AwaitRoom, func() error { return p.FS.Rename(from, to) })
}

type patientFile struct {
	vfs.File
	disk Disk
}

func (f patientFile) Write(p []byte) (int, error) {
	return system.WritePatiently(f.disk.AwaitRoom, f.File, p)
}

// patientStoreFS is for the log's store. Any file system that the library lets us pass hides the
// descriptors, which makes each sync slower. So this one replaces the default of the store's Pebble,
// which nothing else uses.
type patientStoreFS struct{ pebblefs.FS }

// makeStoresPatient must be called before the first store opens, because that reads the variable.
var makeStoresPatient = sync.OnceFunc(func() { pebblefs.Default = patientStoreFS{pebblefs.Default} })

// storeDisks has the Disk of each open store, by its folder.
var storeDisks sync.Map

// diskOf returns nil if no Disk guards a file.
func diskOf(name string) (found Disk) {
	storeDisks.Range(func(dir, disk any) bool {
		if strings.HasPrefix(name, dir.(string)+string(filepath.Separator)) {
			found = disk.(Disk)
		}
		return found == nil
	})
	return found
}

func (p patientStoreFS) open(name string, open func() (pebblefs.File, error)) (pebblefs.File, error) {
	disk := diskOf(name)
	if disk == nil {
		return open()
	}
	f, err := system.Patiently(disk.AwaitRoom, open)
	if err != nil || isTable(name) {
		return f, err
	}
	return pebblefs.WithFd(f, patientStoreFile{f, disk}), nil
}

func (p patientStoreFS) Create(name string) (pebblefs.File, error) {
	return p.open(name, func() (pebblefs.File, error) { return p.FS.Create(name) })
}

func (p patientStoreFS) ReuseForWrite(from, to string) (pebblefs.File, error) {
	return p.open(to, func() (pebblefs.File, error) { return p.FS.ReuseForWrite(from, to) })
}

type patientStoreFile struct {
	pebblefs.File
	disk Disk
}

func (f patientStoreFile) Write(p []byte) (int, error) {
	return system.WritePatiently(f.disk.AwaitRoom, f.File, p)
}
