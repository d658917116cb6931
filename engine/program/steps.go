package program

import (
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// noSlot means that a step binds no name.
const noSlot = -1

// getStep binds a row.
type getStep struct {
	at       string
	table    *schema.Table
	key      []*lang.Expr
	optional bool
	as       int
}

func (s *getStep) run(r *run) (*Abort, error) {
	_, row, abort, err := r.find(s.at, s.table, s.key)
	if abort != nil || err != nil {
		return abort, err
	}
	if row.IsNull() && !s.optional {
		return notFound(s.at, s.table, r.key[:len(s.key)]), nil
	}
	if s.as >= 0 {
		r.f.Slots[s.as] = row
	}
	return nil, nil
}

// find begins a step, evaluates its key and reads the row.
func (r *run) find(at string, t *schema.Table, exprs []*lang.Expr) (key []value.Value, row value.Value, abort *Abort, err error) {
	if abort = r.begin(at); abort != nil {
		return nil, row, abort, nil
	}
	if key, abort = r.evalKey(at, exprs); abort != nil {
		return nil, row, abort, nil
	}
	row, abort, err = r.read(at, t, key)
	return key, row, abort, err
}

// rowStep is insert, and upsert with a whole row.
type rowStep struct {
	at      string
	table   *schema.Table
	columns []*lang.Expr // for each column the given expression, or the default; nil is null
	replace bool         // upsert: an existing row is replaced
	as      int

	repeated []assignment // see agree
}

func (s *rowStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	fields := r.resetFields(len(s.columns) + 1)
	for i, x := range s.columns {
		if x == nil {
			continue
		}
		v, fault := r.evalColumn(&s.table.Columns[i], x)
		if fault != nil {
			return faulted(s.at, fault), nil
		}
		fields[i] = v
	}
	if abort := r.agree(s.at, s.table, s.repeated, fields); abort != nil {
		return abort, nil
	}
	if abort, err := r.numberOmitted(s.at, s.table, s.columns, true, value.Value{}); abort != nil || err != nil {
		return abort, err
	}
	key := r.key[:0]
	for _, c := range s.table.Key {
		key = append(key, fields[c])
	}
	if abort := r.checkKey(s.at, key); abort != nil {
		return abort, nil
	}
	old, abort, err := r.read(s.at, s.table, key)
	if abort != nil || err != nil {
		return abort, err
	}
	if !old.IsNull() && !s.replace {
		return alreadyExists(s.at, s.table, key), nil
	}
	if abort, err := r.numberOmitted(s.at, s.table, s.columns, false, old); abort != nil || err != nil {
		return abort, err
	}
	return r.write(s.at, s.table, key, fields, old, s.as)
}

// setStep is update, and upsert with set.
type setStep struct {
	at     string
	table  *schema.Table
	key    []*lang.Expr
	set    []assignment
	insert []*lang.Expr // upsert: for each column the value in a new row, from set or the default; nil is null
	upsert bool
	as     int

	repeated []assignment // see agree
}

// assignment is one entry of set.
type assignment struct {
	column int
	expr   *lang.Expr
}

func (s *setStep) run(r *run) (*Abort, error) {
	key, old, abort, err := r.find(s.at, s.table, s.key)
	if abort != nil || err != nil {
		return abort, err
	}
	if old.IsNull() && !s.upsert {
		return notFound(s.at, s.table, key), nil
	}
	r.f.Slots[schema.RowSlot] = old
	fields := r.resetFields(len(s.table.Columns) + 1)
	if old.IsNull() {
		if abort = s.newRow(r, key, fields); abort == nil {
			abort, err = r.numberOmitted(s.at, s.table, s.insert, false, old)
		}
	} else {
		copy(fields, old.Elems())
		abort = s.assign(r, fields)
	}
	if abort == nil {
		abort = r.agree(s.at, s.table, s.repeated, fields)
	}
	if abort != nil || err != nil {
		return abort, err
	}
	return r.write(s.at, s.table, key, fields, old, s.as)
}

// assign changes the fields of an existing row.
func (s *setStep) assign(r *run, fields []value.Value) *Abort {
	for i := range s.set {
		v, fault := s.set[i].expr.Eval(r.f)
		if fault != nil {
			return faulted(s.at, fault)
		}
		fields[s.set[i].column] = v
	}
	return nil
}

// newRow sets the fields of a new row.
func (s *setStep) newRow(r *run, key, fields []value.Value) *Abort {
	for i, x := range s.insert {
		if x == nil {
			continue
		}
		v, fault := r.evalColumn(&s.table.Columns[i], x)
		if fault != nil {
			return faulted(s.at, fault)
		}
		fields[i] = v
	}
	for i, c := range s.table.Key {
		fields[c] = key[i]
	}
	return nil
}

// deleteStep deletes a row.
type deleteStep struct {
	at       string
	table    *schema.Table
	key      []*lang.Expr
	optional bool
	as       int
}

func (s *deleteStep) run(r *run) (*Abort, error) {
	key, old, abort, err := r.find(s.at, s.table, s.key)
	if abort != nil || err != nil {
		return abort, err
	}
	if s.as >= 0 {
		r.f.Slots[s.as] = old
	}
	switch {
	case !old.IsNull():
		if abort, err := r.remove(s.at, s.table, key, old); abort != nil || err != nil || len(s.table.Referrers) == 0 {
			return abort, err
		}
		return r.followDeletes(s.at, deletedRow{s.table, key})
	case !s.optional:
		return notFound(s.at, s.table, key), nil
	}
	return nil, nil
}

// requireStep aborts unless its expression is true.
type requireStep struct {
	at      string
	expr    *lang.Expr
	code    string
	message *lang.Expr
}

func (s *requireStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	v, fault := s.expr.Eval(r.f)
	switch {
	case fault != nil:
		return faulted(s.at, fault), nil
	case v.Bool():
		return nil, nil
	}
	return r.failed(s.code, s.at, s.message, prose.NotTrue+s.expr.Source()), nil
}

// letStep binds values to names.
type letStep struct {
	at    string
	names []binding // in byte order of the names
}

type binding struct {
	slot int
	expr *lang.Expr
}

func (s *letStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	for _, b := range s.names {
		v, fault := b.expr.Eval(r.f)
		if fault != nil {
			return faulted(s.at, fault), nil
		}
		r.f.Slots[b.slot] = v
	}
	return nil, nil
}

// ifStep runs one of two branches.
type ifStep struct {
	at              string
	expr            *lang.Expr
	then, otherwise []step
}

func (s *ifStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	v, fault := s.expr.Eval(r.f)
	switch {
	case fault != nil:
		return faulted(s.at, fault), nil
	case v.Bool():
		return r.steps(s.then)
	}
	return r.steps(s.otherwise)
}

// expectStep aborts if a row has changed since the client read it.
type expectStep struct {
	at       string
	table    *schema.Table
	key      []*lang.Expr
	revision *lang.Expr
}

func (s *expectStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	key, abort := r.evalKey(s.at, s.key)
	if abort != nil {
		return abort, nil
	}
	want, fault := s.revision.Eval(r.f)
	if fault == nil {
		fault = r.f.Meter.Charge(readCost)
	}
	if fault != nil {
		return faulted(s.at, fault), nil
	}
	if abort := r.countRow(s.at); abort != nil {
		return abort, nil
	}
	last, err := r.st.LastWriter(s.table, key)
	if err != nil || last == want.Int() {
		return nil, err
	}
	return &Abort{Code: CodeConflict, Step: s.at, Message: conflict(s.table, key, want.Int(), last)}, nil
}

// What a conflict's message says of the row after naming it.
const (
	conflictWritten = " was written by revision "
	conflictGone    = " is not there"
)

func conflict(t *schema.Table, key []value.Value, want, last int64) string {
	now := conflictWritten + strconv.FormatInt(last, 10)
	if last == 0 {
		now = conflictGone
	}
	wanted := "revision " + strconv.FormatInt(want, 10) + " was expected"
	if want == 0 {
		wanted = "none was expected"
	}
	return "the row " + KeyText(key) + " of " + t.Name + now + "; " + wanted
}

// ConflictRow is the part of a conflict's message that names the row, the same
// for all conflicts on it: who watches contention counts by it. Long keys that
// begin alike are not told apart.
func ConflictRow(message string) string {
	return message[:max(0, strings.LastIndex(message, conflictWritten), strings.LastIndex(message, conflictGone+"; "))]
}
