package engine

import (
	"bytes"
	"fmt"
	"iter"
	"slices"

	"lockstep/engine/keys"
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
	head, columns := prefixKey(spaceRows, t.ID), len(t.Key)
	if span.Index != nil {
		head, columns = prefixKey(spaceIndexes, span.Index.ID), len(span.Index.Columns)
	}
	end := func(tail []value.Value) []byte {
		return keys.AppendTuple(keys.AppendTuple(bytes.Clone(head), span.Prefix), tail)
	}
	b := bounds{low: end(span.From)}
	if span.To != nil {
		b.high = end(span.To)
	} else {
		b.high = prefixEnd(end(nil))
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
		b.high = prefixEnd(high)
	}
	return b
}

// within reports whether a row that was found through a unique index lies in the span.
func (b *bounds) within(x *schema.Index, t *schema.Table, row value.Value) bool {
	if b.from == nil {
		return true
	}
	full := prefixKey(spaceIndexes, x.ID)
	for _, c := range x.Columns {
		full = keys.Append(full, row.Field(c))
	}
	full = appendTuple(full, t.KeyOf(nil, row))
	return bytes.Compare(full, b.from) >= 0 && bytes.Compare(full, b.to) < 0
}

// Scan visits the rows of a span as the present item sees them.
func (e *executor) Scan(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	if e.rows.fork != nil {
		return errNeedsOrder
	}
	b := spanBounds(t, span)
	e.rows.order()
	expired := func(row value.Value) (bool, error) { return e.expired(t, row), nil }
	return scanLive(t, expired, &e.meter, visit, func(visit func(value.Value) bool) error {
		if span.Index == nil {
			return e.scanRows(t, &b, span.Desc, visit)
		}
		return e.scanIndex(t, &b, span, visit)
	})
}

// scanRows merges the rows of the store with changed rows.
func (e *executor) scanRows(t *schema.Table, b *bounds, desc bool, visit func(value.Value) bool) error {
	e.parts.scan(t)
	return merge(e.rows.store, b, desc, &e.rows.gaps, e.rows.rowsBetween(b, desc), func(over changedRow, key, raw []byte) (bool, error) {
		if over.deleted {
			return true, nil
		}
		if over.key != "" {
			key = keyBytesOf(over.key)
		}
		if s := e.rows.find(key); s != nil {
			return visit(s.row), nil
		}
		if over.key != "" {
			raw = e.rows.record(e.rows.locate(key)).row()
		}
		row, _, err := e.rows.decode(t, key, raw)
		return err == nil && visit(row), err
	})
}

// scanIndex merges the entries of an index with changed ones and reads the row of each.
func (e *executor) scanIndex(t *schema.Table, b *bounds, span *program.Span, visit func(value.Value) bool) error {
	e.parts.scan(t)
	var rowKey []byte
	return merge(e.rows.store, b, span.Desc, &e.rows.gaps, e.rows.entriesBetween(b, span.Desc), func(over *indexSlot, _, tuple []byte) (bool, error) {
		if over != nil {
			if over.value == nil {
				return true, nil
			}
			tuple = over.value
		}
		rowKey = append(appendPrefix(rowKey[:0], spaceRows, t.ID), tuple...)
		s, err := e.slotAt(t, rowKey)
		if err != nil {
			return false, err
		}
		if s.row.IsNull() {
			return false, fmt.Errorf("%w: an entry of an index of table %s leads to no row", errState, t.Name)
		}
		return !b.within(span.Index, t, s.row) || visit(s.row), nil
	})
}

// Scan visits the rows of a span at the view's revision.
func (v *View) Scan(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	expired := func(row value.Value) (bool, error) { return v.expired(t, row) }
	return scanLive(t, expired, v.meter, visit, func(visit func(value.Value) bool) error { return v.scanStored(t, span, visit) })
}

func (v *View) scanStored(t *schema.Table, span *program.Span, visit func(value.Value) bool) error {
	b := spanBounds(t, span)
	nothing := func(func(changedRow) bool) {}
	return merge(v.reader, &b, span.Desc, nil, nothing, func(_ changedRow, _, raw []byte) (bool, error) {
		if span.Index == nil {
			row, _, err := decodeRow(raw, t)
			if err != nil {
				return false, fmt.Errorf("row of table %s is damaged: %w", t.Name, err)
			}
			return visit(row), nil
		}
		v.key = append(appendPrefix(v.key[:0], spaceRows, t.ID), raw...)
		row, _, err := readRow(v.reader, t, v.key, &v.buf)
		if err == nil && row.IsNull() {
			err = fmt.Errorf("%w: an entry of an index of table %s leads to no row", errState, t.Name)
		}
		if err != nil {
			return false, err
		}
		return !b.within(span.Index, t, row) || visit(row), nil
	})
}

// keyed has a key in the store's order.
type keyed interface{ storeKey() string }

func (r changedRow) storeKey() string { return r.key }
func (s *indexSlot) storeKey() string { return s.key }

// merge iterates over the store and a sequence of changes in the same order. It yields
// each key once: with the change if there is one, otherwise with the store's value. A
// deletion is a change as well.
func merge[T keyed](r Reader, b *bounds, desc bool, g *gaps, over iter.Seq[T], yield func(over T, key, raw []byte) (bool, error)) error {
	if bytes.Compare(b.low, b.high) >= 0 {
		return nil
	}
	w := newWalk(r, b, desc, g)
	before := func(key string) bool { // reports whether the store's present key comes before
		c := bytes.Compare(w.it.Key(), []byte(key))
		return desc && c > 0 || !desc && c < 0
	}
	var none T
	var failed error
	more := true
	store := func() {
		more, failed = yield(none, w.it.Key(), w.it.Value())
		if more && failed == nil {
			w.next()
		}
	}
	for o := range over {
		key := o.storeKey()
		for w.ok && more && failed == nil && before(key) {
			store()
		}
		if !more || failed != nil {
			break
		}
		if more, failed = yield(o, nil, nil); !more || failed != nil {
			break
		}
		if w.ok && string(w.it.Key()) == key {
			w.next()
		}
	}
	for w.ok && more && failed == nil {
		store()
	}
	if failed != nil {
		return closeWith(w.it, failed)
	}
	return closeWith(w.it, w.it.Err())
}
