package engine

import (
	"fmt"
	"slices"

	"lockstep/engine/keyspace"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/rows"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A converted column gets a new number. While the change is in progress, backfills and
// writes store its value in the row, where the present schema doesn't see it. The row keeps
// its revision and its old values. So activating the schema switches all rows at once, and
// earlier revisions stay readable. From FormatGuards on, all rows then show the revision of the
// switch: see reviseRows.

const (
	// rowConversionCost limits the conversions of one row, and itemConversionCost those of
	// all rows that a transaction writes. Exceeding one fails the change, not the transaction.
	rowConversionCost  = program.CostLimit
	itemConversionCost = 10 * program.CostLimit
	// rowPutCost is the cost of storing a converted row.
	rowPutCost = 150
)

// converter has what a watch needs to compute columns.
type converter struct {
	cost    uint64 // of expressions, since the caller reset it
	ids     []rows.ColumnID
	values  []value.Value
	encoded []byte
}

// nextRow is a row under the new schema.
type nextRow struct {
	excused bool // only in a rehearsal; see awaitsSweep
	row     value.Value
	stored  []byte     // with the computed columns, nil if there are none; valid until the next row
	failed  *Violation // a column can't be computed; the row is null
}

// carried returns a stored row as the new schema will show it.
func (w *watch) carried(stored []byte) (nextRow, error) { return w.carriedIn(nil, stored) }

// carriedIn is like carried, but allocates the row in memory, which may be nil.
func (w *watch) carriedIn(memory *value.Arena, stored []byte) (n nextRow, err error) {
	if len(w.look.Conversions) > 0 {
		n.stored, n.failed, err = w.convert(stored)
		stored = n.stored
	}
	if err == nil && n.failed == nil {
		n.row, _, err = keyspace.DecodeRowIn(memory, stored, w.look.Table)
	}
	if err != nil {
		return n, fmt.Errorf("row of table %s is damaged: %w", w.look.Table.Name, err)
	}
	return n, nil
}

// convert adds the computed columns to a stored row.
func (w *watch) convert(stored []byte) ([]byte, *Violation, error) {
	old, _, err := keyspace.DecodeRow(stored, w.present)
	if err != nil {
		return nil, nil, err
	}
	// Each row has a meter of its own, so that it always converts with the same result.
	checks := w.meter
	w.meter = lang.Meter{Limit: rowConversionCost}
	defer func() { w.cost, w.meter = w.cost+w.meter.Used, checks }()
	stored, v, err := w.withValues(stored, old, false)
	if v != nil || err != nil || !slices.ContainsFunc(w.look.Conversions, func(c schema.Conversion) bool { return c.Column.Computed != nil }) {
		return stored, v, err
	}
	stored = slices.Clone(stored)
	next, _, err := keyspace.DecodeRow(stored, w.look.Table)
	if err != nil {
		return nil, nil, err
	}
	return w.withValues(stored, next, true)
}

// withValues stores the conversions of an old row, or with computed the computed columns of a new one.
func (w *watch) withValues(stored []byte, row value.Value, computed bool) (_ []byte, _ *Violation, err error) {
	w.ids, w.values = w.ids[:0], w.values[:0]
	size, t := 0, w.present
	if computed {
		t = w.look.Table
	}
	for i := range w.look.Conversions {
		c := &w.look.Conversions[i]
		var v value.Value
		var why error
		switch {
		case computed != (c.Column.Computed != nil):
			continue
		case computed:
			var cost uint64
			v, cost, why = c.Column.Compute(row)
			w.meter.Used += cost
		default:
			v, why = c.Eval(&w.frame, row)
		}
		if size += v.Size().Bytes; why == nil && size > program.MaxBytesWritten {
			why = fmt.Errorf("the result is larger than %d bytes", program.MaxBytesWritten)
		}
		if why != nil && computed {
			return nil, w.violation(c.Place(), keyText(t.KeyOf(nil, row)), "gets no value: %s", why.Error()), nil
		} else if why != nil {
			return nil, w.violation(c.Place(), keyText(t.KeyOf(nil, row)), "can't be converted: %s", why.Error()), nil
		}
		w.ids, w.values = append(w.ids, c.Column.ID), append(w.values, v)
	}
	w.meter.Used += uint64(size / 8)
	w.encoded, err = rows.With(w.encoded[:0], stored, w.ids, w.values)
	return w.encoded, nil, err
}

// reserveColumns keeps later columns from showing the values of an abandoned change.
func (m *Machine) reserveColumns(c *change) {
	if !c.what.Converts() {
		return
	}
	present := *m.compiled // readers share it
	present.Schema = present.Reserving(c.next.Schema)
	m.compiled = &present
	m.storeSchema(m.compiled)
}

// reviseRows gives a new _revision to the rows whose values differ from those under the old schema.
func (m *Machine) reviseRows(old *schema.Schema) {
	m.compiled.Revise(old, m.revision, func(table string) bool {
		return slices.ContainsFunc(m.drops.list, func(d *drop) bool { return d.Column == "" && d.Table.Name == table })
	})
}

// rememberConversions continues the history when the present schema has replaced old, which is nil at first.
func (m *Machine) rememberConversions(old *program.Compiled) {
	var before *schema.Schema
	if old != nil {
		before = old.Schema
	}
	switch {
	case m.format >= FormatTenants:
		m.compiled.RememberEvenly(before, m.revision, m.nowMillis, m.drops.keeps)
	case m.format >= FormatUpkeep || m.compiled.Language >= lang.UpkeepVersion:
		m.compiled.Remember(before, m.revision, m.nowMillis, m.drops.keeps)
	}
}
