package sql

import (
	"bytes"
	"hash/maphash"
	"math/bits"
	"slices"

	"lockstep/engine"
	"lockstep/engine/keys"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// hashBytes is for rows that a join keeps in memory. Beyond it, they are read from the store.
const hashBytes = 32 << 20

// A join looks up rows of its inner table once for each outer row. Two kinds of plans answer from
// a hash table in memory instead:
//
//   - SQLite builds a temporary index for a join on columns without one, but not for virtual
//     tables. It would scan the inner table each time. So we build that index at the second lookup,
//     or at the first if more are likely.
//   - A lookup in the store costs as much as scanning several rows. Once a plan's lookups have cost
//     as much as scanning its table, or clearly will, we do that. So a wrong guess costs only a small
//     factor. Until then, we keep the rows of a lookup that is repeated at once, as in a correlated subquery.

// joins is what one execution of a statement keeps for its joins.
type joins struct {
	inspected *statement
	joinWord  bool // is in its text

	samples    *sampleCache // of the Pool
	statistics map[*schema.Table]*statistics
	lookups    map[*plan]*lookups
	driver     *cursor // the outermost read that probably finds several rows; nil before the first
	hashBytes  int
	shared     engine.SharedRows
}

// lookups is what one execution of a statement knows about a plan with only equalities.
type lookups struct {
	spent  float64 // in the planner's costs
	hashed *hashTable
	tried  bool

	// These describe the last lookup in the store.
	key   []byte
	found int        // rows, or -1 until it has ended
	kept  *hashTable // its rows, once it was repeated
}

// hashTable has the used columns of the rows that pass a plan's checks. Rows are numbered from 1.
type hashTable struct {
	columns []int
	data    []byte
	entries []hashEntry // by row; the first one is empty
	buckets []uint32    // the first row of each
	bytes   int

	keys map[uint32][]byte // by hash; replaces all of the above if the rows are too many
}

type hashEntry struct {
	hash uint32
	end  uint32 // in data
	next uint32 // the next row of its bucket
}

const (
	hashEntryBytes = 20 // for a row besides its columns
	keyListBytes   = 80 // for a list besides its keys
	usualRowBytes  = 100
	keptRows       = 1000
)

var hashSeed = maphash.MakeSeed()

// hashOf may be equal for different values, because SQLite checks each row again.
func (c *cursor) hashOf(values []value.Value) uint32 {
	c.key = keys.AppendTuple(c.key[:0], values)
	return uint32(maphash.Bytes(hashSeed, c.key))
}

// find returns the first row with a hash from a row of its bucket on, or 0.
func (h *hashTable) find(row, hash uint32) uint32 {
	for row != 0 && h.entries[row].hash != hash {
		row = h.entries[row].next
	}
	return row
}

func (h *hashTable) first(hash uint32) uint32 {
	return h.find(h.buckets[int(hash)&(len(h.buckets)-1)], hash)
}

func (h *hashTable) next(row uint32) uint32 { return h.find(h.entries[row].next, h.entries[row].hash) }

// split sets a row's columns in values, which has a place for each column of the table.
func (h *hashTable) split(row uint32, values [][]byte) error {
	data := h.data[h.entries[row-1].end:h.entries[row].end]
	for _, column := range h.columns {
		length, err := value.Length(data)
		if err != nil {
			return err
		}
		values[column], data = data[:length], data[length:]
	}
	return nil
}

// grow makes room for a multiple of the present rows. A list that grows by itself is copied five times.
func (h *hashTable) grow(times float64) {
	const most = 8 // the estimate of a table's rows may be far too high
	if more := min(times*1.1, most) - 1; more > 0 {
		h.data = slices.Grow(h.data, int(more*float64(len(h.data))))
		h.entries = slices.Grow(h.entries, int(more*float64(len(h.entries))))
	}
}

// trimmed gives back the room of a list beyond the quarter that is counted for it.
func trimmed[T any](list []T) []T {
	if cap(list) > len(list)*5/4 {
		return slices.Clone(list)
	}
	return list
}

// link fills the buckets, so that each has its rows in the order of the key.
func (h *hashTable) link() {
	h.buckets = make([]uint32, 1<<bits.Len(uint(len(h.entries))))
	for row := len(h.entries) - 1; row > 0; row-- {
		bucket := &h.buckets[int(h.entries[row].hash)&(len(h.buckets)-1)]
		h.entries[row].next, *bucket = *bucket, uint32(row)
	}
}

// worthAScan compares the cost of a plan's lookups so far with that of building its hash table.
func (r *run) worthAScan(spent, scan float64) bool {
	const trialShare = 8 // fewer lookups predict too little
	if r.driver == nil || !r.driver.valid || r.statement.stopsEarly || spent < scan/trialShare {
		return spent > scan
	}
	ahead := r.driver.plan.rows/float64(r.driver.given+1) - 1 // for each row that the driver has given
	return spent*max(1, ahead) > scan
}

// hashTable returns the table for the present lookup, or nil if it must read the store.
func (c *cursor) hashTable() (h *hashTable, err error) {
	l, p := c.lookups, c.plan
	due := l.spent > 0 || c.run.driver != nil && p.tableRows*usualRowBytes < hashBytes
	if !p.hashed {
		due = c.run.worthAScan(l.spent, p.tableRows*hashWeight)
	}
	if !due || l.tried {
		return l.hashed, nil
	}
	l.tried = true
	if p.hashed {
		if l.hashed, err = c.build(c.rows, &engine.Range{}, true); l.hashed == nil && err == nil {
			before := c.run.memory
			l.hashed, err = c.build(c.rows, &engine.Range{}, false)
			if err != nil { // the statement may begin anew
				c.run.memory, l.tried = before, false
			}
		}
		return l.hashed, err
	}
	// A caller's condition might fail on a row that the statement wouldn't read otherwise.
	if visible, err := c.run.filter(c.table.Table); visible != nil || err != nil {
		return nil, err
	}
	// The statement didn't ask for these rows, so they don't count towards its limit.
	rows := c.table.view().Cursor(c.table.Table, nil, nil, func() error { return c.run.charge(rowCost) })
	if !c.table.inWindows() {
		rows.IgnoreWindow()
	}
	l.hashed, err = c.build(rows, &engine.Range{}, true)
	return l.hashed, err
}

// repeated returns the rows of the present lookup if it equals the last one, and nil otherwise.
func (c *cursor) repeated() (h *hashTable, err error) {
	l := c.lookups
	if !bytes.Equal(l.key, c.key) {
		if l.kept != nil {
			c.run.hashBytes -= l.kept.bytes
		}
		l.key, l.found, l.kept = append(l.key[:0], c.key...), -1, nil
	} else if l.kept == nil && l.found > 1 && l.found <= keptRows {
		counted := c.run.rowsRead // they count when they are used
		l.kept, err = c.build(c.rows, &c.one[0], true)
		c.run.rowsRead = counted
	}
	return l.kept, err
}

// build reads a range. With whole, it gives up and returns nil if the rows are too many.
func (c *cursor) build(rows *engine.Cursor, r *engine.Range, whole bool) (h *hashTable, err error) {
	defer rows.Close()
	p, counted := c.plan, c.run.rowsRead
	h = &hashTable{columns: p.used, entries: make([]hashEntry, 1)}
	if !whole {
		h.keys = map[uint32][]byte{}
	}
	values, scanned, passed := make([]value.Value, len(p.terms)), 0.0, 0
	for err = rows.Start(r, false); err == nil && rows.Valid(); passed, err = rows.NextBut(p.sieve) {
		// The estimate of the table's rows may be far too low.
		if scanned += float64(1 + passed); whole && (c.run.hashBytes+h.bytes > hashBytes || !p.hashed && scanned > 4*max(c.lookups.spent, p.tableRows*hashWeight)) {
			c.run.rowsRead = counted
			return nil, nil
		}
		if ok, err := c.run.passes(rows, p.checks); err != nil {
			return nil, err
		} else if !ok {
			continue
		}
		for i, term := range p.terms {
			if values[i], err = rows.Value(term.column); err != nil {
				return nil, err
			}
		}
		if slices.ContainsFunc(values, value.Value.IsNull) {
			continue
		}
		if !whole {
			if err := c.addKey(h, rows, c.hashOf(values)); err != nil {
				return nil, err
			}
			continue
		}
		if len(h.entries) == cap(h.entries) && len(r.Equal) == 0 {
			h.grow(min(p.tableRows/scanned, float64(hashBytes-c.run.hashBytes)/float64(h.bytes+1)))
		}
		before := len(h.data)
		for _, column := range h.columns {
			if h.data, err = rows.AppendValue(h.data, column); err != nil {
				return nil, err
			}
		}
		h.entries = append(h.entries, hashEntry{hash: c.hashOf(values), end: uint32(len(h.data))})
		added := (len(h.data) - before + hashEntryBytes) * 5 / 4 // a list has room to grow
		h.bytes += added
		if err := c.run.charge(uint64(added / bytesPerCost)); err != nil {
			return nil, err
		}
	}
	h.data, h.entries = trimmed(h.data), trimmed(h.entries)
	h.link()
	c.run.hashBytes += h.bytes
	return h, err
}

// addKey notes the present row's key. Rows with equal values share a list, so millions of them fit.
func (c *cursor) addKey(h *hashTable, rows *engine.Cursor, hash uint32) error {
	list, known := h.keys[hash]
	before := len(list)
	for _, column := range c.table.Key {
		v, err := rows.Value(column)
		if err != nil {
			return err
		}
		list = keys.Append(list, v)
	}
	added := 2 * (len(list) - before) // a list has room to grow
	if h.keys[hash] = list; !known {
		added += keyListBytes
	}
	return c.run.reserve(added)
}
