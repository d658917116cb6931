package sql

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
	"unsafe"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/keys"
	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// maxRanges limits the ranges for lists of values. Beyond it, fewer and wider ones are read.
const maxRanges = 20_000

// cursor gives SQLite the rows of a plan's ranges, one range after the other.
type cursor struct {
	table  *table
	run    *run
	plan   *plan
	rows   *engine.Cursor
	ranges []engine.Range // not started yet, ascending
	checks []check
	screen []condition // of entries, before the checks
	cutoff *cutoff     // may be nil
	valid  bool
	given  int // rows before the present one

	// These are for a plan that repeats (hash.go).
	lookups *lookups
	one     [1]engine.Range
	key     []byte
	found   int        // rows of the present lookup in the store
	hashed  *hashTable // has the present row, unless it is nil
	row     uint32     // in hashed
	values  [][]byte   // of that row in binary form, by column
}

// Filter starts to read with the values for the plan's terms.
func (c *cursor) Filter(number int, _ string, args ...sqlite3.Value) (err error) {
	if p := c.table.conn.plans[number]; p != c.plan {
		if err := c.table.decide(p, args); err != nil {
			return err
		}
		if err := c.open(p); err != nil {
			return c.run.fail(err)
		}
	}
	c.cutoff = nil
	if c.screen, err = c.table.entryConditions(c.plan, args); err != nil {
		return err
	}
	if c.hashed, c.checks = nil, c.plan.checks; c.plan.repeats && c.setEqual(args) {
		return c.run.fail(c.lookUp())
	}
	if c.given = 0; c.plan.rows > 2 && (c.run.driver == nil || !c.run.driver.valid) {
		c.run.driver = c
	}
	if c.ranges, err = c.table.rangesFor(c.plan, args); err != nil {
		return err
	}
	if c.plan.hashed && len(c.ranges) > 0 { // a value has no exact form in its column's type
		c.ranges = []engine.Range{{}}
	}
	return c.advance(false)
}

func (c *cursor) open(p *plan) (err error) {
	if err := c.Close(); err != nil {
		return err
	}
	if c.rows, err = c.run.open(c.table, p.index); err != nil {
		return err
	}
	if !c.table.inWindows() {
		c.rows.IgnoreWindow()
	}
	if c.plan, c.lookups = p, c.run.lookups[p]; c.lookups == nil && p.repeats {
		if c.run.lookups == nil {
			c.run.lookups = map[*plan]*lookups{}
		}
		c.lookups = &lookups{}
		c.run.lookups[p] = c.lookups
	}
	return nil
}

// setEqual makes one range of the values for equalities, if they all fit their columns.
func (c *cursor) setEqual(args []sqlite3.Value) bool {
	r := &c.one[0]
	r.Equal = r.Equal[:0]
	for i, term := range c.plan.terms {
		v, exact := bound(c.table.kinds[term.column], args[i])
		if !exact {
			return false
		}
		r.Equal = append(r.Equal, v)
	}
	return true
}

// lookUp starts to read the range of setEqual.
func (c *cursor) lookUp() error {
	h, err := c.hashTable()
	hash := c.hashOf(c.one[0].Equal)
	if h == nil && err == nil && !c.plan.hashed {
		h, err = c.repeated()
	}
	if h == nil {
		c.lookups.spent += startWeight
	}
	switch {
	case err != nil:
		return err
	case h == nil && c.plan.hashed:
		c.ranges, c.checks = []engine.Range{{}}, nil
		for i, term := range c.plan.terms {
			c.checks = append(c.checks, check{term: term, with: c.one[0].Equal[i]})
		}
		return c.advance(false)
	case h == nil:
		c.ranges, c.found = c.one[:], 0
		return c.advance(false)
	}
	if h.keys == nil {
		if c.hashed = h; c.values == nil {
			c.values = make([][]byte, len(c.table.kinds))
		}
		return c.moveTo(h.first(hash))
	}
	c.ranges = nil
	for rest := h.keys[hash]; len(rest) > 0; {
		var r engine.Range
		if r.Equal, rest, err = keys.Decode(rest, c.table.KeyKinds(), nil); err != nil {
			return err
		}
		c.ranges = append(c.ranges, r)
	}
	return c.advance(false)
}

