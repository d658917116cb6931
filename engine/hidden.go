package engine

import (
	"bytes"
	"cmp"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// The rows of others must not change a caller's pages. A page that ended among them would tell their
// number, and its cursor a key. So a read goes on until it has its own rows, and only its deadline limits that.

const (
	// hiddenRowCost is that of a row in SQL. Its conditions come on top.
	hiddenRowCost = 10
	// hiddenPerPoll and hiddenCostPerPoll keep the calls of the poll about a millisecond apart.
	hiddenPerPoll     = 64
	hiddenCostPerPoll = program.CostLimit / 10
	// hiddenPerLeap is about how many rows can be read in the time of one seek.
	hiddenPerLeap = 8
)

var _ access.Snapshot = (*View)(nil)

// PollHidden makes the following scans report the cost of hidden rows since their last report. The
// function may block, and its error ends the scan.
func (v *View) PollHidden(poll func(cost uint64) error) { v.pollHidden = poll }

// FilterUses promises that the RowFilter of each following Cursor over a table depends only on some columns.
func (v *View) FilterUses(t *schema.Table, columns []int) {
	if v.filterColumns == nil {
		v.filterColumns = map[*schema.Table][]int{}
	}
	v.filterColumns[t] = columns
}

// ScanVisible implements access.Snapshot.
func (v *View) ScanVisible(t *schema.Table, span *program.Span, sees func(value.Value) (bool, error), columns []int, visit func(value.Value) bool) error {
	c := v.Cursor(t, span.Index, sees, nil)
	c.judgeBy(columns)
	expired := func(row value.Value) (bool, error) { return v.expired(t, row) }
	err := scanLive(t, expired, v.meter, visit, func(visit func(value.Value) bool) error { return c.scanVisible(span, visit) })
	return cmp.Or(err, c.Close())
}

// scanVisible is View.scanStored for the rows that the cursor's filter accepts.
func (c *Cursor) scanVisible(span *program.Span, visit func(value.Value) bool) error {
	b := spanBounds(c.table, span)
	if bytes.Compare(b.low, b.high) >= 0 {
		return nil
	}
	c.it, c.desc = c.reader.NewIter(b.low, b.high), span.Desc
	start := c.it.First
	if span.Desc {
		start = c.it.Last
	}
	for ok := start(); ok; ok = c.move() {
		c.hasRaw, c.hasColumns, c.hasEntry = false, false, false
		visible, err := c.judge()
		if err == nil && !visible {
			err = c.view.countHidden()
		}
		if err != nil {
			return err
		}
		if visible && b.within(c.index, c.table, c.row) && !visit(c.row) {
			break
		}
	}
	return c.it.Err()
}

// ChargeHidden implements access.Snapshot.
func (v *View) ChargeHidden(cost uint64) { v.unpolledCost += cost }

func (v *View) countHidden() error {
	v.unpolled++
	v.unpolledCost += hiddenRowCost
	due := v.unpolled >= hiddenPerPoll || v.unpolledCost >= hiddenCostPerPoll
	if !due || v.pollHidden == nil {
		return nil
	}
	cost := v.unpolledCost
	v.unpolled, v.unpolledCost = 0, 0
	return v.pollHidden(cost)
}

// hides reports whether the leading values of a key or index are enough to hide their rows from the caller. The transaction
// must not read such a range. It would wait or conflict only where another tenant works, and so reveal those keys.
func (d *Draft) hides(t *schema.Table, x *schema.Index, leading []value.Value) (bool, error) {
	visible := d.visible[t]
	needed, known := d.base.filterColumns[t]
	if visible == nil || !known {
		return false, nil
	}
	order := place{t, x}
	given := order.columns()[:len(leading)]
	if slices.ContainsFunc(needed, func(column int) bool { return !slices.Contains(given, column) }) {
		return false, nil
	}
	// The filter must get the values as stored rows have them.
	stored, _, err := keys.Decode(keys.AppendTuple(nil, leading), order.kinds()[:len(leading)], nil)
	if err != nil {
		return false, nil // no row has such values, as the read will find
	}
	fields := make([]value.Value, len(t.RowType.Fields))
	for i, column := range given {
		fields[column] = t.Columns[column].FromKey(stored[i])
	}
	shown, err := visible(value.OfObject(t.RowType.Shape, fields))
	return !shown, err
}

// judgeBy tells the cursor that its filter uses only some columns.
func (c *Cursor) judgeBy(columns []int) {
	c.judged, c.leaper = columns, newLeaper(c.table, c.index, columns)
}

// judge applies the filter to the present row, and decodes a visible one. After a hidden row, the next
// is probably hidden too. So it gets only the filter's columns at first, which an index may have.
func (c *Cursor) judge() (visible bool, err error) {
	partial := c.hidden && c.judged != nil
	if partial {
		err = c.decodeJudged()
	} else {
		err = c.decode()
	}
	if err != nil {
		return false, err
	}
	visible, err = c.visible(c.row)
	c.hidden = !visible
	if visible && partial {
		err = c.decode()
	}
	return visible, err
}

func (c *Cursor) decode() (err error) {
	if err := c.load(); err != nil {
		return err
	}
	if c.row, _, err = keyspace.DecodeRow(c.raw, c.table); err != nil {
		return c.damaged(err)
	}
	return nil
}

// decodeJudged is like decode, but leaves the columns null that the filter doesn't use.
func (c *Cursor) decodeJudged() error {
	fields := make([]value.Value, len(c.table.RowType.Fields))
	for _, column := range c.judged {
		v, err := c.storedValue(column)
		if err != nil {
			return err
		}
		if v.Kind() == value.Int && slices.Contains(c.table.Ints, column) { // as keyspace.DecodeRow does
			v = value.OfInt(v.Int())
		}
		fields[column] = v
	}
	c.row = value.OfObject(c.table.RowType.Shape, fields)
	return nil
}

// leaper moves an iterator. If the first columns of its order decide whether a row is hidden, it leaps
// over all rows that share them, such as those of another tenant. The zero value never leaps.
type leaper struct {
	deciding []value.Kind // of those columns
	able     bool
	passed   int // hidden rows in succession
}

// newLeaper returns a leaper for a filter that uses some columns. x is nil for the order of the key.
func newLeaper(t *schema.Table, x *schema.Index, columns []int) leaper {
	at := place{t, x}
	order, needed := at.columns(), 0
	if x != nil && x.Unique { // its entries may lack the key
		order = x.Columns
	}
	for _, column := range columns {
		i := slices.Index(order, column)
		if i < 0 {
			return leaper{}
		}
		needed = max(needed, i+1)
	}
	return leaper{deciding: at.kinds()[:needed], able: needed < len(order)}
}

// move goes on from a row, which may be hidden.
func (l *leaper) move(it keyspace.Iterator, desc, hidden bool) bool {
	var shared []byte
	if l.able {
		shared = l.prefixToLeap(it, hidden)
	}
	switch {
	case shared == nil && desc:
		return it.Prev()
	case shared == nil:
		return it.Next()
	case desc:
		return it.SeekLT(shared)
	}
	return it.SeekGE(keyspace.PrefixEnd(shared))
}

// prefixToLeap returns the start of the keys that are hidden like the present one, or nil if a step is better.
func (l *leaper) prefixToLeap(it keyspace.Iterator, hidden bool) []byte {
	if !hidden {
		l.passed = 0
		return nil
	}
	l.passed++
	if l.passed%hiddenPerLeap != 0 {
		return nil
	}
	key := it.Key()
	_, rest, err := keys.Decode(key[keyspace.PrefixBytes:], l.deciding, nil)
	if err != nil {
		return nil // a step doesn't need the key
	}
	return bytes.Clone(key[:len(key)-len(rest)])
}
