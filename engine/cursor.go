package engine

import (
	"bytes"
	"fmt"
	"slices"

	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// RowFilter reports whether the caller may see a row.
type RowFilter func(row value.Value) (bool, error)

// Range selects rows by the leading columns of a key or an index.
type Range struct {
	// Equal has the values of the first columns. In a unique index, a range can use only the
	// index's own columns. In other indexes, the columns of the key follow them.
	Equal []value.Value
	// From and To limit the next column, both inclusive. Null means no limit.
	From, To value.Value
}

// Cursor reads ranges of one table at a view's revision. It decodes only the columns that it is
// asked for. With an index, it reads a row only for a column that the index's entry lacks.
type Cursor struct {
	reader  keyspace.Reader
	table   *schema.Table
	index   *schema.Index // nil: the key
	visible RowFilter     // nil: all rows
	step    func() error
	view    *View
	now     value.Value // rows expire by it

	it       keyspace.Iterator // stays open for the next range
	single   bool              // the range is one key, which is read without it
	desc     bool
	valid    bool
	key, buf []byte
	wanted   []byte      // the key that find looks for
	raw      []byte      // the present row, if hasRaw
	row      value.Value // the whole row, if there is a filter

	hasRaw, hasColumns, hasEntry bool

	columns rows.Columns // of raw, if hasColumns
	stored  []int        // by column: its position in the table's Stored

	judged []int // the columns that visible uses, if they are known
	leaper leaper
	hidden bool // visible has rejected the present row

	gets   int
	finder finder      // reads rows by their keys, once there were many gets
	shared *SharedRows // nil: none
	noted  *keySpan    // the present range among the reads of a Draft, or nil

	ignoresWindow bool // of a batch

	isIdle  func() bool // nil: it never reads ahead
	scanned int         // rows of the present range

	// These describe an entry: the index's columns, then the key's.
	entryColumns []int
	entryKinds   []value.Kind
	entry        []value.Value
}

// Cursor returns a cursor over a table's key, or over one of its indexes. It skips expired rows and
// those that visible rejects. It calls step for every row, also a skipped one, and stops at its error.
func (v *View) Cursor(t *schema.Table, x *schema.Index, visible RowFilter, step func() error) *Cursor {
	c := &Cursor{reader: v.reader, table: t, index: x, visible: visible, step: step, view: v, now: v.now(), stored: make([]int, len(t.Columns))}
	for at, column := range t.Stored {
		c.stored[column] = at
	}
	if x != nil {
		c.entryColumns, c.entryKinds = slices.Concat(x.Columns, t.Key), slices.Concat(x.Kinds(t), t.KeyKinds())
	}
	if columns, known := v.filterColumns[t]; known && v.draft == nil { // a draft records what it passes
		c.judgeBy(columns)
	}
	return c
}

// reusable is an Iterator that can move to another range.
type reusable interface {
	SetBounds(lower, upper []byte) bool
}

// Start moves to the first row of a range, or with desc to the last one.
func (c *Cursor) Start(r *Range, desc bool) error {
	c.noteEnd()
	c.scanned = 0
	c.valid, c.single = false, c.index == nil && len(r.Equal) == len(c.table.Key)
	if d := c.view.draft; d != nil {
		hidden, err := d.hides(c.table, c.index, r.Equal)
		if hidden || err != nil {
			return err
		}
	}
	if c.single {
		return c.find(r.Equal)
	}
	head := keyspace.Prefix(keyspace.Rows, c.table.ID)
	if c.index != nil {
		head = keyspace.Prefix(keyspace.Indexes, c.index.ID)
	}
	head = slices.Clip(keys.AppendTuple(head, r.Equal))
	low, high := head, head
	if !r.From.IsNull() {
		low = keys.Append(head, r.From)
	}
	if !r.To.IsNull() {
		high = keys.Append(head, r.To)
	}
	high = keyspace.PrefixEnd(high)
	if c.view.draft != nil {
		some, x := true, c.index
		if x != nil && x.Unique && len(r.Equal) == len(x.Columns) && !slices.ContainsFunc(r.Equal, value.Value.IsNull) {
			c.noteRange(low, nil)
		} else if low, high, some = c.noteRange(low, high); !some {
			return nil
		}
	}
	noted := c.noted // Close would end it
	if it, ok := c.it.(reusable); !ok || bytes.Compare(low, high) >= 0 || !it.SetBounds(low, high) {
		if err := c.Close(); err != nil {
			return err
		}
		c.it = c.reader.NewIter(low, high)
	}
	c.desc, c.key, c.noted = desc, c.key[:0], noted // raw will be another row
	if desc {
		return c.settle(c.it.Last())
	}
	return c.settle(c.it.First())
}

// find reads one row by its key, which is cheaper than opening an iterator.
func (c *Cursor) find(key []value.Value) (err error) {
	if c.wanted = keyspace.AppendRowKey(c.wanted[:0], c.table, key); c.view.draft != nil {
		if _, _, some := c.noteRange(c.wanted, nil); !some {
			return nil
		}
	}
	// A join often asks for one row several times in succession.
	if !c.hasRaw || !bytes.Equal(c.wanted, c.key) {
		c.key, c.wanted, c.hasColumns = c.wanted, c.key, false
		if err := c.get(); err != nil || !c.hasRaw {
			return err
		}
	}
	c.valid, err = c.admit()
	return err
}

// finder is an Iterator that finds a key faster than Reader.Get, but takes longer to open.
type finder interface {
	keyspace.Iterator
	Find(key []byte) bool
}

const getsBeforeFinder = 4

func (c *Cursor) get() (err error) {
	if c.gets++; c.gets == getsBeforeFinder {
		start := keyspace.Prefix(keyspace.Rows, c.table.ID)
		it := c.reader.NewIter(start, keyspace.PrefixEnd(start))
		if c.finder, _ = it.(finder); c.finder == nil {
			if err := it.Close(); err != nil {
				return err
			}
		}
	}
	if c.finder != nil {
		if c.hasRaw = c.finder.Find(c.key); !c.hasRaw {
			return c.finder.Err()
		}
		c.raw = c.finder.Value()
		return nil
	}
	if c.raw, c.hasRaw, err = c.reader.Get(c.key, c.buf[:0]); c.hasRaw {
		c.buf = c.raw
	}
	return err
}

// Next moves to the next row of the range.
func (c *Cursor) Next() error {
	if c.it == nil || c.single {
		c.valid = false
		return nil
	}
	c.countScanned(1)
	return c.settle(c.move())
}

// sifter is an Iterator that passes over values without copying them.
type sifter interface {
	NextBut(most int, unwanted func(value []byte) bool) (passed int, ok bool)
}

// mostPassed limits the rows between two calls of step, which may have to end the read.
const mostPassed = 64

// Sieve selects rows that a reader doesn't want, by the binary form of one column.
type Sieve struct {
	unwanted func(raw []byte) bool
}

// NewSieve returns a Sieve for a stored column. The function unwanted must not block.
func NewSieve(t *schema.Table, column int, unwanted func(encoded []byte) bool) *Sieve {
	id := t.StoredIDs[slices.Index(t.Stored, column)]
	return &Sieve{func(raw []byte) bool {
		encoded := rows.Peek(raw, id)
		return encoded != nil && unwanted(encoded)
	}}
}

// NextBut is like Next, but where that is cheap it first passes over rows that a Sieve selects. It may
// still stop at one. The Sieve may be nil.
func (c *Cursor) NextBut(s *Sieve) (passed int, err error) {
	if s == nil || c.single || c.desc || c.index != nil || c.visible != nil {
		return 0, c.Next()
	}
	c.countScanned(0)
	it, sifts := c.it.(sifter)
	if !sifts {
		return 0, c.Next()
	}
	passed, ok := it.NextBut(mostPassed, s.unwanted)
	c.valid = false
	for range passed {
		if err := c.step(); err != nil {
			return passed, err
		}
	}
	c.scanned += passed + 1
	return passed, c.settle(ok)
}

func (c *Cursor) move() bool { return c.leaper.move(c.it, c.desc, c.hidden) }

// settle stops at the first visible row from the iterator's position.
func (c *Cursor) settle(ok bool) (err error) {
	for c.valid = false; ok; ok = c.move() {
		c.hasRaw, c.hasColumns, c.hasEntry = false, false, false
		if c.valid, err = c.admit(); c.valid || err != nil {
			return err
		}
	}
	return c.it.Err()
}

func (c *Cursor) admit() (visible bool, err error) {
	if err := c.step(); err != nil {
		return false, err
	}
	if x := c.table.Expiry; x != nil {
		at, err := c.storedValue(x.Columns[0])
		if err != nil {
			return false, err
		}
		if schema.Reached(at, c.now) {
			if spared, err := c.spared(c.view); !spared {
				c.hidden = false // its neighbours may be visible
				return false, err
			}
		}
		c.view.noteExpiry(at)
	}
	if c.visible == nil {
		return true, nil
	}
	return c.judge()
}

// load makes raw the present row.
func (c *Cursor) load() error {
	switch {
	case c.hasRaw:
		return nil
	case c.index == nil:
		c.raw, c.hasRaw = c.it.Value(), true
		return nil
	}
	c.key = append(keyspace.AppendPrefix(c.key[:0], keyspace.Rows, c.table.ID), c.it.Value()...)
	if c.raw, c.hasRaw = c.shared.find(c.key); c.hasRaw {
		return nil
	}
	if err := c.get(); err != nil {
		return err
	}
	if !c.hasRaw {
		return fmt.Errorf("%w: an entry of an index of table %s leads to no row", keyspace.ErrCorrupt, c.table.Name)
	}
	c.shared.add(c.key, c.raw)
	return nil
}

// SharedRows keeps the first rows that some cursors of one view have found through indexes, so that each
// costs only one search in the store. Every cursor still checks expiry and its own filter.
type SharedRows struct {
	rows  map[string][]byte
	bytes int
}

const (
	// maxSharedBytes is small, because the rows are copied in vain if nothing reads them again.
	maxSharedBytes = 1 << 20
	sharedRowBytes = 80 // for a row's place in the map
)

// Share lets the cursor use and add to rows. All their cursors must run on one goroutine.
func (c *Cursor) Share(rows *SharedRows) { c.shared = rows }

func (s *SharedRows) find(key []byte) (raw []byte, found bool) {
	if s != nil {
		raw, found = s.rows[string(key)]
	}
	return raw, found
}

func (s *SharedRows) add(key, raw []byte) {
	size := len(key) + len(raw) + sharedRowBytes
	if s == nil || s.bytes+size > maxSharedBytes {
		return
	}
	if s.rows == nil {
		s.rows = map[string][]byte{}
	}
	s.rows[string(key)] = bytes.Clone(raw)
	s.bytes += size
}

// Valid reports whether the cursor is at a row.
func (c *Cursor) Valid() bool { return c.valid }

// Value returns a column of the present row, or its revision for the table's RevisionIndex.
func (c *Cursor) Value(column int) (v value.Value, err error) {
	if c.visible != nil {
		v = c.row.Field(column)
	} else {
		v, err = c.storedValue(column)
	}
	if c.view.draft != nil && column == len(c.stored) && err == nil && v.Int() > c.view.Revision() {
		err = errOwnRevision
	}
	return v, err
}

// Row returns the whole present row. It may be allocated in memory, which may be nil.
func (c *Cursor) Row(memory *value.Arena) (value.Value, error) {
	if c.visible != nil {
		return c.row, nil
	}
	if err := c.load(); err != nil {
		return value.Value{}, err
	}
	row, _, err := keyspace.DecodeRowIn(memory, c.raw, c.table)
	if err != nil {
		return row, c.damaged(err)
	}
	return row, nil
}

// AppendValue appends the binary form of Value, if possible without decoding it.
func (c *Cursor) AppendValue(dst []byte, column int) ([]byte, error) {
	if encoded := c.Encoded(column); encoded != nil {
		return append(dst, encoded...), nil
	}
	v, err := c.Value(column)
	return value.AppendBinary(dst, v), err
}

// Encoded returns the binary form of Value until the next move, or nil if it isn't at hand.
func (c *Cursor) Encoded(column int) []byte {
	if column == len(c.stored) || !c.hasColumns && (c.index != nil || c.open() != nil) {
		return nil
	}
	encoded, _ := c.columns.Encoded(c.table.StoredIDs[c.stored[column]]) // Value reports damage
	return encoded
}

func (c *Cursor) open() error {
	if err := c.load(); err != nil {
		return err
	}
	if err := c.columns.Open(c.raw); err != nil {
		return c.damaged(err)
	}
	c.hasColumns = true
	return nil
}

func (c *Cursor) storedValue(column int) (value.Value, error) {
	if at := slices.Index(c.entryColumns, column); at >= 0 {
		return c.entryValue(at)
	}
	if err := c.load(); err != nil {
		return value.Value{}, err
	}
	if column == c.table.RevisionIndex() {
		revision, err := rows.Revision(c.raw)
		return value.OfInt(c.table.RowRevision(revision)), err
	}
	if !c.hasColumns {
		if err := c.open(); err != nil {
			return value.Value{}, err
		}
	}
	at := c.stored[column]
	v, err := c.columns.Value(c.table.StoredIDs[at], c.table.Fills[at])
	if err != nil {
		return v, c.damaged(err)
	}
	return v, nil
}

func (c *Cursor) entryValue(at int) (v value.Value, err error) {
	if !c.hasEntry {
		own := len(c.index.Columns)
		if c.entry, _, err = keys.Decode(c.it.Key()[keyspace.PrefixBytes:], c.entryKinds[:own], c.entry[:0]); err == nil {
			c.entry, _, err = keys.Decode(c.it.Value(), c.entryKinds[own:], c.entry)
		}
		if err != nil {
			return v, c.damaged(err)
		}
		c.hasEntry = true
	}
	return c.table.Columns[c.entryColumns[at]].FromKey(c.entry[at]), nil
}

func (c *Cursor) damaged(err error) error {
	return fmt.Errorf("row of table %s is damaged: %w", c.table.Name, err)
}

// Close frees the cursor's iterators. Start may open others.
func (c *Cursor) Close() (err error) {
	c.noteEnd()
	if c.finder != nil {
		err = c.finder.Close()
	}
	if c.it != nil {
		err = keyspace.Close(c.it, err)
	}
	c.it, c.finder, c.gets, c.valid = nil, nil, 0, false
	return err
}

// spared reports whether a part keeps the cursor's row alive, whose expiry has come.
func (c *Cursor) spared(v *View) (bool, error) {
	if err := c.load(); err != nil {
		return false, err
	}
	row, _, err := keyspace.DecodeRow(c.raw, c.table)
	if err != nil {
		return false, c.damaged(err)
	}
	return v.spares(c.table, row)
}
