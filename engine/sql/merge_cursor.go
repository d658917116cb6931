package sql

import (
	"cmp"
	"encoding/binary"
	"errors"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/value"
)

// mergeBudget bounds the effort of merging. Only tests choose another.
type mergeBudget struct {
	// after is how many rows of a read stay unmerged. Short reads gain nothing, and may end early.
	after int
	// bytes is the part of hashBytes that merged rows may take, and borrowed the part of spillBytes.
	// When both are used up, SQLite gets the rows, and merging begins anew.
	bytes, borrowed int
}

var usualMergeBudget = mergeBudget{after: 256, bytes: hashBytes * 3 / 4, borrowed: spillBytes}

const (
	// If fewer than trialMerges of the first trialRows find an equal one, there are more groups than fit into memory.
	trialRows   = 16_384
	trialMerges = 80
	// usualMergedRows is about how many narrow rows fit into memory.
	usualMergedRows = 1_500_000
)

// mergingCursor reads a mergingTable. It is at a row of merged, or else at the inner cursor's.
type mergingCursor struct {
	table *mergingTable
	inner *cursor
	plan  *mergePlan
	// limits has, by column, the values of plan.limits. A column is missing if one has no exact form in its type.
	limits [maxMergingColumns][]value.Value
	grains [maxMergingColumns]grain // of the columns that have all their limits

	read    int        // rows of the inner cursor since Filter
	gaveUp  bool       // merging saves too little
	merged  mergedRows // each has the subtotals, and then the plan's columns
	key     []byte
	scratch []value.Value

	bytes, borrowed int // that merged takes, as in mergeBudget
}

func (c *mergingCursor) Filter(number int, text string, args ...sqlite3.Value) error {
	c.release()
	c.plan, c.read = c.table.plans[number], 0
	clear(c.limits[:len(c.table.inner.order)])
	for column, positions := range c.plan.limits {
		for _, at := range positions {
			limit, exact := bound(c.table.columnKind(column), args[at])
			if !exact {
				c.limits[column] = nil
				break
			}
			c.limits[column] = append(c.limits[column], limit)
		}
	}
	for column, g := range c.table.grains {
		c.grains[column] = g
		if c.table.limits[column] > 0 && c.limits[column] == nil {
			c.grains[column] = 0
		}
	}
	return c.inner.Filter(number, text, args...)
}

func (c *mergingCursor) Next() error {
	if !c.merged.isEmpty() {
		c.dropFirst()
	} else if err := c.nextInner(); err != nil {
		return err
	}
	if !c.merged.isEmpty() {
		return nil
	}
	c.release()
	r := c.inner.run
	budget := cmp.Or(r.merging, usualMergeBudget)
	// In the order of its groups, SQLite may stop after any of them. Later rows must not make it fail.
	mayStop := c.inner.plan.sorts && (r.statement.stopsEarly || r.statement.hasScalar)
	if c.read < budget.after || c.gaveUp || mayStop || c.inner.EOF() {
		return nil
	}
	// The sort would need more for the single rows. A join may need the last quarter.
	budget.borrowed = min(budget.borrowed, (spillBytes-r.memory)*3/4)
	// A join gets borrowed memory only if the statement begins anew, which it can't once it has returned a row.
	// Groups that are read in their order return rows early, and so may another branch of a union.
	if c.inner.plan.sorts || r.statement.hasWord("union") {
		budget.borrowed = 0
	}
	budget.bytes = min(budget.bytes, hashBytes-r.hashBytes)
	return r.fail(c.merge(budget))
}

// dropFirst gives borrowed memory back, because SQLite's sort has the row now.
func (c *mergingCursor) dropFirst() {
	freed := min(c.merged.dropFirst(), c.borrowed)
	c.borrowed -= freed
	c.inner.run.memory -= freed
}

// take accounts for the memory of a new row.
func (c *mergingCursor) take(bytes int, budget mergeBudget) error {
	r := c.inner.run
	if c.bytes < budget.bytes {
		c.bytes += bytes
		r.hashBytes += bytes
	} else {
		c.borrowed += bytes
		r.memory += bytes
		r.hasBorrowed = true
	}
	return r.charge(uint64(bytes / bytesPerCost))
}

func (c *mergingCursor) nextInner() error {
	c.read++
	return c.inner.Next()
}

// merge fills merged from the inner cursor's row on.
func (c *mergingCursor) merge(budget mergeBudget) error {
	c.merged.width = max(1, len(c.table.subtotals)+len(c.plan.columns))
	rows := 0
	for ; !c.inner.EOF() && (c.bytes < budget.bytes || c.borrowed < budget.borrowed); rows++ {
		isFutile := rows == trialRows && rows-c.merged.count() < trialMerges
		if isFutile {
			break
		}
		if err := c.mergeRow(budget); err != nil {
			return err
		}
		if err := c.nextInner(); err != nil {
			return err
		}
	}
	savesLittle := rows >= trialRows && c.merged.count() > rows*3/4
	lacksMemory := rows == 0
	c.gaveUp = savesLittle || lacksMemory
	return nil
}