func (c *cursor) moveTo(row uint32) error {
	if c.row, c.valid = row, row != 0; !c.valid {
		return nil
	}
	return cmp.Or(c.run.countRow(), c.hashed.split(row, c.values))
}

// rangesFor returns ranges that include all rows that the terms allow. A value that has no
// exact form in the column's type narrows nothing.
func (t *table) rangesFor(p *plan, args []sqlite3.Value) ([]engine.Range, error) {
	ranges := []engine.Range{{}}
	for i, term := range p.terms {
		values, exact, err := term.values(t.kinds[term.column], args[i])
		if kind := args[i].Type(); p.sorts && (term.op == equal || term.op == same) && !args[i].FromBind() &&
			t.kinds[term.column] == lang.KString && (kind == sqlite3.INTEGER || kind == sqlite3.FLOAT) {
			// Both '1' and '01' may equal 1, so the rows would not have the promised order.
			return nil, t.conn.run.fail(failed("%s is a string and is compared with a number: use cast(… as text)", t.Columns[term.column].Name))
		}
		if err != nil || !exact {
			return ranges, err
		}
		var narrower []engine.Range
		for _, r := range ranges {
			for _, v := range values {
				narrower = term.narrow(narrower, r, v)
			}
			if len(narrower) > maxRanges {
				return ranges, nil
			}
		}
		ranges = narrower
	}
	return ranges, nil
}

// values returns the term's value, or the distinct values of its list in ascending order.
func (t term) values(kind lang.Kind, arg sqlite3.Value) (list []value.Value, exact bool, err error) {
	switch {
	case t.op == isNull, t.op == same && arg.Type() == sqlite3.NULL:
		return []value.Value{{}}, true, nil
	case t.op == in:
	case arg.Type() == sqlite3.NULL:
		return nil, true, nil // no row matches
	default:
		v, exact := bound(kind, arg)
		return []value.Value{v}, exact, nil
	}
	item, err := arg.InFirst()
	for size := 0; err == nil; item, err = arg.InNext() {
		if item.Type() == sqlite3.NULL {
			continue
		}
		v, exact := bound(kind, item)
		if size += v.Size().Bytes; !exact || len(list) == maxRanges || size > maxValueBytes {
			return nil, false, nil
		}
		list = append(list, v)
	}
	if err != nil && !errors.Is(err, endOfList) {
		return nil, false, err
	}
	slices.SortFunc(list, byValue)
	return slices.CompactFunc(list, value.Equal), true, nil
}

// endOfList is SQLITE_DONE, which the library returns as an error and doesn't export.
const endOfList sqlite3.ErrorCode = 101

// narrow appends the parts of a range that the term allows with a value.
func (t term) narrow(dst []engine.Range, r engine.Range, v value.Value) []engine.Range {
	switch t.op {
	case like, glob:
		return append(dst, prefixRanges(r, v.Str(), t.op)...)
	case atLeast:
		r.From = v
	case atMost:
		r.To = v
	default:
		r.Equal = append(slices.Clip(r.Equal), v)
	}
	return append(dst, r)
}

// bound converts the other side of a comparison to a column's type, as SQLite does.
func bound(kind lang.Kind, v sqlite3.Value) (value.Value, bool) {
	if kind == lang.KInt && v.Type() == sqlite3.TEXT { // JSON has large ints as text
		text := v.Text()
		if whole, fraction, _ := strings.Cut(text, "."); len(text) <= doubleDigits && strings.Trim(fraction, "0") == "" {
			text = whole // a decimal such as 7.00
		}
		i, err := strconv.ParseInt(text, 10, 64)
		return value.OfInt(i), err == nil
	}
	return exactly(kind, v)
}

