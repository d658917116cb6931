package partition

import (
	"sync/atomic"

	"lockstep/engine"
	"lockstep/engine/keyspace"
)

// viewReader is the snapshot of a view. Only rows by key use the cache, because scans would fill it.
type viewReader struct {
	snapshotReader
	rows *cachedRows
}

func (r viewReader) ForRows() keyspace.Reader { return r.rows }

// cachedRows reads a snapshot's rows from the machine's cache while both have the same state. That is
// several times faster than the store. It never waits for the machine.
type cachedRows struct {
	snapshotReader
	of       *Partition
	revision uint64
	current  atomic.Bool // the store has had no commit and no new contents since
}

func (c *cachedRows) Get(key, dst []byte) (row []byte, ok bool, err error) {
	c.withCache(func(cache engine.RowCache) {
		row, ok = cache.Peek(key)
		row = append(dst[:0], row...)
	})
	if ok {
		return row, len(row) > 0, nil
	}
	if row, ok, err = c.Snapshot.Get(key, dst); ok {
		c.withCache(func(cache engine.RowCache) {
			cache.Offer(key, row)
			c.of.cached.Store(int64(c.of.machine.CachedBytes()))
		})
	}
	return row, ok, err
}

// withCache calls use if the machine is idle and has the snapshot's state.
func (c *cachedRows) withCache(use func(engine.RowCache)) {
	p := c.of
	if !p.working.TryLock() {
		return
	}
	defer p.working.Unlock()
	if c.current.Load() && p.open.Load() && !p.uncommitted.Load() {
		if cache := p.machine.RowsAt(c.revision); cache != nil {
			use(cache)
		}
	}
}
