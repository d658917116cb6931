package sql

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"lockstep/engine"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// DefaultMaxRows is the default limit on the rows that one statement reads.
const DefaultMaxRows = 100_000_000

// spillBytes is the memory of one statement for sorts, temporary tables and joins.
const spillBytes = 128 << 20

// Costs are in the units of queries, so that the same limits apply to both.
const (
	rowCost  = 10
	seekCost = 100
	// progressCost is for the 1,000 instructions between two calls of SQLite's progress handler.
	progressCost = 1000
	// bytesPerCost makes a statement heavy if it uses much memory.
	bytesPerCost = 4
	// copiedPerCost is the number of bytes of a value that cost one unit to copy.
	copiedPerCost = 64
	// compiledByteCost is for each byte of a statement in each stage of compiling it: parsing, and adapting.
	compiledByteCost = 5
	// pollEvery is the cost between two calls of Options.Poll.
	pollEvery = 2000
	// yieldAfter is the cost from which a statement yields the processor: about the 10 ms of a time slice in Go.
	yieldAfter = 250_000
	// yieldEvery is the number of calls of the progress handler between two yields.
	yieldEvery = 16
)

// Options say where one statement runs, and limit it.
type Options struct {
	// Group is the name that may stand before a table, as in bank.accounts.
	Group string
	// Now is the time of 'now'. If it is zero, the machine's clock tells the time.
	Now time.Time
	// MaxRows limits the rows that it reads. 0 means no limit.
	MaxRows uint64
	// Poll is called many times per millisecond with the cost so far. It may block. Its error
	// ends the statement and is returned unchanged.
	Poll func(cost uint64) error
	// Access is called once for each table of the statement. It returns an error if the caller
	// may not read the table, and a filter if the caller may read only some rows.
	Access func(*schema.Table) (engine.RowFilter, error)
	// IsIdle reports whether a long scan may use a second core at present. If it is nil, none does.
	IsIdle func() bool
	// Ended is called after each statement of a transaction, also one that fails. So the caller can take its time.
	Ended func(StatementUsage)
	// TypedExpressions lets bools, durations and json keep their types in the expressions and unions of a result.
	// From lang.SafetyVersion on, they always do.
	TypedExpressions bool

	byKey         *schema.Table       // is read without its indexes, for a batch
	rereadsByKey  bool                // that applies only to its name with the writtenPrefix
	subqueryView  func() *engine.View // for all tables without the writtenPrefix; nil: the usual view
	isStrict      bool                // the group has lang.SafetyVersion
	inTransaction bool
	rowsBefore    uint64      // that the transaction has read
	merging       mergeBudget // zero: the usual one
	unmerged      bool        // SQLite gets each row by itself

	random *randomSource // nil outside of transaction functions
}

// run is the state of one execution of a statement.
type run struct {
	Options
	view      *engine.View
	statement *statement
	explain   bool
	derived   *derived // nil unless it is a part of a statement that writes
	filters   map[*schema.Table]engine.RowFilter
	args      []value.Value // of the statement's params
	joins
	choosing

	rowsRead, cost, polled uint64
	memory                 int
	wanted                 int    // the most memory that it has asked for
	outOfMemory            bool   // it has asked for too much since it began anew
	hasBorrowed            bool   // merged rows have taken some memory
	bulk                   uint64 // the part of cost that is for bytes
	lateCalls              uint64 // of the progress handler, since the cost has reached yieldAfter
	// err is the first error of our callbacks. SQLite would pass on only its text.
	err error
}

func (r *run) fail(err error) error {
	r.err = cmp.Or(r.err, err)
	return err
}

func (r *run) charge(cost uint64) error {
	if r.cost += cost; r.cost-r.polled >= pollEvery && r.Poll != nil && r.err == nil {
		r.polled, r.err = r.cost, r.Poll(r.cost)
	}
	return r.err
}

// compileCost is charged before a stage begins, because nothing can interrupt it.
func compileCost(text string) uint64 { return compiledByteCost * uint64(len(text)) }

// chargeBulk is for work on many bytes, which makes SQLite's own memory grow.
func (r *run) chargeBulk(cost uint64) error {
	r.bulk += cost
	return r.charge(cost)
}

func (r *run) countRow() error {
	switch r.rowsRead++; {
	case r.MaxRows == 0 || r.rowsBefore+r.rowsRead <= r.MaxRows:
	case r.inTransaction:
		return overLimit("the statements read more than %d rows: add a condition on a key or an index, "+
			"use lockstep sql --write --batches, or raise the setting sql_max_rows", r.MaxRows)
	default:
		return overLimit("the statement reads more than %d rows: add a condition on a key or an index, "+
			"stream the result (Accept: application/x-ndjson), or raise the setting sql_max_rows", r.MaxRows)
	}
	return r.charge(rowCost)
}

func (r *run) reserve(bytes int) error {
	r.wanted = max(r.wanted, r.memory+bytes)
	if r.memory+bytes > spillBytes {
		r.outOfMemory = true
		return r.fail(overLimit("the statement needs more than %d MiB to sort, group or join: "+
			"select fewer columns or rows, add a limit, or add an index on those columns", spillBytes>>20))
	}
	r.memory += bytes
	return r.chargeBulk(uint64(bytes / bytesPerCost))
}

// filter checks the caller's access to a table.
func (r *run) filter(t *schema.Table) (engine.RowFilter, error) {
	if f, known := r.filters[t]; known || r.Access == nil {
		return f, nil
	}
	f, err := r.Access(t)
	if err != nil {
		return nil, err
	}
	if r.filters == nil {
		r.filters = map[*schema.Table]engine.RowFilter{}
	}
	r.filters[t] = f
	return f, nil
}

// checkAccess fails unless the caller may read all tables of the statement.
func (r *run) checkAccess() error {
	for _, t := range r.statement.tables {
		if _, err := r.filter(t); err != nil {
			return r.fail(err)
		}
	}
	return nil
}

// open is the only way in which a statement gets rows.
func (r *run) open(t *table, x *schema.Index) (*engine.Cursor, error) {
	visible, err := r.filter(t.Table)
	if err != nil {
		return nil, err
	}
	c := t.view().Cursor(t.Table, x, visible, r.countRow)
	c.ReadAhead(r.IsIdle)
	if r.statement.mentions[t.Name] > 1 && !t.isWritten { // a subquery often reads the same rows, for example for their total
		c.Share(&r.shared)
	}
	return c, nil
}

// progress is SQLite's progress handler. The library offers that only as calls of a context's Err.
type progress struct {
	context.Context
	conn *conn
}

func (p progress) Err() error {
	if p.conn.stepping { // the library also asks before each row of the result
		p.conn.stepping = false
		return p.conn.run.charge(rowCost)
	}
	p.conn.run.yieldIfLong()
	return p.conn.run.charge(progressCost)
}

// yieldIfLong lets other goroutines go ahead of a long statement. A short one never yields, because
// that wakes an idle processor, which takes up to a tenth of its time.
func (r *run) yieldIfLong() {
	if r.cost < yieldAfter {
		return
	}
	r.lateCalls++
	if r.lateCalls%yieldEvery == 0 {
		runtime.Gosched()
	}
}