// mergeRow adds the inner cursor's row to an equal one, or else appends it.
func (c *mergingCursor) mergeRow(budget mergeBudget) (err error) {
	if err := c.setKey(); err != nil {
		return err
	}
	if equal := c.merged.find(c.key); equal != nil {
		if added, err := c.addTo(equal); added || err != nil {
			return err
		}
	}
	subtotals := c.table.subtotals
	row := c.merged.add(c.key)[:len(subtotals)+len(c.plan.columns)]
	bytes := memoryOfKey(c.key)
	for i := range row {
		if i < len(subtotals) {
			row[i], err = c.subtotalOfRow(subtotals[i])
		} else {
			row[i], err = c.value(c.plan.columns[i-len(subtotals)])
		}
		if err != nil {
			return err
		}
		row[i] = detached(row[i])
		bytes += memoryOf(row[i])
	}
	return c.take(bytes, budget)
}

// detached copies a value that may share the memory of its whole row.
func detached(v value.Value) value.Value {
	if v.Size().Bytes == 0 {
		return v
	}
	if own, _, err := value.DecodeBinary(value.AppendBinary(nil, v)); err == nil {
		return own
	}
	return v
}

// addTo leaves a merged row unchanged if one of its subtotals can't take the inner cursor's row.
func (c *mergingCursor) addTo(row []value.Value) (added bool, err error) {
	c.scratch = c.scratch[:0]
	for i, s := range c.table.subtotals {
		v, err := c.subtotalOfRow(s)
		if err != nil {
			return false, err
		}
		both, ok := s.combine(row[i], v)
		if !ok {
			return false, nil
		}
		c.scratch = append(c.scratch, both)
	}
	copy(row, c.scratch)
	return true, c.inner.run.charge(uint64(len(row)/2 + len(c.key)/copiedPerCost))
}

// setKey encodes all that SQLite can learn of the inner cursor's row, apart from subtotals.
func (c *mergingCursor) setKey() error {
	const isValue, isSides = 0, 1
	c.key = c.key[:0]
	for _, column := range c.plan.columns {
		limits, g := c.limits[column], c.grains[column]
		needsValue := limits == nil && g == 0
		if encoded := c.inner.encoded(c.table.inner.order[column]); encoded != nil && needsValue {
			c.key = append(append(c.key, isValue), encoded...)
			continue
		}
		v, err := c.value(column)
		if err != nil {
			return err
		}
		start, hasPeriod := int64(0), true
		if g != 0 {
			start, hasPeriod = g.period(v)
		}
		if needsValue || !hasPeriod || limits != nil && v.Kind() != limits[0].Kind() {
			c.key = value.AppendBinary(append(c.key, isValue), v)
			continue
		}
		c.key = binary.AppendVarint(append(c.key, isSides), start)
		for _, limit := range limits {
			c.key = append(c.key, byte(cmp.Compare(byValue(v, limit), 0)))
		}
	}
	return nil
}

// value returns a column of the inner cursor's row.
func (c *mergingCursor) value(column int) (value.Value, error) {
	column = c.table.inner.order[column]
	if encoded := c.inner.encoded(column); encoded != nil {
		v, _, err := value.DecodeBinary(encoded)
		return v, err
	}
	return c.inner.rows.Value(column)
}

func (c *mergingCursor) subtotalOfRow(s subtotal) (value.Value, error) {
	if s.kind == countOfRows {
		return value.OfInt(1), nil
	}
	v, err := c.value(s.column)
	if s.kind != countOfValues || v.IsNull() || err != nil {
		return v, err
	}
	return value.OfInt(1), c.inner.run.charge(uint64(memoryOf(v) / copiedPerCost))
}

var errMergedColumn = errors.New("SQLite has asked a merged row for a column that it lacks")

func (c *mergingCursor) Column(ctx sqlite3.Context, n int) error {
	r, subtotals := c.inner.run, c.table.subtotals
	switch at := n - len(c.table.inner.order); {
	case at >= len(subtotals):
		return r.fail(errMergedColumn)
	case at >= 0 && !c.merged.isEmpty():
		setResult(ctx, c.table.kindOf(subtotals[at]), c.merged.first()[at])
		return nil
	case at >= 0:
		v, err := c.subtotalOfRow(subtotals[at])
		setResult(ctx, c.table.kindOf(subtotals[at]), v)
		return r.fail(err)
	case c.merged.isEmpty():
		return c.inner.Column(ctx, n)
	}
	for i, column := range c.plan.columns {
		if column == n {
			v := c.merged.first()[len(subtotals)+i]
			setResult(ctx, c.table.columnKind(n), v)
			return r.chargeBulk(uint64(memoryOf(v) / copiedPerCost))
		}
	}
	return r.fail(errMergedColumn)
}

func (c *mergingCursor) EOF() bool { return c.merged.isEmpty() && c.inner.EOF() }

func (c *mergingCursor) RowID() (int64, error) { return c.inner.RowID() }

func (c *mergingCursor) Close() error {
	c.release()
	return c.inner.Close()
}

func (c *mergingCursor) release() {
	c.inner.run.hashBytes -= c.bytes
	c.inner.run.memory -= c.borrowed
	c.merged, c.bytes, c.borrowed = mergedRows{}, 0, 0
}
