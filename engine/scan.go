package engine

import (
	"bytes"
	"fmt"
	"slices"

	"lockstep/engine/keys"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// bounds are the keys that delimit a span in the store.
type bounds struct {
	low, high []byte // of the iterator
	// An entry of a unique index ends with the index's columns. If a span also restricts
	// the row's key, the store can't do that: rows are compared with these bounds of
	// index columns and key.
	from, to []byte // nil: no comparison is necessary
}

func spanBounds(t *schema.Table, span *program.Span) bounds {
	head, columns := keyspace.Prefix(keyspace.Rows, t.ID), len(t.Key)
	if span.Index != nil {
		head, columns = keyspace.Prefix(keyspace.Indexes, span.Index.ID), len(span.Index.Columns)
	}
	end := func(tail []value.Value) []byte {
		return keys.AppendTuple(keys.AppendTuple(bytes.Clone(head), span.Prefix), tail)
	}
	b := bounds{low: end(span.From)}
	if span.To != nil {
		b.high = end(span.To)
	} else {
		b.high = keyspace.PrefixEnd(end(nil))
	}
	n := len(span.Prefix)
	if span.Index == nil || !span.Index.Unique || n+max(len(span.From), len(span.To)) <= columns {
		return b
	}
	// The entry of a row without nulls has only the index's columns. The store delimits
	// the span by these, and within compares the rest.
	cut := func(tail []value.Value) (key []byte, shorter bool) {
		all := append(append([]value.Value{}, span.Prefix...), tail...)
		if len(all) > columns && !slices.ContainsFunc(all[:columns], value.Value.IsNull) {
			all, shorter = all[:columns], true
		}
		return keys.AppendTuple(bytes.Clone(head), all), shorter
	}
	b.from, b.to = b.low, b.high
	b.low, _ = cut(span.From)
	high, shorter := cut(span.To)
	if b.high = high; shorter || span.To == nil {
		b.high = keyspace.PrefixEnd(high)
	}
	return b
}

// within reports whether a row that was found through a unique index lies in the span.
func (b *bounds) within(x *schema.Index, t *schema.Table, row value.Value) bool {
	if b.from == nil {
		return true
	}
	full := keyspace.Prefix(keyspace.Indexes, x.ID)
	for _, c := range x.Columns {
		full = keys.Append(full, row.Field(c))
	}
	full = keyspace.AppendTuple(full, t.KeyOf(nil, row))
	return bytes.Compare(full, b.from) >= 0 && bytes.Compare(full, b.to) < 0
}

// Scan visits the rows of a span as the present item sees them.
func (e *executor) Scan(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	e.parts.scan(t)
	expired := func(row value.Value) (bool, error) { return e.expired(t, row), nil }
	return scanLive(t, expired, &e.meter, visit, func(visit func(value.Value) bool) error { return e.scanStored(t, span, visit) })
}

// scanStored includes expired rows, and marks nothing.
func (e *executor) scanStored(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	b := spanBounds(t, span)
	if span.Index == nil {
		return e.rows.ScanRows(t, b.low, b.high, span.Desc, visit)
	}
	var rowKey []byte
	return e.rows.ScanEntries(b.low, b.high, span.Desc, func(_, tuple []byte) (bool, error) {
		rowKey = append(keyspace.AppendPrefix(rowKey[:0], keyspace.Rows, t.ID), tuple...)
		s, err := e.rows.Row(t, rowKey)
		if err != nil {
			return false, err
		}
		if s.Row.IsNull() {
			return false, fmt.Errorf("%w: an entry of an index of table %s leads to no row", keyspace.ErrCorrupt, t.Name)
		}
		return !b.within(span.Index, t, s.Row) || visit(s.Row), nil
	})
}

// Scan visits the rows of a span at the view's revision.
func (v *View) Scan(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	expired := func(row value.Value) (bool, error) { return v.expired(t, row) }
	return scanLive(t, expired, v.meter, visit, func(visit func(value.Value) bool) error { return v.scanStored(t, span, visit) })
}

func (v *View) scanStored(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	b := spanBounds(t, span)
	if bytes.Compare(b.low, b.high) >= 0 {
		return nil
	}
	it := v.reader.NewIter(b.low, b.high)
	start, next := keyspace.Iterator.First, keyspace.Iterator.Next
	if span.Desc {
		start, next = keyspace.Iterator.Last, keyspace.Iterator.Prev
	}
	for ok := start(it); ok; ok = next(it) {
		row, err := v.scannedRow(t, span.Index, it.Value())
		if err != nil {
			return keyspace.Close(it, err)
		}
		if b.within(span.Index, t, row) && !visit(row) {
			break
		}
	}
	return keyspace.Close(it, it.Err())
}

// scannedRow decodes a stored row or, with an index, reads the row that an entry leads to.
func (v *View) scannedRow(t *schema.Table, x *schema.Index, raw []byte) (value.Value, error) {
	if x == nil {
		row, _, err := keyspace.DecodeRow(raw, t)
		if err != nil {
			return row, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
		}
		return row, nil
	}
	v.key = append(keyspace.AppendPrefix(v.key[:0], keyspace.Rows, t.ID), raw...)
	row, _, err := keyspace.ReadRow(v.reader, t, v.key, &v.buf)
	if err == nil && row.IsNull() {
		err = fmt.Errorf("%w: an entry of an index of table %s leads to no row", keyspace.ErrCorrupt, t.Name)
	}
	return row, err
}
