package engine

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// These limits end a batch of a run early, so that other transactions wait only briefly.
// They are part of the meaning of the log.
const (
	overCost    = program.CostLimit / 5
	overRowCost = 50 // for each row, without the call
	overBytes   = 1 << 20
	overFailed  = 100
)

const overStep = "over"

// overBatch is one transaction of a run over a table. It calls a procedure for the next rows
// in key order and moves the cursor past them. The group has the only cursor, so repeated
// and concurrent batches never get the same row.
type overBatch struct {
	*program.Over
	program.OverBatch
	e         *executor
	entry     *entry.Batch
	item      *entry.Item
	nowMillis int64
	judgedAt  int64

	progress runProgress
	calls    int
	cost     uint64
	failed   []value.Value
}

func (e *executor) runOver(in *entry.Batch, it *entry.Item, o *program.Over, nowMillis, judgedAt int64) (value.Value, *program.Abort, error) {
	who := access.Who{Name: it.ID.Caller, Token: it.Token}
	if j := e.callers.judge; j != nil && !j.SeesAll(who, judgedAt, o.Table.Name) {
		return value.Value{}, &program.Abort{Code: access.Code, Step: overStep, Message: "a run needs the right to read all rows of " + o.Table.Name}, nil
	}
	b := overBatch{Over: o, OverBatch: o.Batch(e.frame.Slots[0]), e: e, entry: in, item: it, nowMillis: nowMillis, judgedAt: judgedAt}
	var abort *program.Abort
	var err error
	if b.progress, err = loadRun(&e.rows, o); err == nil && b.Rows > 0 {
		abort, err = b.run()
	}
	e.meter.Used = b.cost
	return b.progress.result(b.failed), abort, err
}

// run starts or continues the run that the batch names.
func (b *overBatch) run() (*program.Abort, error) {
	p, constants := &b.progress, string(value.AppendJSON(nil, b.Constants))
	switch {
	case b.Run == p.number+1:
		*p = runProgress{number: b.Run, marks: cmp.Or(p.marks, b.e.Revision()), constants: constants, time: b.e.tx.Now}
		// An empty table leaves no record, because only a call proves the right to start a run.
		if err := b.findEnd(); err != nil || p.end == "" {
			p.done = true
			return nil, err
		}
	case b.Run != p.number:
		return runConflict("the latest run is number %d, not %d", p.number, b.Run), nil
	case constants != p.constants:
		return runConflict("the run was started with other params: %.200s", p.constants), nil
	case p.done:
		p.save(&b.e.rows, b.Over) // under the new name, if the procedure was renamed
		return nil, nil
	}
	abort, err := b.visit()
	p.time = b.e.tx.Now
	p.save(&b.e.rows, b.Over)
	return abort, err
}

func runConflict(format string, args ...any) *program.Abort {
	return &program.Abort{Code: program.CodeConflict, Step: overStep, Message: fmt.Sprintf(format, args...)}
}

// findEnd limits the run to the present last key, so that it ends although the table grows.
func (b *overBatch) findEnd() error {
	all := spanBounds(b.Table, &program.Span{})
	return b.e.scanRows(b.Table, &all, true, func(row value.Value) bool {
		b.progress.end = string(keyspace.AppendTuple(nil, b.Table.KeyOf(nil, row))) + "\x00"
		return false
	})
}

// nextKeys returns the keys of the batch, and whether more may follow.
func (b *overBatch) nextKeys() (keys [][]value.Value, more bool, err error) {
	at := func(tuple string) []byte { return append(keyspace.Prefix(keyspace.Rows, b.Table.ID), tuple...) }
	size := 0
	err = b.e.scanRows(b.Table, &bounds{low: at(b.progress.next), high: at(b.progress.end)}, false, func(row value.Value) bool {
		keys, size = append(keys, b.Table.KeyOf(nil, row)), size+row.Size().Bytes+8*row.Size().Nodes
		more = len(keys) == b.Rows || size > overBytes
		return !more
	})
	b.cost += uint64(len(keys)*overRowCost + size/16)
	return keys, more, err
}

// visit calls the procedure for the rows of the batch. An abort concerns the whole batch.
func (b *overBatch) visit() (*program.Abort, error) {
	keys, more, err := b.nextKeys()
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		if b.calls > 0 && b.cost > overCost || len(b.failed) == overFailed {
			return nil, nil
		}
		tuple := string(keyspace.AppendTuple(nil, key))
		switch abort, err := b.row(key, tuple); {
		case err != nil:
			return nil, err
		case abort == nil:
		case abort.Code == access.Code: // never skipped: a caller without rights must not move the cursor
			return &program.Abort{Code: abort.Code, Step: abort.Step, Message: fmt.Sprintf("row %s: %.200s", program.KeyText(key), abort.Message)}, nil
		case abort.Code == program.CodeCostExceeded && b.calls > 1:
			return nil, nil // in the next batch, the row has the limits for itself
		default:
			if b.failed = append(b.failed, failedRow(key, abort)); !b.SkipFailed {
				return nil, nil
			}
			b.progress.skipped++
		}
		b.progress.next = tuple + "\x00"
	}
	if more {
		return nil, nil
	}
	b.progress.next = b.progress.end
	return nil, b.progress.finish(&b.e.rows)
}

// row calls the procedure, unless an earlier call has deleted or inserted the row.
func (b *overBatch) row(key []value.Value, tuple string) (*program.Abort, error) {
	row, err := b.e.Get(b.Table, key)
	if err != nil || row.IsNull() {
		return nil, err
	}
	mark, err := b.e.rows.Entry(b.progress.markKey(tuple))
	if err != nil || bytes.Equal(mark, b.progress.mark()) {
		return nil, err
	}
	return b.call(row, tuple)
}

// call runs the procedure with the caller's rights. It undoes a call that aborts.
func (b *overBatch) call(row value.Value, tuple string) (*program.Abort, error) {
	e, p := b.e, &b.progress
	before, limits := e.savepoint(), e.limits
	e.prepare(b.entry, b.item, b.Procedure, b.Params(row, b.Constants), b.nowMillis)
	e.limits = limits
	b.calls++
	e.tx.ID += "/" + strconv.Itoa(b.calls) // tx.uuid and tx.random are derived from it
	_, abort, err := e.runFor(b.item, b.Procedure, b.judgedAt)
	b.cost += e.meter.Used
	if abort != nil || err != nil {
		e.rollbackTo(before)
		return abort, err
	}
	p.called++
	for _, u := range e.rows.Changes(before.rows) {
		if at := u.Slot.Key[keyspace.PrefixBytes:]; u.OldRevision == 0 && keyspace.NumberOf(u.Slot.Key) == b.Table.ID && tuple < at && at < p.end {
			e.rows.SetEntry(p.markKey(at), p.mark())
		}
	}
	return nil, nil
}
