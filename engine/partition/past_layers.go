package partition

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/store"
)

// Limits of a replica's layers. A single layer may exceed maxLayerBytes, because the size of
// the feed limits it.
const (
	maxLayers     = 256
	maxLayerBytes = 4 << 30
	layersIdle    = time.Minute
)

// ErrPastBusy reports that running reads use all the room for earlier revisions.
var ErrPastBusy = errors.New("too many different earlier revisions are being read")

// layer has the rows of one revision that were replaced since (engine.Past).
type layer struct {
	revision uint64
	prefix   []byte // of its keys in the temporary store
	compiled *program.Compiled

	users int   // guarded by layers.mu
	bytes int64 // guarded by layers.mu

	collecting sync.Mutex
	tables     map[uint32]layerTable
}

type layerTable struct {
	reached uint64          // the feed was read up to this revision
	reader  keyspace.Reader // nil: no row was replaced
}

// layers keeps the layers of recently read revisions in one temporary store, so that the next
// page does not read the feed again. It holds no snapshot.
//
// A Rewrite begins new layers. Each snapshot keeps to those of its time, so that it can't carry
// deleted rows into the new ones.
type layers struct {
	snapshots atomic.Int64 // open ones that use these layers
	pinned    atomic.Int64 // those of them that serve exports
	rewritten atomic.Bool  // a Rewrite no longer waits for them

	mu     sync.Mutex
	list   []*layer // the least recently used one first
	users  int
	bytes  int64
	temp   *store.Temporary // nil until a layer has a row
	idle   *time.Timer
	closed bool
}

// readers tells a Rewrite how long to wait before it closes the layers.
func (ls *layers) readers() store.Readers {
	switch {
	case ls.pinned.Load() > 0:
		return store.LongReaders
	case ls.snapshots.Load() > 0:
		return store.ShortReaders
	}
	return store.NoReaders
}

// explain gives the true reason if a read has failed because a Rewrite has closed the layers.
func (ls *layers) explain(err error) error {
	if err == nil || !ls.rewritten.Load() {
		return err
	}
	if errors.Is(err, ErrClosed) || errors.Is(err, store.ErrClosed) {
		return store.ErrRewritten
	}
	return err
}

// acquire returns the layer of a revision, which must be released.
func (ls *layers) acquire(revision uint64, compiled *program.Compiled) (*layer, error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	var l *layer
	if i := slices.IndexFunc(ls.list, func(l *layer) bool { return l.revision == revision }); i >= 0 {
		l = ls.list[i]
		ls.list = slices.Delete(ls.list, i, i+1)
	} else {
		l = &layer{revision: revision, prefix: binary.BigEndian.AppendUint64(nil, revision), compiled: compiled, tables: map[uint32]layerTable{}}
	}
	if len(ls.list) == maxLayers {
		if err := ls.evict(); err != nil {
			return nil, err
		}
	}
	ls.list = append(ls.list, l)
	l.users++
	ls.users++
	return l, nil
}

func (ls *layers) release(l *layer) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	l.users--
	switch ls.users--; {
	case ls.users > 0 || ls.closed:
	case ls.temp != nil && ls.temp.Err() != nil:
		ls.clear()
	case ls.idle == nil:
		ls.idle = time.AfterFunc(layersIdle, ls.expire)
	default:
		ls.idle.Reset(layersIdle)
	}
}

// schema returns a version of the schema if a layer has it.
func (ls *layers) schema(version uint64) *program.Compiled {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, l := range ls.list {
		if l.compiled != nil && l.compiled.Version == version {
			return l.compiled
		}
	}
	return nil
}

// reserve makes room for more bytes in a layer, and returns the store for them.
func (ls *layers) reserve(l *layer, bytes int64, parent *store.Store) (_ *store.Temporary, err error) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.closed {
		return nil, ErrClosed
	}
	if ls.temp == nil {
		ls.temp, err = parent.OpenTemporary()
	}
	for err == nil && ls.bytes+bytes > maxLayerBytes && ls.bytes > l.bytes {
		err = ls.evict()
	}
	if err != nil {
		return nil, err
	}
	l.bytes += bytes
	ls.bytes += bytes
	return ls.temp, nil
}

// evict removes the oldest layer without users.
func (ls *layers) evict() error {
	i := slices.IndexFunc(ls.list, func(l *layer) bool { return l.users == 0 })
	if i < 0 {
		return ErrPastBusy
	}
	l := ls.list[i]
	ls.list, ls.bytes = slices.Delete(ls.list, i, i+1), ls.bytes-l.bytes
	if l.bytes == 0 {
		return nil
	}
	b := ls.temp.NewBatch()
	defer b.Close()
	b.DeleteRange(l.prefix, binary.BigEndian.AppendUint64(nil, l.revision+1))
	return b.Commit()
}

func (ls *layers) expire() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.users == 0 {
		ls.clear()
	}
}

func (ls *layers) clear() {
	if ls.temp != nil {
		_ = ls.temp.Close() // the next one removes what is left, or reports why it can't
	}
	ls.list, ls.bytes, ls.temp = nil, 0, nil
}

func (ls *layers) close() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.closed = true; ls.idle != nil {
		ls.idle.Stop()
	}
	ls.clear()
}
