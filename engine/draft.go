package engine

import (
	"cmp"
	"errors"
	"regexp"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// DraftOptions has what the log's entry would give a transaction.
type DraftOptions struct {
	ID         entry.ID // zero if it has none yet
	TimeMillis int64
	Seed       [16]byte
	Access     uint64 // the print of the access table by which the node hides rows
	Caller     access.Who
	Restricted bool // the caller has fewer rights than a writer
	// BeganMillis is 0 unless it is a transaction function. Its defaults have this time in every evaluation.
	BeganMillis int64
}

// Draft is a SQL transaction while a node evaluates it on a snapshot. It records what its View reads, and
// collects the writes. Those run on a scratch state only if something reads them, so values that the engine
// gives to rows, such as the numbers of sequences, usually cause no conflict. It checks no rights, because the log does.
//
// After an error from Flush or End, only Typed may be called. After one from Read, Read may be called too.
// It is not safe for concurrent use.
type Draft struct {
	DraftOptions
	base, view *View
	reads      readSet
	lookedUp   readSet
	visible    map[*schema.Table]RowFilter
	changes    changedKeys
	window     *window // nil unless it is a batch

	ev         program.Evaluation
	statements []*draftStatement
	atLimit    bool
	readErr    error // of Read, whose callers may go on
	applied    int   // statements that the scratch state has in full
	rows, size int   // of all writes and results
	rebuilt    int   // changes that were noted again after a function's rollbacks

	scratch  *executor // nil until it is needed
	run      *program.SQLRun
	defaults lang.Meter
}

type draftStatement struct {
	program.Statement
	table   *program.SQLTable
	reach   []*schema.Table // that it may change
	pending []draftWrite    // not in Writes yet
	ended   bool
	undone  bool // by a function

	before  program.Savepoint // nil until the scratch state has begun it
	earlier *changedKeys      // by the statements before it; set with before
	effects map[*schema.Table][]byte
	seen    []*schema.Table // its changes of these must be the same in the log
}

type draftWrite struct {
	program.Write
	number int // in the transaction, from 1
	fields []value.Value
	given  []bool
}

// ErrDraftEnded means that only the log can tell what becomes of a transaction.
var ErrDraftEnded = errors.New("a statement has aborted on the node")

// Draft begins a transaction. The view must have a schema.
func (v *View) Draft(o DraftOptions) *Draft {
	if o.BeganMillis != 0 { // a function sees reads and writes before any certification, so rows must expire alike for both
		v.ExpectTime(o.TimeMillis)
	}
	d := &Draft{DraftOptions: o, base: v, view: v.Clone(), defaults: lang.Meter{Limit: program.CostLimit}}
	d.view.reader, d.view.draft = draftReader{v.reader, &d.changes}, d
	d.ev.Access = o.Access
	return d
}

// View shows the snapshot with the writes so far, for the tables that were passed to Read.
func (d *Draft) View() *View { return d.view }

// ViewBeforeStatement is like View, but has no writes of the present statement.
func (d *Draft) ViewBeforeStatement() *View {
	s := d.present()
	if s.before == nil {
		return d.view
	}
	v := d.view.Clone()
	v.reader = draftReader{d.base.reader, s.earlier}
	return v
}

// Committed returns the view without the writes of a Draft. Its reads are not recorded.
func (v *View) Committed() *View {
	if v.draft != nil {
		return v.draft.base
	}
	if r, records := v.reader.(recordingReader); records {
		v = v.Clone()
		v.reader, v.reads = r.Reader, nil
	}
	return v
}

// Use notes that the caller needs the right to read a table. filtered says that it sees only some rows.
func (d *Draft) Use(t *schema.Table, filtered bool) {
	d.place(t)
	d.ev.Filtered = d.ev.Filtered || filtered
}

// Restrict ends the evaluation when the scratch state gets a row of a table that the caller can't see. The log
// refuses that row. If the evaluation went on, its end would show that no hidden row was in the way.
func (d *Draft) Restrict(t *schema.Table, visible RowFilter) {
	if d.visible == nil {
		d.visible = map[*schema.Table]RowFilter{}
	}
	d.visible[t] = visible
}

// LookedUp notes a row of the snapshot on which the caller's rights depend. The log certifies it like any other read.
func (d *Draft) LookedUp(t *schema.Table, key []byte) { d.lookedUp.add(t, key, nil) }

func (d *Draft) place(t *schema.Table) int {
	at := slices.IndexFunc(d.ev.Tables, func(used *program.SQLTable) bool { return used.Table == t })
	if at < 0 {
		at, d.ev.Tables = len(d.ev.Tables), append(d.ev.Tables, &program.SQLTable{Table: t})
	}
	return at
}

// Read prepares the view for reads of a table. With own, they may see the writes of the present statement.
//
// Its first error is final. A statement also asks for tables just to word a hint, and then ignores the errors.
func (d *Draft) Read(t *schema.Table, own bool) error {
	if d.readErr == nil {
		d.readErr = d.flushWritesOf(t, own)
	}
	return d.readErr
}

// ReadErr returns the first error of Read. A statement must not go on after it.
func (d *Draft) ReadErr() error { return d.readErr }

func (d *Draft) flushWritesOf(t *schema.Table, own bool) error {
	for i, s := range d.statements {
		if s.undone {
			continue
		}
		if (s.ended || own) && slices.Contains(s.reach, t) && (s.before != nil || len(s.pending) > 0) {
			if !slices.Contains(s.seen, t) {
				s.seen = append(s.seen, t)
			}
			if _, err := d.flush(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// Begin starts a statement that writes a table, or with nil one that only reads. expect is -1 or its number of changes.
func (d *Draft) Begin(t *schema.Table, deletes bool, expect int64) {
	s := &draftStatement{Statement: program.Statement{Table: -1, Expect: expect}}
	if d.statements = append(d.statements, s); t == nil {
		return
	}
	s.Table, s.reach = d.place(t), []*schema.Table{t}
	s.table = d.ev.Tables[s.Table]
	if s.table.Writes = true; deletes {
		s.table.Deletes, s.reach = true, append(s.reach, t.Cascades()...)
	}
}

func (d *Draft) present() *draftStatement { return d.statements[len(d.statements)-1] }

// Step returns the step in the aborts of the present statement.
func (d *Draft) Step() string { return program.StatementStep(len(d.statements) - 1) }

// Grow makes room for more writes of the present statement.
func (d *Draft) Grow(writes int) {
	s := d.present()
	s.pending, s.Writes = slices.Grow(s.pending, writes), slices.Grow(s.Writes, writes)
}

// Add adds a write to the present statement, and keeps the slices. They have an element for each column.
// The error is an abort.
func (d *Draft) Add(w program.Write, fields []value.Value, given []bool) error {
	s := d.present()
	if d.isFunction() && w.Kind == program.Insert { // the function may see them before the log has drawn its own
		if err := d.fillDefaults(s.table.Table, d.rows+1, fields, given); err != nil {
			return err
		}
	}
	d.rows++
	s.pending = append(s.pending, draftWrite{w, d.rows, fields, given})
	for _, v := range fields {
		d.size += v.Size().Bytes + v.Size().Nodes
	}
	if d.rows > program.MaxRowsRead || d.size > program.MaxBytesWritten {
		return program.OverBudget(d.Step())
	}
	return nil
}

// Return adds a row to the result of the present statement. The error is an abort.
func (d *Draft) Return(row []value.Value) error {
	s := d.present()
	before := len(s.Rows)
	s.Rows = value.AppendBinary(s.Rows, value.OfList(slices.Clone(row)))
	if d.size += len(s.Rows) - before; len(s.Rows) > 2*value.MaxBytes || d.size > program.MaxBytesWritten {
		return program.ResultTooLarge(d.Step())
	}
	return nil
}

// End completes the present statement. The engine returns the plain columns of its written rows, if there are any.
func (d *Draft) End(columns []program.ResultColumn, plain []int) error {
	s := d.present()
	if d.isFunction() {
		if err := d.checkReturning(s, plain); err != nil {
			return err
		}
	}
	s.ended, s.Columns = true, columns
	for _, column := range plain {
		s.Returning = append(s.Returning, s.table.Place(column))
	}
	if s.before == nil {
		return nil
	}
	_, err := d.Flush()
	return err
}

var usesID = regexp.MustCompile(`\btx\s*\.\s*id\b`)

// Complete gives the next row of the present statement its defaults, so that the log has those that the node has seen.
func (d *Draft) Complete(fields []value.Value, given []bool) error {
	return d.complete(d.present().table.Table, d.rows+1, fields, given)
}

func (d *Draft) complete(t *schema.Table, number int, fields []value.Value, given []bool) error {
	for i := range t.Columns {
		if !given[i] && program.UsesRevision(t.Columns[i].Default) {
			return d.needsRevision(t, i)
		}
	}
	return d.fillDefaults(t, number, fields, given)
}

func (d *Draft) needsRevision(t *schema.Table, column int) *program.Abort {
	return &program.Abort{Code: program.CodeInvalid, Step: d.Step(), Message: "the default of " + t.Name + "." + t.Columns[column].Name +
		" has the transaction's revision, which SQL can't read before the commit: give the column a value, or read the table in another transaction"}
}

// fillDefaults leaves those with the revision to the log.
func (d *Draft) fillDefaults(t *schema.Table, number int, fields []value.Value, given []bool) error {
	for i := range t.Columns {
		c := &t.Columns[i]
		switch {
		case given[i] || c.Default == nil || program.UsesRevision(c.Default):
			continue
		case d.ID.IsZero() && usesID.MatchString(c.Default.Source()):
			d.statements, d.ev.Open = nil, true // the router names the transaction, and it is evaluated again
			return ErrDraftEnded
		}
		// The log doesn't pay for these, so the scratch state must not either: it would abort where the log doesn't.
		frame := lang.Frame{Meter: &d.defaults, Tx: d.txOfDefaults(), Slots: make([]value.Value, schema.FirstSlot)}
		switch v, fault := program.EvalDefault(&frame, c, number); {
		case fault == nil:
			fields[i], given[i] = v, true
		case fault.Kind == lang.FaultCost: // after any other, the write aborts
			return program.OverBudget(d.Step())
		}
	}
	return nil
}

func (d *Draft) txOfDefaults() *lang.Tx {
	if d.isFunction() {
		return &lang.Tx{Item: &d.ID, Seed: d.Seed, Now: instant(d.BeganMillis)}
	}
	return &d.scratchState().tx
}

func (d *Draft) scratchState() *executor {
	if d.scratch == nil {
		e := &executor{revision: d.base.pos.Revision + 1}
		e.rows.Init(d.base.reader, forRows(d.base.reader), func() int { return 0 })
		e.init(nil, nil, &drops{}, nil)
		e.rows.Begin()
		e.began = e.rows.Mark()
		e.limits, e.meter = program.DefaultLimits(), lang.Meter{Limit: program.CostLimit}
		e.tx = lang.Tx{Item: &d.ID, Revision: int64(e.revision), Seed: d.Seed, Now: instant(max(d.TimeMillis, d.base.pos.NowMillis))}
		e.frame.Slots = make([]value.Value, schema.FirstSlot)
		d.scratch, d.run = e, program.NewSQLRun(&e.frame, e, &e.limits, e.markSQL)
	}
	return d.scratch
}

// Flush makes all writes so far on the scratch state, and returns the row of the last one.
func (d *Draft) Flush() (value.Value, error) { return d.flush(len(d.statements) - 1) }

func (d *Draft) flush(last int) (row value.Value, err error) {
	for ; d.applied <= last; d.applied++ {
		s, e := d.statements[d.applied], d.scratchState()
		if s.undone {
			continue
		}
		if s.before == nil {
			s.before, s.earlier = e.markSQL(), d.changes.clone()
			d.run.Begin(s.table, d.applied)
		}
		from := e.savepoint()
		var abort *program.Abort
		for ; len(s.pending) > 0 && abort == nil && err == nil; s.pending = s.pending[1:] {
			w := &s.pending[0]
			if w.Kind == program.Insert {
				if err := d.complete(s.table.Table, w.number, w.fields, w.given); err != nil {
					return row, err
				}
			}
			row, abort, err = d.write(s, w)
		}
		if s.Partial = abort != nil; s.ended && abort == nil && err == nil {
			abort, err = d.run.End()
		}
		if abort != nil && err == nil {
			s.pending, d.statements, d.ev.Open, err = nil, d.statements[:d.applied+1], true, ErrDraftEnded
		}
		if d.changes.add(&e.rows, from.rows); err != nil || !s.ended {
			return row, err
		}
		s.noteEffects()
	}
	return row, nil
}

func (d *Draft) write(s *draftStatement, w *draftWrite) (value.Value, *program.Abort, error) {
	row, abort, err := d.run.Write(s.encode(w))
	if visible := d.visible[s.table.Table]; visible != nil && abort == nil && err == nil {
		var own bool
		if own, err = visible(row); !own && err == nil || access.Denied(err) != nil {
			abort, err = &program.Abort{}, nil
		}
	}
	return row, abort, err
}

// hasReadOwnRows reports whether an abort may rest on what the engine gave to the statement's own rows.
func (s *draftStatement) hasReadOwnRows() bool { return s.seen != nil && s.before != nil }

func (s *draftStatement) noteEffects() {
	s.effects = map[*schema.Table][]byte{}
	for _, t := range s.reach {
		s.effects[t] = s.before.Effect(t)
	}
}

func (s *draftStatement) encode(w *draftWrite) program.Write {
	w.Cells = s.table.Cells(w.fields, w.given)
	s.Writes = append(s.Writes, w.Write)
	return w.Write
}

// Again returns a transaction that has only the recorded outcome of its id, if there is one.
func Again() program.Typed { return (&program.Evaluation{Open: true}).Typed() }

// Typed returns the transaction in the form for the log. failed is the error that has ended its evaluation, if
// any. An abort is logged with the reads that led to it, because another attempt may yet commit.
func (d *Draft) Typed(failed error) (program.Typed, error) {
	ev := &d.ev
	failed = cmp.Or(d.readErr, failed)
	abort, aborted := errors.AsType[*program.Abort](failed)
	if aborted && !ev.Open {
		abort = &program.Abort{Code: abort.Code, Step: cmp.Or(abort.Step, d.Step()), Message: abort.Message}
	}
	switch {
	case ev.Open:
	case !aborted && failed != nil:
		return program.Typed{}, failed
	case aborted && ev.Batch != nil:
		ev.End, d.present().pending = *abort, nil
	case aborted && program.IsLimit(abort):
		ev.End, d.statements, d.reads, d.atLimit = *abort, nil, readSet{}, true
	case aborted && d.present().hasReadOwnRows():
		s := d.present()
		ev.End, s.pending, s.Partial = *abort, nil, true
		s.noteEffects()
	case aborted:
		ev.End, d.statements = *abort, d.statements[:len(d.statements)-1]
	}
	d.collect()
	err := d.certify()
	return ev.Typed(), err
}

// collect adds the statements and the lookups to the evaluation.
func (d *Draft) collect() {
	ev := &d.ev
	for _, s := range d.statements {
		for i := range s.pending {
			s.encode(&s.pending[i])
		}
		for _, t := range s.seen {
			if digest := s.effects[t]; digest != nil {
				s.Effects = append(s.Effects, program.Effect{Table: d.place(t), Digest: digest})
			}
		}
		ev.Statements = append(ev.Statements, s.Statement)
	}
	for _, looked := range d.lookedUp {
		if used := len(ev.Tables); d.place(looked.table) == used {
			ev.Tables[used].LookedUp = true
		}
		for _, r := range looked.ranges {
			d.reads.add(looked.table, r.low, nil)
		}
	}
}

// AtLimit reports whether the transaction aborts at a limit. A busy table must not hide that, so its reads
// aren't certified, and the snapshot must have been current. Call it after Typed.
func (d *Draft) AtLimit() bool { return d.atLimit }

// Contested returns the keys at which the reads of tables begin that the transaction also writes. It
// competes for them with others that have the same. Call it after Typed.
func (d *Draft) Contested() (keys []string) {
	for _, r := range d.ev.Reads {
		if d.ev.Tables[r.Table].Writes {
			keys = append(keys, string(r.Low))
		}
	}
	for _, s := range d.statements {
		for _, t := range s.seen {
			if len(t.Sequences) > 0 {
				keys = append(keys, t.Name)
			}
		}
	}
	return keys
}
