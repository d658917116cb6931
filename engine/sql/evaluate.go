package sql

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/keys"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// maxKeptWrites limits the compiled statements that a Pool keeps, in bytes.
const maxKeptWrites = 4 << 20

type writeKey struct {
	schema      *program.Compiled
	outline     *tree.Outline
	group, text string
	batched     bool
}

// Evaluated is a transaction that a node has evaluated.
type Evaluated struct {
	program.Typed
	Cost    uint64   // in the units of queries
	Preview *Preview // nil unless it was asked for
}

// evaluation is one attempt at a transaction.
type evaluation struct {
	Options
	pool  *Pool
	draft *engine.Draft

	cost, polled, rowsRead uint64 // without the open query

	// These belong to the present statement.
	*write
	args     *arguments
	result   []Column        // of its last query for RETURNING
	seen     []kindSet       // as in Rows, for all of them
	usage    *StatementUsage // a forecast shares it
	numbered bool            // one of its rows gets a number from a sequence
}

// Evaluate runs the statements of a transaction on a draft, and returns what to log. What goes wrong because of
// rows or rights is an abort in there. An error that no rows could prevent is a *program.Refusal. With preview,
// it also looks at all rows that batches would change.
func (p *Pool) Evaluate(d *engine.Draft, tx *Transaction, o Options, preview bool) (done Evaluated, err error) {
	e := &evaluation{Options: o, pool: p, draft: d, usage: new(StatementUsage)}
	if tx.Batches != nil && tx.Batches.Abandon != "" {
		err = e.abandon(tx.Batches.Abandon)
	}
	for i := 0; i < len(tx.Statements) && err == nil; i++ {
		s := &tx.Statements[i]
		switch err = e.begin(s, tx.Batches != nil); {
		case err != nil:
		case tx.Batches != nil:
			done.Preview, err = e.batch(s, tx.Batches, preview)
		case e.table == nil:
			err = e.query(s.Request)
		default:
			err = e.change()
		}
		e.reportUsage(err)
		err = inStatement(i, err)
	}
	done.Typed, err = d.Typed(err)
	done.Keyed, done.Cost = tx.ID, e.cost
	return done, err
}

// begin compiles a statement and checks its parameters.
func (e *evaluation) begin(s *Statement, batched bool) (err error) {
	e.result, e.seen, e.numbered = nil, nil, false
	e.write, err = e.pool.compileWrite(e.draft.View().Compiled(), Options{Group: e.Group, Access: e.access, Poll: e.charge}, s.Text, batched)
	if err == nil && e.table != nil { // compiling checks that too, but the Pool may have the statement already
		_, err = e.access(e.table)
	}
	switch {
	case err != nil:
		e.draft.Begin(nil, false, -1)
		return e.asAbort(err, false)
	case e.table == nil && batched:
		return invalid("only an UPDATE or a DELETE runs in batches")
	case e.table == nil && s.Expect >= 0:
		return invalid("a SELECT changes no rows: leave out expect_changes")
	}
	if e.draft.Begin(e.table, e.kind == program.Delete, s.Expect); e.table == nil {
		return nil
	}
	if e.args, err = s.numbered(e.params); err != nil {
		return err
	}
	if err := spellBools(e.args.values, e.asJSON, e.uses); err != nil {
		return err
	}
	for _, d := range e.checked() {
		if d == nil || err != nil {
			continue
		}
		var rows *Rows
		if rows, err = e.open(d.request(e.args, nil), e.access); err == nil {
			if d == e.computed {
				e.result = rows.Columns()
			}
			e.close(rows)
		}
	}
	return e.asAbort(err, false)
}

