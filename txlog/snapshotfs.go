package txlog

import (
	"path/filepath"
	"strings"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/vfs"
)

// snapshotFS is the library's file system. The library appends only to the file of a state that
// this node is being sent, 2 MiB at a time, and syncs it once at the end. The operating system then
// writes a gigabyte or more at once, and the logs on the same disk wait for a second. So each piece
// after the first is synced before it is confirmed, and the sender is no faster than the disk.
//
// The library writes the snapshot for a witness to a temporary file of the system, reads it and
// never deletes it. Here the file is in dir and is removed after it was read.
type snapshotFS struct {
	config.IFS
	dir string
}

// witnessFile is the prefix of the names of those files.
const witnessFile = "dragonboat-witness-snapshot"

func (s snapshotFS) PathJoin(elem ...string) string {
	if last := elem[len(elem)-1]; strings.HasPrefix(last, witnessFile) {
		return s.IFS.PathJoin(s.dir, last)
	}
	return s.IFS.PathJoin(elem...)
}

func (s snapshotFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := s.IFS.Open(name, opts...)
	if err == nil && strings.HasPrefix(filepath.Base(name), witnessFile) {
		return readOnce{f, func() { _ = s.Remove(name) }}, nil // if it can't be removed, a thousand bytes stay, which does no harm
	}
	return f, err
}

// readOnce is a file that is removed when it is closed.
type readOnce struct {
	vfs.File
	remove func()
}

func (f readOnce) Close() error {
	defer f.remove()
	return f.File.Close()
}

func (s snapshotFS) OpenForAppend(name string) (vfs.File, error) {
	f, err := s.IFS.OpenForAppend(name)
	if err != nil {
		return nil, err
	}
	return snapshotFile{f}, nil
}

type snapshotFile struct{ vfs.File }

func (f snapshotFile) Write(b []byte) (int, error) {
	if string(b) == abandonedEnd {
		return len(b), nil
	}
	n, err := f.File.Write(b)
	if err != nil {
		return n, err
	}
	return n, f.Sync()
}
