package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// pieceBytes is the size at which the backlog moves from memory to a file. The commit that writes the
// file takes about a millisecond longer.
const pieceBytes = 1 << 20

// backlog is the queue of the commits that rewritten contents still lack. It joins them into pieces, each
// of which is one batch. Full pieces are files. They needn't be durable, because a crash ends the rewrite.
type backlog struct {
	fs  vfs.FS
	dir string

	mu      sync.Mutex
	files   []pieceFile   // oldest first
	newest  *pebble.Batch // follows the files; nil if it would be empty
	unsent  int           // number of the last files, which sendToDisk hasn't seen
	written int           // number of files so far
	added   int64         // bytes of all commits so far
	waiting int64         // bytes that were not taken yet
	err     error         // why commits are missing
}

type pieceFile struct {
	path  string
	bytes int
	sum   uint32
}

// add appends a commit. A failure is kept for the rewrite, because the commit must not suffer from it.
func (q *backlog) add(b *pebble.Batch) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.err != nil {
		return
	}
	before := 0
	if q.newest == nil {
		q.newest = new(pebble.Batch)
	} else {
		before = q.newest.Len()
	}
	q.err = q.newest.Apply(b, nil)
	grown := int64(q.newest.Len() - before)
	q.added += grown
	q.waiting += grown
	if q.err == nil && q.newest.Len() >= pieceBytes {
		q.err = q.spill()
	}
}

// spill moves the newest piece to a file. q.mu is held.
func (q *backlog) spill() error {
	piece := q.newest.Repr()
	q.newest = nil
	q.written++
	file := pieceFile{
		path:  q.fs.PathJoin(q.dir, fmt.Sprintf("%06d.commits", q.written)),
		bytes: len(piece),
		sum:   crc32.Checksum(piece, castagnoli()),
	}
	f, err := q.fs.Create(file.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return diskError("create", file.path, err)
	}
	_, err = f.Write(piece)
	if err := errors.Join(err, f.Close()); err != nil {
		return diskError("write", file.path, err)
	}
	q.files = append(q.files, file)
	q.unsent++
	return nil
}

// sendToDisk has the operating system write the oldest unsent file now, and reports whether there was one.
// Otherwise the system writes many at once, which stalls the logs of all groups on this disk. Commits don't
// call it, because most file systems make it wait for a sync. It must not run beside take.
func (q *backlog) sendToDisk() (sent bool, err error) {
	file, ok := q.popUnsent()
	if !ok {
		return false, nil
	}
	f, err := q.fs.OpenReadWrite(file.path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return false, diskError("open", file.path, err)
	}
	_, err = f.SyncTo(int64(file.bytes))
	if err := errors.Join(err, f.Close()); err != nil {
		return false, diskError("sync", file.path, err)
	}
	return true, nil
}

func (q *backlog) popUnsent() (file pieceFile, ok bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.unsent == 0 {
		return pieceFile{}, false
	}
	file = q.files[len(q.files)-q.unsent]
	q.unsent--
	return file, true
}

// size returns the bytes that were ever added, and those that were not taken yet.
func (q *backlog) size() (added, waiting int64, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.added, q.waiting, q.err
}

// take removes the oldest piece and returns it. The backlog must not be empty.
func (q *backlog) take() ([]byte, error) {
	file, piece, err := q.pop()
	if err != nil || piece != nil {
		return piece, err
	}
	f, err := q.fs.Open(file.path)
	if err != nil {
		return nil, diskError("open", file.path, err)
	}
	piece = make([]byte, file.bytes)
	_, err = io.ReadFull(f, piece)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, diskError("read", file.path, err)
	}
	if crc32.Checksum(piece, castagnoli()) != file.sum {
		return nil, fmt.Errorf("%w: %s has changed since it was written: check the disk", ErrIO, file.path)
	}
	if err := q.fs.Remove(file.path); err != nil {
		return nil, diskError("remove", file.path, err)
	}
	return piece, nil
}

// pop returns the oldest file, or else the piece in memory.
func (q *backlog) pop() (file pieceFile, piece []byte, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.err != nil:
	case len(q.files) > 0:
		file, q.files = q.files[0], q.files[1:]
		q.waiting -= int64(file.bytes)
		q.unsent = min(q.unsent, len(q.files))
	default:
		piece, q.newest = q.newest.Repr(), nil
		q.waiting -= int64(len(piece))
	}
	return file, piece, q.err
}
