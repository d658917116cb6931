package store

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"
)

// Options configures a store.
type Options struct {
	// Dir is the store's own directory. It is created if necessary.
	Dir string

	// FS is the file system; nil means the operating system's. Tests simulate crashes
	// with it.
	FS vfs.FS

	// InMemory keeps the store in memory until it is closed, for trials. It can't be
	// combined with FS.
	InMemory bool

	// MemTableBytes is the size of the write buffer; 0 means DefaultMemTableBytes. Up to
	// three buffers of that size are in memory. They count towards Cache.
	MemTableBytes int

	// TableEnd, if not nil, returns the key at which a new table that starts with first
	// must end; nil: no limit. A compaction rewrites all overlapping tables. So
	// append-only data, like a log, should not be in the same tables as data that changes
	// everywhere, or it would be rewritten each time.
	TableEnd func(first []byte) (end []byte)

	// AppendOnly has the prefixes under which each new key is higher than all others.
	// TableEnd must give them tables of their own. These are moved to lower levels without
	// being rewritten.
	AppendOnly [][]byte

	// Cache is a block cache that the stores of a node share; nil means a small one of
	// its own.
	Cache *Cache

	// Log receives Pebble's messages; nil means none.
	Log *slog.Logger

	// Disk, if not nil, helps the store over a full disk.
	Disk Disk

	// OnFatal is called once, on its own goroutine, after a permanent failure. The caller
	// should stop accepting requests and close the store. OnFatal may call Close.
	OnFatal func(error)
}

// Disk is the guard of the disk that a store is on.
type Disk interface {
	// Full reports whether the rest of the disk is needed for flushes. Compactions wait meanwhile.
	Full() bool
	// AwaitRoom is called after a write has found no space. It reports whether to try that again.
	AwaitRoom() bool
}

func (o *Options) validate() error {
	if o.Dir == "" {
		return errors.New("the option Dir is empty: name the store's directory")
	}
	if o.MemTableBytes == 0 {
		o.MemTableBytes = DefaultMemTableBytes
	}
	if o.MemTableBytes < MinMemTableBytes || o.MemTableBytes > MaxMemTableBytes {
		return fmt.Errorf("MemTableBytes is %d: choose from %d to %d", o.MemTableBytes, MinMemTableBytes, MaxMemTableBytes)
	}
	switch {
	case o.InMemory && o.FS != nil:
		return errors.New("the options InMemory and FS are both given: choose one")
	case o.InMemory:
		o.FS = vfs.NewMem()
	case o.FS == nil:
		o.FS = diskFS()
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	return nil
}

// Cache is a cache of table blocks for any number of stores.
type Cache struct{ cache *pebble.Cache }

// NewCache returns a cache of the given size. The memtables of its stores count towards
// that size. So it must be larger than three times the sum of their MemTableBytes, or no
// block will be cached, and reads will be twenty times slower.
func NewCache(bytes int64) *Cache { return &Cache{cache: pebble.NewCache(bytes)} }

// Close releases the cache. Its memory is freed when the last store that uses it is
// closed.
func (c *Cache) Close() { c.cache.Unref() }

// Store is an ordered map on disk. It is safe for concurrent use.
type Store struct {
	opt    Options
	cur    atomic.Pointer[contents]
	lock   io.Closer
	fatal  sync.Once
	closer sync.Once

	closing chan struct{} // closed when Close begins, to stop a recovery or a rewrite

	admin  sync.Mutex // held by Close, RecoverFrom and Rewrite
	marker *atomicfs.Marker
	number uint64 // of the current contents directory
	closed bool

	precedence  precedence
	temporaries temporaries
}

// Open opens the store in opt.Dir. It creates a new one if necessary, and removes the
// files of an interrupted recovery. Errors are ErrLocked, ErrFormat, ErrCorrupt,
// ErrDiskFull and ErrIO.
func Open(opt Options) (*Store, error) {
	if err := opt.validate(); err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	s := &Store{opt: opt, closing: make(chan struct{})}
	if err := s.open(); err != nil {
		s.unlock()
		return nil, fmt.Errorf("store %s: %w", opt.Dir, err)
	}
	return s, nil
}

// enter begins an operation on the current contents. The caller must call leave on them.
func (s *Store) enter() (*contents, error) {
	for {
		c := s.cur.Load()
		entered := c.enter()
		current := c == s.cur.Load() // so replaced contents get no users that a rewrite doesn't wait for
		switch {
		case entered && current:
			return c, nil
		case current:
			return nil, c.reason
		case entered:
			c.leave()
		}
	}
}

// Err returns the reason why the store can't be written any more, or nil.
func (s *Store) Err() error {
	return s.cur.Load().fail.err()
}

func (s *Store) onFailure(err error) {
	s.fatal.Do(func() {
		s.opt.Log.Error("store failed", "dir", s.opt.Dir, "error", err.Error())
		if s.opt.OnFatal != nil {
			s.opt.OnFatal(err)
		}
	})
}

// Close closes the store after running operations have ended. It does not flush: commits
// since the last Flush are lost and must be executed again. A second Close does nothing.
func (s *Store) Close() error {
	s.closer.Do(func() { close(s.closing) })
	s.admin.Lock()
	defer s.admin.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	err := s.cur.Load().close(ErrClosed)
	s.unlock()
	if err != nil {
		return fmt.Errorf("store %s: close: %w", s.opt.Dir, err)
	}
	return nil
}

func (s *Store) unlock() {
	if s.marker != nil {
		_ = s.marker.Close()
		s.marker = nil
	}
	if s.lock != nil {
		_ = s.lock.Close()
		s.lock = nil
	}
}
