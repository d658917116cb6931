package sql

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// cursor gives SQLite the rows of a plan's ranges, one range after the other.
type cursor struct {
	table  *table
	run    *run
	plan   *plan
	rows   *engine.Cursor
	ranges []engine.Range // not started yet, ascending
}

// Filter starts to read with the values for the plan's terms.
func (c *cursor) Filter(number int, _ string, args ...sqlite3.Value) (err error) {
	if err := c.Close(); err != nil {
		return err
	}
	if p := c.table.conn.plans[number]; p != c.plan {
		if c.rows, err = c.run.open(c.table.Table, p.index); err != nil {
			return c.run.fail(err)
		}
		c.plan = p
	}
	if c.ranges, err = c.rangesFor(args); err != nil {
		return err
	}
	if c.plan.hashed && len(c.ranges) > 0 {
		if c.ranges, err = c.lookUp(c.ranges[0].Equal); err != nil {
			return c.run.fail(err)
		}
	}
	return c.advance()
}

// rangesFor returns ranges that include all rows that the terms allow. A value that has no
// exact form in the column's type narrows nothing.
func (c *cursor) rangesFor(args []sqlite3.Value) ([]engine.Range, error) {
	ranges := []engine.Range{{}}
	for i, term := range c.plan.terms {
		values, exact, err := term.values(kindOf(c.table.Table, term.column), args[i])
		if kind := args[i].Type(); c.plan.sorts && (term.op == equal || term.op == same) && !args[i].FromBind() &&
			kindOf(c.table.Table, term.column) == lang.KString && (kind == sqlite3.INTEGER || kind == sqlite3.FLOAT) {
			// Both '1' and '01' may equal 1, so the rows would not have the promised order.
			return nil, c.run.fail(failed("%s is a string and is compared with a number: use cast(… as text)", c.table.Columns[term.column].Name))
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
	slices.SortFunc(list, func(a, b value.Value) int { order, _ := value.Compare(a, b); return order })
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
		i, err := strconv.ParseInt(v.Text(), 10, 64)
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

// advance starts ranges until one has a row.
func (c *cursor) advance() error {
	for !c.rows.Valid() && len(c.ranges) > 0 {
		r, rest := &c.ranges[0], c.ranges[1:]
		if last := len(c.ranges) - 1; c.plan.desc {
			r, rest = &c.ranges[last], c.ranges[:last]
		}
		c.ranges = rest
		if err := cmp.Or(c.run.charge(seekCost), c.rows.Start(r, c.plan.desc)); err != nil {
			return c.run.fail(err)
		}
	}
	return nil
}

func (c *cursor) Next() error {
	if err := c.rows.Next(); err != nil {
		return c.run.fail(err)
	}
	return c.advance()
}

func (c *cursor) EOF() bool { return !c.rows.Valid() }

func (c *cursor) Column(ctx sqlite3.Context, n int) error {
	column := c.table.order[n]
	v, err := c.rows.Value(column)
	if err != nil {
		return c.run.fail(err)
	}
	setResult(ctx, kindOf(c.table.Table, column), v)
	if size := memoryOf(v); size > copiedPerCost {
		return c.run.charge(uint64(size / copiedPerCost))
	}
	return nil
}

// RowID is required by the library. SQLite identifies our rows by their keys.
func (c *cursor) RowID() (int64, error) { return 0, errors.New("tables have no rowid: use the key") }

func (c *cursor) Close() error {
	if c.rows == nil {
		return nil
	}
	return c.run.fail(c.rows.Close())
}
