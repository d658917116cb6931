package store

import (
	"fmt"
	"io"
	"sync"

	"github.com/cockroachdb/pebble/v2"
)

// Get returns the value of key and whether it exists. The value is copied to dst if that
// is large enough, overwriting its contents. Get does not allocate if dst is large enough
// and the value is in memory or in the cache.
func (s *Store) Get(key, dst []byte) (val []byte, ok bool, err error) {
	c, err := s.enter()
	if err != nil {
		return dst[:0], false, err
	}
	defer c.leave()
	if err := c.fail.readable(); err != nil {
		return dst[:0], false, err
	}
	return get(c.db, key, dst)
}

// getter reads one key from a Pebble database or snapshot.
type getter interface {
	Get(key []byte) ([]byte, io.Closer, error)
}

func get(from getter, key, dst []byte) ([]byte, bool, error) {
	v, closer, err := from.Get(key)
	if err == pebble.ErrNotFound {
		return dst[:0], false, nil
	}
	if err != nil {
		return dst[:0], false, readError(err)
	}
	dst = append(dst[:0], v...)
	if err := closer.Close(); err != nil {
		return dst[:0], false, readError(err)
	}
	return dst, true, nil
}

func readError(err error) error {
	if pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: reading: %w", ErrCorrupt, err)
	}
	return diskError("read", ".", err)
}

// pebbleSnapshot is the common interface of Pebble's two kinds of snapshots.
type pebbleSnapshot interface {
	getter
	NewIter(*pebble.IterOptions) (*pebble.Iterator, error)
	Close() error
}

// Snapshot is the state of the store at one moment. It is safe for concurrent use, and
// must be closed. While it is open, overwritten data keeps its disk space.
type Snapshot struct {
	c      *contents
	stream bool         // it is a StreamSnapshot
	mu     sync.RWMutex // read lock for operations, write lock for Close
	snap   pebbleSnapshot
	err    error // why snap is nil
}

// Snapshot returns the present state. It is cheap, and intended for reads of up to some
// seconds. If the store is closed, every use of the snapshot fails with ErrClosed.
func (s *Store) Snapshot() *Snapshot {
	return s.snapshot(false, func(db *pebble.DB) pebbleSnapshot { return db.NewSnapshot() })
}

// StreamSnapshot returns a Snapshot for uses of minutes, as by SaveTo. Once its contents
// are flushed, it keeps old files, instead of making every compaction preserve
// overwritten values. Its Get is slower. A Rewrite waits longer for it.
func (s *Store) StreamSnapshot() *Snapshot {
	return s.snapshot(true, func(db *pebble.DB) pebbleSnapshot {
		end := make([]byte, MaxKeyBytes+1)
		for i := range end {
			end[i] = 0xff
		}
		return db.NewEventuallyFileOnlySnapshot([]pebble.KeyRange{{Start: []byte{}, End: end}})
	})
}

func (s *Store) snapshot(stream bool, open func(*pebble.DB) pebbleSnapshot) *Snapshot {
	c, err := s.enter()
	if err != nil {
		return &Snapshot{err: err}
	}
	defer c.leave()
	sn := &Snapshot{c: c, stream: stream, snap: open(c.db)}
	c.adopt(sn)
	return sn
}

// Get is Store.Get in the state of the snapshot.
func (sn *Snapshot) Get(key, dst []byte) (val []byte, ok bool, err error) {
	sn.mu.RLock()
	defer sn.mu.RUnlock()
	if sn.snap == nil {
		return dst[:0], false, sn.err
	}
	if err := sn.c.fail.readable(); err != nil {
		return dst[:0], false, err
	}
	return get(sn.snap, key, dst)
}

// NewIter returns an iterator over the keys in [lo, hi) in the state of the snapshot; nil
// means no limit. It remains usable after the snapshot is closed, and must be closed as
// well.
func (sn *Snapshot) NewIter(lo, hi []byte) *Iter {
	sn.mu.RLock()
	defer sn.mu.RUnlock()
	if sn.snap == nil {
		return &Iter{err: sn.err}
	}
	if !sn.c.enter() { // no children may be added after closing has begun
		return &Iter{err: sn.c.reason}
	}
	defer sn.c.leave()
	return newIter(sn.c, sn.snap, lo, hi)
}

// Close releases the snapshot. A second Close does nothing.
func (sn *Snapshot) Close() error {
	err := sn.free(ErrClosed)
	if sn.c != nil {
		sn.c.disown(sn) // last, because the store's Close waits for it until then
	}
	return err
}

func (sn *Snapshot) release(reason error) { _ = sn.free(reason) }

func (sn *Snapshot) free(reason error) error {
	sn.mu.Lock()
	defer sn.mu.Unlock()
	if sn.snap == nil {
		return nil
	}
	err := sn.snap.Close()
	sn.snap, sn.err = nil, reason
	return err
}