// prefixRanges returns the ranges for the literal beginning of a pattern. LIKE ignores the case
// of ASCII letters, so each spelling of the first letters has its own range.
func prefixRanges(r engine.Range, pattern string, op operator) (list []engine.Range) {
	const maxSpellings, maxPrefix = 64, 128
	special := "%_"
	if op == glob {
		special = "*?["
	}
	// U+FFFD also matches invalid UTF-8.
	if end := strings.IndexAny(pattern, special+"\ufffd"); end >= 0 {
		pattern = pattern[:end]
	}
	spellings := [][2]string{{}} // the lowest and the highest prefix of each range
	for i := range min(len(pattern), maxPrefix) {
		low, high := pattern[i:i+1], pattern[i:i+1]
		if op == like && pattern[i] < utf8.RuneSelf {
			low, high = strings.ToUpper(low), strings.ToLower(high)
		}
		var longer [][2]string
		for _, s := range spellings {
			if low != high && len(spellings) < maxSpellings {
				longer = append(longer, [2]string{s[0] + low, s[1] + low}, [2]string{s[0] + high, s[1] + high})
			} else {
				longer = append(longer, [2]string{s[0] + low, s[1] + high})
			}
		}
		spellings = longer
	}
	for _, s := range spellings {
		r.From, r.To = value.OfString(s[0]), value.OfString(s[1]+"\xff") // UTF-8 has no such byte
		list = append(list, r)
	}
	return list
}

// advance moves to the next row that passes the checks, within the present range if it has begun.
func (c *cursor) advance(begun bool) (err error) {
	for c.valid = false; !c.valid && err == nil; {
		passed := 0
		switch {
		case begun:
			passed, err = c.rows.NextBut(c.plan.sieve)
		case len(c.ranges) == 0:
			if c.lookups != nil {
				c.lookups.found = c.found
			}
			return nil
		default:
			r, rest := &c.ranges[0], c.ranges[1:]
			if last := len(c.ranges) - 1; c.plan.desc {
				r, rest = &c.ranges[last], c.ranges[:last]
			}
			c.ranges = rest
			err = cmp.Or(c.run.charge(seekCost), c.rows.Start(r, c.plan.desc))
		}
		if begun = c.rows.Valid(); begun && err == nil {
			passed++
			c.valid, err = c.run.meets(c.rows, c.screen)
		}
		if c.valid {
			c.valid, err = c.run.passes(c.rows, c.checks)
		}
		if c.valid {
			c.valid, err = c.cutoff.admits(c.rows)
		}
		if c.lookups != nil {
			c.lookups.spent += c.plan.weight * float64(passed)
			c.found += passed
		}
	}
	return c.run.fail(err)
}

func (c *cursor) Next() error {
	if c.given++; c.hashed != nil {
		return c.run.fail(c.moveTo(c.hashed.next(c.row)))
	}
	if c.given == cutoffAfter && c.plan.sortedBy != nil {
		c.cutoff = c.table.newCutoff(*c.plan.sortedBy)
	}
	return c.advance(true)
}

func (c *cursor) EOF() bool { return !c.valid }

// encoded returns the binary form of a column, or nil if it isn't at hand.
func (c *cursor) encoded(column int) []byte {
	if c.hashed != nil {
		return c.values[column]
	}
	return c.rows.Encoded(column)
}

func (c *cursor) Column(ctx sqlite3.Context, n int) (err error) {
	column := c.table.order[n]
	if c.cutoff != nil && column == c.cutoff.column {
		if err := c.cutoff.note(c.rows, c.given); err != nil {
			return c.run.fail(err)
		}
	}
	kind, encoded := c.table.kinds[column], c.encoded(column)
	if text, ok := value.ShortText(encoded); ok && kind == lang.KString {
		ctx.ResultText(unsafe.String(unsafe.SliceData(text), len(text))) // SQLite copies it, and ResultRawText would too
		return nil
	}
	var v value.Value
	if encoded != nil {
		v, _, err = value.DecodeBinary(encoded)
	} else {
		v, err = c.rows.Value(column)
	}
	if err != nil {
		return c.run.fail(err)
	}
	if setResult(ctx, kind, v); kind == lang.KInt || kind == lang.KDouble {
		return nil
	}
	if size := memoryOf(v); size > copiedPerCost {
		return c.run.chargeBulk(uint64(size / copiedPerCost))
	}
	return nil
}

// RowID is required by the library. SQLite identifies our rows by their keys.
func (c *cursor) RowID() (int64, error) { return 0, errors.New("tables have no rowid: use the key") }

func (c *cursor) Close() error {
	if c.valid = false; c.rows == nil {
		return nil
	}
	return c.run.fail(c.rows.Close())
}
