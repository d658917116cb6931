package engine

import (
	"bytes"
	"strconv"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// rowWalk takes a run over a table through the rows of one batch, in key order. A caller's runs
// (overBatch) and those of schedules (timerHost.Walk) differ in their rights, and in what an abort does.
type rowWalk struct {
	*program.Over
	e         *executor
	entry     *entry.Batch
	item      *entry.Item
	nowMillis int64

	progress runProgress
	calls    int
	cost     uint64
}

// findEnd limits the run to the present last key, so that it ends although the table grows.
func (w *rowWalk) findEnd() error {
	all := spanBounds(w.Table, &program.Span{})
	return w.e.rows.ScanRows(w.Table, all.low, all.high, true, func(row value.Value) bool {
		w.progress.end = string(keyspace.AppendTuple(nil, w.Table.KeyOf(nil, row))) + "\x00"
		return false
	})
}

// nextKeys returns the keys of the batch, and whether more may follow.
func (w *rowWalk) nextKeys(rows int) (keys [][]value.Value, more bool, err error) {
	at := func(tuple string) []byte { return append(keyspace.Prefix(keyspace.Rows, w.Table.ID), tuple...) }
	size := 0
	err = w.e.rows.ScanRows(w.Table, at(w.progress.next), at(w.progress.end), false, func(row value.Value) bool {
		keys, size = append(keys, w.Table.KeyOf(nil, row)), size+row.Size().Bytes+8*row.Size().Nodes
		more = len(keys) == rows || size > overBytes
		return !more
	})
	w.cost += uint64(len(keys)*overRowCost + size/16)
	return keys, more, err
}

// walk moves the cursor past up to some rows. It stops before one that visit doesn't pass.
func (w *rowWalk) walk(rows int, visit func(key []value.Value, tuple string) (passed bool, err error)) error {
	keys, more, err := w.nextKeys(rows)
	if err != nil {
		return err
	}
	for _, key := range keys {
		tuple := string(keyspace.AppendTuple(nil, key))
		if passed, err := visit(key, tuple); !passed || err != nil {
			return err
		}
		w.progress.next = tuple + "\x00"
	}
	if more {
		return nil
	}
	w.progress.next = w.progress.end
	return w.progress.finish(&w.e.rows)
}

// spent reports whether the batch has done enough.
func (w *rowWalk) spent() bool { return w.calls > 0 && w.cost > overCost }

// crowded reports whether earlier calls may have caused an abort. In the next batch, the row has
// the limits for itself.
func (w *rowWalk) crowded(a *program.Abort) bool {
	return a != nil && a.Code == program.CodeCostExceeded && w.calls > 1
}

// row returns null if the row has expired, or if an earlier call has deleted or inserted it.
func (w *rowWalk) row(key []value.Value, tuple string) (value.Value, error) {
	row, err := w.e.Get(w.Table, key)
	if err != nil || row.IsNull() {
		return row, err
	}
	if own, err := w.inserted(tuple); own || err != nil {
		return value.Value{}, err
	}
	return row, nil
}

// inserted reports whether a call of this run has inserted a row.
func (w *rowWalk) inserted(tuple string) (bool, error) {
	mark, err := w.e.rows.Entry(w.progress.markKey(tuple))
	return bytes.Equal(mark, w.progress.mark()), err
}

// prepare begins the next call.
func (w *rowWalk) prepare(params value.Value) {
	e, limits := w.e, w.e.limits
	e.prepare(w.entry, w.item, w.Procedure, params, w.nowMillis)
	e.limits = limits
	w.calls++
	e.tx.ID += "/" + strconv.Itoa(w.calls) // tx.uuid and tx.random are derived from it
}

// called counts a call that has committed, and marks the rows that it has inserted ahead of it.
func (w *rowWalk) called(before savepoint, tuple string) {
	p := &w.progress
	p.called++
	for _, u := range w.e.rows.Changes(before.rows) {
		if at := u.Slot.Key[keyspace.PrefixBytes:]; u.OldRevision == 0 && keyspace.NumberOf(u.Slot.Key) == w.Table.ID && tuple < at && at < p.end {
			w.e.rows.SetEntry(p.markKey(at), p.mark())
		}
	}
}
