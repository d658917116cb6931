package engine

import (
	"bytes"
	"slices"
	"sync"

	"lockstep/engine/entry"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
)

// sortedReader is a Store that reads many ascending keys faster than one by one.
type sortedReader interface {
	GetSorted(keys [][]byte, visit func(value []byte, ok bool) bool) error
}

// Limits of prefetching for one entry. They affect no result.
const (
	prefetchFrom    = 16      // rows; fewer are read in their turn
	prefetchReaders = 2       // goroutines
	prefetchRows    = 4096    // because items may be deferred or abort early
	prefetchBytes   = 1 << 20 // of all keys, and of the rows of each goroutine
	touchItems      = 4       // fewer have too few rows to wait for at once
	touchFrom       = 8 << 20 // bytes of cached rows; with less, finding the keys costs what it saves
)

// prefetch caches the rows that the entry's procedures name in their params, if the
// previous entry missed the cache often. It reads them in key order, which is faster. A
// commit in the background doesn't matter, because all of its rows are cached. If the rows are
// in a large cache already, it loads them into that of the processor.
func (m *Machine) prefetch(b *entry.Batch) {
	missed := m.rows.TakeMisses()
	if b.SchemaVersion != m.schema || m.compiled == nil {
		return
	}
	if missed < max(prefetchFrom, len(m.items)/8) {
		if len(m.items) >= touchItems && m.rows.CachedBytes() >= touchFrom {
			m.knownKeys(func(key []byte) bool { m.rows.Expect(key); return true })
			m.rows.Touch()
		}
		return
	}
	store, ok := m.store.Store.(sortedReader)
	if !ok {
		return
	}
	wanted := m.uncachedKeys()
	if len(wanted) < prefetchFrom {
		return
	}
	parts := slices.Collect(slices.Chunk(wanted, max(prefetchFrom, len(wanted)/prefetchReaders+1)))
	found := make([][][]byte, len(parts))
	var others sync.WaitGroup
	for i := 1; i < len(parts); i++ {
		others.Go(func() { found[i] = readSorted(store, parts[i]) })
	}
	found[0] = readSorted(store, parts[0])
	others.Wait()
	stored := wanted[:0] // the keys of new rows are no reason to read others
	for i, rows := range found {
		for j, row := range rows {
			if m.rows.Preload(parts[i][j], row); len(row) > 0 {
				stored = append(stored, parts[i][j])
			}
		}
	}
	if len(stored) > 0 {
		m.rows.Fill(stored[m.index%uint64(len(stored))], len(stored)) // tables take turns by their misses
	}
}

// uncachedKeys returns the keys of the entry's known reads that are not cached, ascending.
func (m *Machine) uncachedKeys() (wanted [][]byte) {
	m.knownKeys(func(key []byte) bool {
		if m.rows.Cached(key) {
			return false
		}
		wanted = append(wanted, bytes.Clone(key))
		return true
	})
	slices.SortFunc(wanted, bytes.Compare)
	return slices.CompactFunc(wanted, bytes.Equal)
}

// knownKeys offers the keys of the entry's known reads, until those that were taken reach a limit.
func (m *Machine) knownKeys(take func(key []byte) bool) {
	defer func() { _ = recover() }() // an item panics again in its turn, where Apply can name it
	taken, size := 0, 0
	for i := 0; i < len(m.items) && taken < prefetchRows && size < prefetchBytes; i++ {
		it := &m.items[i]
		if it.Proc < 0 && !program.IsDirect(it.Source) || len(it.Params) > keys.MaxKey {
			continue // binding it twice would cost more than a read
		}
		prog, params, ok := m.bind(m.compiled, it)
		if !ok {
			continue
		}
		for _, read := range prog.KnownReads {
			m.probe = keyspace.AppendPrefix(m.probe[:0], keyspace.Rows, read.Table.ID)
			for _, param := range read.Params {
				m.probe = keys.Append(m.probe, params.Field(param))
			}
			if len(m.probe) <= keyspace.MaxRowKey && take(m.probe) {
				taken++
				size += len(m.probe)
			}
		}
	}
}

// readSorted returns the rows of the first keys, with empty ones for keys that have none.
// It stops at any failure, which recurs and is reported when an item needs the row.
func readSorted(store sortedReader, wanted [][]byte) [][]byte {
	defer func() { _ = recover() }()
	rows, size := make([][]byte, 0, len(wanted)), 0
	_ = store.GetSorted(wanted, func(row []byte, ok bool) bool {
		if ok && len(row) == 0 {
			return false // damaged
		}
		rows = append(rows, bytes.Clone(row))
		size += len(row)
		return size < prefetchBytes
	})
	return rows
}