// compileWrite keeps the statements that it has compiled. It uses only the Group, the Access and the Poll of its options.
func (p *Pool) compileWrite(compiled *program.Compiled, o Options, text string, batched bool) (*write, error) {
	text = strings.TrimPrefix(text, "\ufeff")
	key := writeKey{compiled, compiled.Doc.Outline(), o.Group, text, batched}
	p.mu.Lock()
	w := p.writes[key]
	p.mu.Unlock()
	if w != nil {
		return w, nil
	}
	if o.Poll != nil {
		if err := o.Poll(compileCost(text[:min(len(text), maxTextBytes)])); err != nil {
			return nil, err
		}
	}
	if err := refuseMisread(text); err != nil {
		return nil, err
	}
	text = strings.Clone(text) // it may be a part of its request
	key.text = text
	c := &conn{schema: compiled, outline: key.outline, run: &run{Options: o}}
	w, err := c.compileWrite(text, batched)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	size := len(text) + 32*len(w.omitted) + len(w.shape) + w.direct.bytes() + 100
	for _, d := range append(w.checked(), w.rows, w.count) {
		size += d.bytes()
	}
	if p.writeBytes += size; p.writes == nil || p.writeBytes > maxKeptWrites {
		p.writes, p.writeBytes = map[writeKey]*write{}, size
	}
	p.writes[key] = w
	return w, nil
}

// access checks the right to read a table. The log checks it again.
func (e *evaluation) access(t *schema.Table) (visible engine.RowFilter, err error) {
	if e.Access != nil {
		visible, err = e.Access(t)
	}
	if e.draft.Use(t, visible != nil || err != nil); visible != nil {
		e.draft.Restrict(t, visible)
	}
	return visible, err
}

// asAbort turns an error that rows or rights may have caused into an abort. If it came while rows were read, any may.
func (e *evaluation) asAbort(err error, reading bool) error {
	if abort := access.Denied(err); abort != nil {
		return abort
	}
	if c, ok := errors.AsType[crash](err); ok {
		return refusal(503, "unavailable", "%s; nothing was written, and another node may succeed", c.Detail)
	}
	if r, ok := errors.AsType[*program.Refusal](err); ok && (reading && r.Status < 500 || r.Status == 403 || r.Status == 409) {
		return &program.Abort{Code: r.Code, Message: r.Detail}
	}
	return err
}

func (e *evaluation) open(r *Request, access func(*schema.Table) (engine.RowFilter, error)) (*Rows, error) {
	if err := e.charge(seekCost + uint64(len(r.Text))); err != nil { // it may have to be prepared
		return nil, err
	}
	o := e.Options
	o.unmerged = true                           // transactions read too few rows to pay for it
	if o.inTransaction = true; e.byKey == nil { // the windows of a batch have their own limit
		o.rowsBefore = e.rowsRead
	}
	if r.derived != nil && r.derived.hasSubquery {
		o.subqueryView = e.draft.ViewBeforeStatement
	}
	if o.Access = access; e.Poll != nil {
		o.Poll = func(cost uint64) error { return e.Poll(e.cost + cost) }
	}
	rows, err := e.pool.Query(e.draft.View(), r, o)
	if ended := e.draft.ReadErr(); err == nil && ended != nil {
		rows.Close()
		return nil, ended
	}
	return rows, err
}

func (e *evaluation) close(rows *Rows) {
	e.noteUsage(rows)
	e.cost, e.rowsRead = e.cost+rows.Cost(), e.rowsRead+rows.run.rowsRead
	rows.Close()
}

// each visits the rows of a query. With own, that is about one row, and sees the writes of the present statement.
func (e *evaluation) each(r *Request, own bool, visit func(*Rows) error) error {
	rows, err := e.open(r, func(t *schema.Table) (engine.RowFilter, error) {
		visible, err := e.access(t)
		if err == nil {
			err = e.draft.Read(t, own)
		}
		return visible, err
	})
	if err != nil {
		return e.asAbort(err, own)
	}
	defer e.close(rows)
	// The first step may prepare the statement again for another plan, so the draft can end there too.
	for err == nil && rows.Next() && e.draft.ReadErr() == nil {
		err = visit(rows)
	}
	if ended := e.draft.ReadErr(); ended != nil {
		return e.asAbort(ended, true)
	}
	if r.derived == nil || r.derived == e.computed {
		for i, kinds := range e.seen { // RETURNING has a query for each row
			rows.seen[i] |= kinds
		}
		e.result, e.seen = rows.Columns(), rows.seen
	}
	return e.asAbort(cmp.Or(err, rows.Err()), true)
}

// query runs a SELECT.
func (e *evaluation) query(r *Request) error {
	if err := e.each(r, false, func(rows *Rows) error { return e.draft.Return(rows.Values()) }); err != nil {
		return err
	}
	var columns []program.ResultColumn
	for _, c := range e.result {
		columns = append(columns, program.ResultColumn(c))
	}
	return e.draft.End(columns, nil)
}

