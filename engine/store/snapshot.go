package store

import (
	"context"
	"fmt"
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// SaveTo writes the snapshot to w as a stream (for its format, see stream.go). Equal
// contents have equal streams. Errors of w are returned unwrapped, because Raft libraries
// compare them. If stop is closed, SaveTo returns ErrStopped.
func (s *Store) SaveTo(snap *Snapshot, w io.Writer, stop <-chan struct{}) error {
	if err := s.Flush(); err != nil { // so that the iterator refers to files instead of memtables
		return fmt.Errorf("save snapshot: %w", err)
	}
	it := snap.NewIter(nil, nil)
	defer it.Close()
	e, err := newEncoder(w)
	if err != nil {
		return err
	}
	for ok := it.First(); ok; ok = it.Next() {
		full, err := e.add(it.Key(), it.Value())
		if err != nil {
			return err
		}
		if full && isClosed(stop) {
			return fmt.Errorf("save snapshot: %w", ErrStopped)
		}
	}
	if err := it.Err(); err != nil {
		return fmt.Errorf("save snapshot: %w", err)
	}
	if isClosed(stop) {
		return fmt.Errorf("save snapshot: %w", ErrStopped)
	}
	return e.finish()
}

func isClosed(stop <-chan struct{}) bool {
	select {
	case <-stop: // a nil channel is never ready
		return true
	default:
		return false
	}
}

// RecoverFrom replaces the store's contents by those of a stream, which may be older or
// newer. They are durable when it returns. Until then the old contents can be read. After
// a crash at any moment, either the old or the new contents are complete. After an error
// the old contents are still usable, unless moving the pointer has failed. Snapshots,
// iterators and batches of the old contents then fail with ErrReplaced. Errors are
// ErrBadStream, ErrStopped, ErrClosed, ErrDiskFull and ErrIO; errors of r are returned
// unwrapped.
//
// The disk needs space for both contents. A running Rewrite is cancelled.
func (s *Store) RecoverFrom(r io.Reader, stop <-chan struct{}) error {
	s.precedence.beginRecovery()
	defer s.precedence.endRecovery()
	s.admin.Lock()
	defer s.admin.Unlock()
	if s.closed || isClosed(s.closing) {
		return fmt.Errorf("recover from snapshot: %w", ErrClosed)
	}
	old := s.cur.Load()
	if err := old.fail.err(); err != nil {
		return fmt.Errorf("recover from snapshot: %w", err)
	}
	number := s.number + 1
	rec := &recovery{
		s: s, name: contentsName(number), stop: stop,
		fail: newFailure(nil), // until the new contents are in use, a failure only concerns this call
	}
	c, err := rec.build(r)
	if err != nil {
		rec.discard(c)
		return err
	}
	c.recoveries = old.recoveries + 1
	if err := s.swap(c, rec); err != nil {
		return fmt.Errorf("recover from snapshot: %w", err)
	}
	s.number = number
	if err := old.close(ErrReplaced); err != nil {
		s.opt.Log.Warn("closing replaced contents", "dir", old.dir, "error", err.Error())
	}
	if err := s.opt.FS.RemoveAll(old.dir); err != nil {
		s.opt.Log.Warn("removing replaced contents", "dir", old.dir, "error", err.Error())
	}
	return nil
}

// swap makes c the current contents. If moving the pointer fails, it is unknown where it
// points, so both contents become unusable.
func (s *Store) swap(c *contents, rec *recovery) error {
	marker, _, err := atomicfs.LocateMarker(&guardFS{FS: s.opt.FS, fail: rec.fail, disk: s.opt.Disk}, s.opt.Dir, markerName)
	if err != nil {
		rec.discard(c)
		return diskError("locate the pointer in", s.opt.Dir, err)
	}
	_ = s.marker.Close()
	s.marker = marker
	if err := s.point(rec.name, rec.fail); err != nil {
		_ = c.close(ErrClosed)
		return s.cur.Load().fail.set(err)
	}
	rec.fail.watch(s.onFailure)
	s.cur.Store(c)
	return nil
}

// recovery builds contents from sorted keys, in their own directory.
type recovery struct {
	s    *Store
	name string
	stop <-chan struct{}
	fail *failure

	opts   *pebble.Options
	db     *pebble.DB
	tables []string
	w      *sstable.Writer
	size   int64 // of the current table
	total  int64 // of all tables
}

func (r *recovery) incoming() string { return r.s.path(r.name + incomingSuffix) }

// discard removes the files of a failed recovery. Open will remove what remains.
func (r *recovery) discard(c *contents) {
	if c != nil {
		_ = c.close(ErrClosed)
	}
	_ = r.s.opt.FS.RemoveAll(r.s.path(r.name))
	_ = r.s.opt.FS.RemoveAll(r.incoming())
}

// build returns the new contents, which are durable except for the pointer. After an
// error it may return contents that must be discarded.
func (r *recovery) build(from io.Reader) (*contents, error) {
	r.discard(nil)
	fs := &guardFS{FS: r.s.opt.FS, fail: r.fail, disk: r.s.opt.Disk}
	c, err := r.begin(fs)
	if err != nil {
		return c, fmt.Errorf("recover from snapshot: %w", err)
	}
	if err := r.readTables(fs, from); err != nil {
		r.abandonTable()
		return c, err
	}
	if err := r.ingest(); err != nil {
		return c, fmt.Errorf("recover from snapshot: %w", err)
	}
	if err := fs.RemoveAll(r.incoming()); err != nil {
		return c, fmt.Errorf("recover from snapshot: %w", diskError("remove", r.incoming(), err))
	}
	if err := r.fail.err(); err != nil {
		return c, fmt.Errorf("recover from snapshot: %w", err)
	}
	return c, nil
}

// begin creates empty contents, and the directory for their tables. After an error it may return
// contents that must be discarded.
func (r *recovery) begin(fs vfs.FS) (*contents, error) {
	c, err := r.s.openContents(r.name, r.fail, false)
	if err != nil {
		return nil, err
	}
	r.db, r.opts = c.db, r.s.pebbleOptions(fs, r.fail)
	return c, fs.MkdirAll(r.incoming(), 0o755)
}

// ingest moves the finished tables into the new contents.
func (r *recovery) ingest() error {
	if len(r.tables) == 0 {
		return nil
	}
	if err := r.db.Ingest(context.Background(), r.tables); err != nil {
		return diskError("ingest tables into", r.name, err)
	}
	return nil
}

// readTables converts the stream to tables.
func (r *recovery) readTables(fs vfs.FS, from io.Reader) error {
	d, err := newDecoder(from)
	if err != nil {
		return err
	}
	for {
		if isClosed(r.stop) {
			return fmt.Errorf("recover from snapshot: %w", ErrStopped)
		}
		if isClosed(r.s.closing) {
			return fmt.Errorf("recover from snapshot: %w", ErrClosed)
		}
		more, err := d.nextBlock()
		if err != nil {
			return err
		}
		if !more {
			return r.endTable()
		}
		if err := r.readBlock(fs, d); err != nil {
			return err
		}
	}
}

func (r *recovery) readBlock(fs vfs.FS, d *decoder) error {
	for {
		key, val, ok, err := d.next()
		if err != nil || !ok {
			return err
		}
		if err := r.put(fs, key, val); err != nil {
			return fmt.Errorf("recover from snapshot: %w", diskError("write table in", r.name, err))
		}
	}
}

func (r *recovery) put(fs vfs.FS, key, val []byte) error {
	tableBytes := min(max(r.total/tableShare, l0FileBytes), maxTableBytes)
	if r.w != nil && r.size >= tableBytes {
		if err := r.endTable(); err != nil {
			return err
		}
	}
	if r.w == nil {
		path := fs.PathJoin(r.incoming(), fmt.Sprintf("%06d.sst", len(r.tables)))
		f, err := fs.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		// One sync of the whole table would stall the logs of all groups on this disk.
		f = vfs.NewSyncingFile(f, vfs.SyncingFileOptions{BytesPerSync: r.opts.BytesPerSync})
		lowest := len(r.opts.Levels) - 1 // the level of tables in an empty database
		r.w = sstable.NewWriter(objstorageprovider.NewFileWritable(f), r.opts.MakeWriterOptions(lowest, r.db.TableFormat()))
		r.tables = append(r.tables, path)
		r.size = 0
	}
	size := int64(len(key) + len(val))
	r.size += size
	r.total += size
	return r.w.Set(key, val)
}

// endTable finishes and syncs the current table.
func (r *recovery) endTable() error {
	if r.w == nil {
		return nil
	}
	w := r.w
	r.w = nil
	if err := w.Close(); err != nil {
		return diskError("write table in", r.name, err)
	}
	return nil
}

func (r *recovery) abandonTable() {
	if r.w != nil {
		_ = r.w.Close() // its file is removed with the directory
		r.w = nil
	}
}
