package txlog

import (
	"errors"
	"strings"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/vfs"
)

// logFS is the file system of the log store. It makes syncs of the store's write-ahead log faster.
//
// If a file has grown, a sync must write its size and its new blocks as well as the data. The store
// avoids that by reusing files, but it has files of full size only about 50 MB after each start. On
// a quiet node that takes days. So the files grow in large steps here, with zeros that later writes
// replace. The store takes zeros for the end of its log.
type logFS struct{ vfs.FS }

// newLogFS returns a logFS in the only wrapper that the library's store accepts.
func newLogFS(fs config.IFS) config.IFS { return vfs.Wrap(logFS{fs}, noFaults{}) }

// noFaults makes that wrapper pass everything on.
type noFaults struct{}

func (noFaults) MaybeError(vfs.Op) error { return nil }

func (l logFS) Create(name string) (vfs.File, error) {
	f, err := l.FS.Create(name)
	if err != nil || !strings.HasSuffix(name, ".log") {
		return f, err
	}
	return &paddedFile{File: f}, nil
}

func (l logFS) ReuseForWrite(from, to string) (vfs.File, error) {
	f, err := l.FS.ReuseForWrite(from, to)
	if err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &paddedFile{File: f, size: info.Size()}, nil
}

// paddedFile is a file that one goroutine at a time writes from its start.
type paddedFile struct {
	vfs.File
	written int64 // position of the next write
	synced  int64 // that position at the last sync
	size    int64 // size of the file at the last sync
}

func (f *paddedFile) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	f.written += int64(n)
	return n, err
}

func (f *paddedFile) Sync() error {
	if f.written > f.size {
		f.size = f.written
		if f.written-f.synced <= paddedWriteBytes {
			f.pad()
		}
	}
	f.synced = f.written
	return syncData(f.File)
}

// pad appends zeros, one page at a time. After a larger write Linux would cache the file in larger
// pieces, and each sync would have to go through a whole piece.
func (f *paddedFile) pad() {
	page := make([]byte, 4<<10)
	for f.size < f.written+paddingBytes {
		n, err := f.WriteAt(page[f.size%int64(len(page)):], f.size)
		f.size += int64(n)
		if err != nil {
			return // the zeros aren't necessary; if the disk is full, the write that needs the room fails
		}
	}
}
