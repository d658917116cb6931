package sql

import (
	"io"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/vfs"
)

// spillFS is the only file system of a connection. It keeps SQLite's temporary files in memory
// and charges them to the running statement.
type spillFS struct{ conn *conn }

func (s spillFS) Open(name string, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	if name != "" { // temporary files have no name
		return nil, flags, sqlite3.CANTOPEN
	}
	return &spillFile{run: s.conn.run}, flags | vfs.OPEN_MEMORY, nil
}

func (spillFS) Delete(string, bool) error                   { return sqlite3.IOERR_DELETE }
func (spillFS) Access(string, vfs.AccessFlag) (bool, error) { return false, nil }
func (spillFS) FullPathname(name string) (string, error)    { return name, nil }

const blockBytes = 64 << 10

// spillFile grows in blocks, so that it never needs its memory twice.
type spillFile struct {
	run    *run
	blocks []*[blockBytes]byte
	size   int64
}

func (f *spillFile) ReadAt(b []byte, offset int64) (int, error) {
	// SQLite doesn't call its progress handler while it merges a sort.
	if f.run.charge(seekCost) != nil {
		return 0, sqlite3.INTERRUPT
	}
	n := int(max(0, min(int64(len(b)), f.size-offset)))
	for done := 0; done < n; {
		done += copy(b[done:n], f.from(offset+int64(done)))
	}
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

func (f *spillFile) WriteAt(b []byte, offset int64) (int, error) {
	end := offset + int64(len(b))
	if err := f.Truncate(max(f.size, end)); err != nil {
		return 0, err
	}
	for done := 0; done < len(b); {
		done += copy(f.from(offset+int64(done)), b[done:])
	}
	return len(b), nil
}

// from returns the rest of the block at an offset.
func (f *spillFile) from(offset int64) []byte { return f.blocks[offset/blockBytes][offset%blockBytes:] }

func (f *spillFile) Truncate(size int64) error {
	for int64(len(f.blocks))*blockBytes < size {
		if f.run.reserve(blockBytes) != nil {
			return sqlite3.FULL
		}
		f.blocks = append(f.blocks, new([blockBytes]byte))
	}
	f.size = size
	return nil
}

func (f *spillFile) Close() error {
	f.run.memory -= len(f.blocks) * blockBytes
	f.blocks, f.size = nil, 0
	return nil
}

func (f *spillFile) Size() (int64, error)                          { return f.size, nil }
func (*spillFile) Sync(vfs.SyncFlag) error                         { return nil }
func (*spillFile) Lock(vfs.LockLevel) error                        { return nil }
func (*spillFile) Unlock(vfs.LockLevel) error                      { return nil }
func (*spillFile) CheckReservedLock() (bool, error)                { return false, nil }
func (*spillFile) SectorSize() int                                 { return 0 }
func (*spillFile) DeviceCharacteristics() vfs.DeviceCharacteristic { return 0 }