// newRow is a row to write.
type newRow struct {
	fields []value.Value
	given  []bool
	misfit string // why it can't be written
	// These are empty in an insert.
	key      string // encoded
	revision int64  // only in a batch
}

func (e *evaluation) emptyRow() newRow {
	return newRow{fields: make([]value.Value, len(e.table.Columns)), given: make([]bool, len(e.table.Columns))}
}

// read returns a row of a derived statement.
func (e *evaluation) read(into []target, values []value.Value, misfit string, inserts bool) newRow {
	row := e.emptyRow()
	if last := len(into) - 1; last >= 0 && into[last].column == e.table.RevisionIndex() {
		row.revision, into = values[last].Int(), into[:last]
	}
	row.misfit = cmp.Or(misfit, fill(into, values, row.fields, row.given, inserts))
	if !inserts {
		row.key = string(keys.AppendTuple(make([]byte, 0, 64), values[:len(e.table.Key)]))
	}
	return row
}

// bytes returns roughly the most that it takes in the log.
func (r *newRow) bytes() (n int) {
	for _, v := range r.fields {
		n += v.Size().Bytes + 9*v.Size().Nodes
	}
	return n + len(r.misfit)
}

var errTooManyRows = errors.New("the statement finds more rows than it may write")

// find appends all rows to write, before the first is written. It fails with errTooManyRows beyond the limits.
func (e *evaluation) find(found []newRow, most, mostBytes int) ([]newRow, error) {
	if e.rows == nil {
		e.usage.Shape = e.shape
		return append(found, e.emptyRow()), nil
	}
	places := map[string]int{}
	err := e.each(e.rows.request(e.args, nil), false, func(rows *Rows) error {
		into, values := givenIn(e.write, len(found), e.rows.into), givenIn(e.write, len(found), rows.Values())
		row := e.read(into, values, rows.misfit, e.kind == program.Insert)
		if at, again := places[row.key]; again {
			if !slices.EqualFunc(found[at].fields, row.fields, value.Equal) {
				found[at].misfit = "FROM has several rows with different values for the row " + program.KeyText(rows.Values()[:len(e.table.Key)]) +
					" of " + e.table.Name + ": add a condition, or group them"
			}
			found[at].misfit = cmp.Or(found[at].misfit, row.misfit)
			return nil
		}
		if found = append(found, row); e.joins {
			places[row.key] = len(found) - 1
		}
		if mostBytes -= row.bytes(); len(found) > most || mostBytes < 0 {
			return errTooManyRows
		}
		return nil
	})
	return found, err
}

// change runs an INSERT, UPDATE or DELETE.
func (e *evaluation) change() error {
	found, err := e.find(nil, program.MaxRowsRead, program.MaxBytesWritten)
	if errors.Is(err, errTooManyRows) {
		return program.OverBudget(e.draft.Step())
	}
	for i := 0; i < len(found) && err == nil; i++ {
		if row := &found[i]; e.upserts != nil && row.misfit == "" {
			err = e.upsert(row)
		} else {
			err = e.add(e.kind, row)
		}
	}
	if err != nil {
		return err
	}
	columns := slices.Clone(e.columns)
	for i, c := range e.result {
		columns[i].Type = c.Type
	}
	return e.draft.End(columns, e.plain)
}

// add writes a row, and returns the expressions of RETURNING for it.
func (e *evaluation) add(kind program.WriteKind, row *newRow) (err error) {
	if row.misfit != "" {
		return &program.Abort{Code: program.CodeEvaluationError, Message: row.misfit}
	}
	returnRow := func(fields []value.Value) error {
		return e.each(e.computed.request(e.args, fields), true, func(rows *Rows) error { return e.draft.Return(rows.Values()) })
	}
	if e.computed != nil && kind == program.Delete {
		err = returnRow(row.fields)
	}
	if err == nil {
		err = e.draft.Add(program.Write{Kind: kind}, row.fields, row.given)
	}
	if err != nil || e.computed == nil || kind == program.Delete {
		return err
	}
	written, err := e.draft.Flush()
	if err != nil {
		return err
	}
	return returnRow(written.Elems())
}
