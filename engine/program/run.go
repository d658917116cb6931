package program

import (
	"slices"
	"strconv"
	"sync"
	"unicode/utf8"

	"lockstep/engine/keys"
	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// step is one compiled step.
type step interface {
	run(r *run) (*Abort, error)
}

// run is one execution of a program.
type run struct {
	f   *lang.Frame
	st  State
	lim *Limits

	root     *Program // that was begun, not one that it calls
	drawn    uint64   // random defaults so far
	calls    callStack
	loops    []*rowLoop  // that are running
	returned value.Value // by a return step

	extras  Extras    // of a query
	paged   *scanStep // the scan that extras.Page applies to, nil if none
	matched int       // rows that the last scan returned

	key     [schema.MaxKeyColumns]value.Value // the key of the present step
	keyText []byte                            // scratch, to measure long keys
	fields  []value.Value                     // scratch, for the row that is written
}

// scratch pools the memory of runs and parsers.
type scratch struct {
	runs, parsers sync.Pool
}

func (s *scratch) getRun() *run {
	if r, ok := s.runs.Get().(*run); ok {
		return r
	}
	return new(run)
}

func (s *scratch) putRun(r *run) {
	r.f, r.st, r.lim, r.root, r.drawn = nil, nil, nil, nil, 0
	r.extras, r.paged, r.calls.entered = Extras{}, nil, 0
	clear(r.key[:])
	clear(r.fields)
	s.runs.Put(r)
}

// resetFields returns n null fields for a row. They are valid until the next step.
func (r *run) resetFields(n int) []value.Value {
	clear(r.fields)
	r.fields = slices.Grow(r.fields[:0], n)[:n]
	return r.fields
}

// all executes a program.
func (r *run) all(p *Program) (result value.Value, abort *Abort, err error) {
	if r.f.Slots[schema.ParamsSlot].TooLarge() {
		return result, tooLarge("params"), nil
	}
	switch abort, err = r.steps(p.steps); {
	case err == errReturn:
		return r.takeResult(), nil, nil
	case abort == nil && err == nil && p.result != nil:
		result, abort = r.result("return", p.result)
	}
	return result, abort, err
}

// steps executes a list of steps.
func (r *run) steps(list []step) (*Abort, error) {
	if r.extras.Trace != nil {
		return r.traced(list)
	}
	for _, s := range list {
		if abort, err := s.run(r); abort != nil || err != nil {
			return abort, err
		}
	}
	return nil, nil
}

// begin charges the fixed cost of a step.
func (r *run) begin(at string) *Abort {
	if r.lim.Steps--; r.lim.Steps < 0 {
		return r.overSteps(at)
	}
	if fault := r.f.Meter.Charge(stepCost); fault != nil {
		return faulted(at, fault)
	}
	return nil
}

// faulted converts a fault of the language into an abort.
func faulted(at string, fault *lang.Fault) *Abort {
	return &Abort{Code: fault.Code(), Step: at, Message: clip(fault.Message()), Fault: fault}
}

// result evaluates a return expression.
func (r *run) result(at string, x *lang.Expr) (value.Value, *Abort) {
	v, fault := x.Eval(r.f)
	if fault != nil {
		return value.Value{}, faulted(at, fault)
	}
	if v.TooLarge() {
		return value.Value{}, tooLarge(at)
	}
	return v, nil
}

func tooLarge(at string) *Abort {
	return faulted(at, &lang.Fault{Kind: lang.FaultTooLarge})
}

// evalKey evaluates a key into r.key.
func (r *run) evalKey(at string, exprs []*lang.Expr) ([]value.Value, *Abort) {
	for i, x := range exprs {
		v, fault := x.Eval(r.f)
		if fault != nil {
			return nil, faulted(at, fault)
		}
		r.key[i] = v
	}
	key := r.key[:len(exprs)]
	return key, r.checkKey(at, key)
}

// shortKey is a total length of text and binary data that can't exceed keys.MaxKey when
// it is encoded: each byte may take two, and each column a few more.
const shortKey = keys.MaxKey/2 - 16*schema.MaxKeyColumns*2

// checkKey aborts if a key is too long to be stored. The state checks index entries.
func (r *run) checkKey(at string, key []value.Value) *Abort {
	return r.checkTuple(at, keys.MaxKey, key, nil)
}

// checkTuple aborts if two lists of values together are too long for a key.
func (r *run) checkTuple(at string, longest int, head, tail []value.Value) *Abort {
	text := 0
	for i := range head {
		text += len(head[i].Str())
	}
	for i := range tail {
		text += len(tail[i].Str())
	}
	if text <= shortKey {
		return nil
	}
	if text <= longest { // longer ones need not be encoded
		r.keyText = keys.AppendTuple(keys.AppendTuple(r.keyText[:0], head), tail)
	}
	if text > longest || len(r.keyText) > longest {
		return &Abort{Code: CodeCostExceeded, Step: at, Message: "a key takes more than " + strconv.Itoa(longest) + " bytes"}
	}
	return nil
}

// read reads a row and charges for it.
func (r *run) read(at string, t *schema.Table, key []value.Value) (value.Value, *Abort, error) {
	if abort := r.countRow(at); abort != nil {
		return value.Value{}, abort, nil
	}
	if fault := r.f.Meter.Charge(readCost); fault != nil {
		return value.Value{}, faulted(at, fault), nil
	}
	row, err := r.st.Get(t, key)
	if err != nil {
		return row, nil, err
	}
	if size := rowBytes(row); size > bytesPerUnit {
		if fault := r.f.Meter.Charge(uint64(size) / bytesPerUnit); fault != nil {
			return row, faulted(at, fault), nil
		}
	}
	return row, nil, nil
}

// countRow counts a row towards the limit of rows.
func (r *run) countRow(at string) *Abort {
	if r.lim.Rows--; r.lim.Rows < 0 {
		return r.overRows(at)
	}
	return nil
}

// chargeWrite charges for a write by its size.
func (r *run) chargeWrite(at string, size int) *Abort {
	if r.lim.Bytes -= size; r.lim.Bytes < 0 {
		return r.overBytes(at)
	}
	if fault := r.f.Meter.Charge(writeCost + uint64(size)/bytesPerUnit); fault != nil {
		return faulted(at, fault)
	}
	return nil
}

// rowBytes returns the size of a row for limits and cost.
func rowBytes(row value.Value) int {
	size := row.Size()
	return size.Bytes + nodeOverhead*size.Nodes
}

// write checks a row, stores it, and binds it to a slot. Its fields are in the order of
// the table's columns, followed by one for the revision.
func (r *run) write(at string, t *schema.Table, key, fields []value.Value, old value.Value, slot int) (*Abort, error) {
	fields[t.RevisionIndex()] = value.OfInt(r.st.Revision())
	if len(t.Fitted) > 0 {
		if abort := r.fit(at, t, fields); abort != nil {
			return abort, nil
		}
	}
	if len(t.Computed) > 0 || t.Partial {
		if abort := r.compute(at, t, fields, old); abort != nil {
			return abort, nil
		}
	}
	row := r.f.Arena.Object(t.RowType.Shape, fields)
	if row.TooLarge() {
		return tooLarge(at), nil
	}
	if abort := r.chargeWrite(at, rowBytes(row)); abort != nil {
		return abort, nil
	}
	if abort := r.check(at, t, row); abort != nil {
		return abort, nil
	}
	if len(r.loops) > 0 && old.IsNull() {
		r.inserted(t, key)
	}
	abort, err := r.st.Put(t, key, row, old)
	if abort != nil {
		abort.Step = at
		if abort.Code == CodeUniqueViolation {
			abort.table, abort.row = t, row
		}
	} else if err == nil && len(t.References) > 0 {
		abort, err = r.checkReferences(at, t, row, old)
	}
	if slot >= 0 {
		r.f.Slots[slot] = row
	}
	return abort, err
}

// remove deletes a row, but doesn't follow the references to it.
func (r *run) remove(at string, t *schema.Table, key []value.Value, old value.Value) (*Abort, error) {
	if fault := r.f.Meter.Charge(writeCost + t.ConditionsCost(old)); fault != nil {
		return faulted(at, fault), nil
	}
	return nil, r.st.Delete(t, key, old)
}

// check runs the table's checks on a new row.
func (r *run) check(at string, t *schema.Table, row value.Value) *Abort {
	for _, c := range t.Checks {
		ok, fault := c.Passes(r.f, row)
		switch {
		case fault != nil:
			return faulted(at, fault)
		case !ok:
			abort := r.failed(c.Code, at, c.Message, prose.FailedCheck(t.Name, c.Expr.Source()))
			abort.Columns, abort.table, abort.row = t.Names(c.Columns), t, row
			return abort
		}
	}
	return nil
}

// clip shortens a message to the maximum length in an outcome, between two characters.
func clip(s string) string { return clipTo(s, maxMessage) }

func clipTo(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n] + "…"
}

// notFound is the abort for a missing row.
func notFound(at string, t *schema.Table, key []value.Value) *Abort {
	return &Abort{Code: CodeNotFound, Step: at, Message: "no row " + KeyText(key) + " in " + t.Name}
}

func alreadyExists(at string, t *schema.Table, key []value.Value) *Abort {
	return &Abort{Code: CodeAlreadyExists, Step: at, Message: "the row " + KeyText(key) + " is in " + t.Name + " already"}
}

// KeyText returns a key for messages: its values as JSON, in brackets.
func KeyText(key []value.Value) string {
	text := []byte{'['}
	for i, v := range key {
		if i > 0 {
			text = append(text, ", "...)
		}
		text = value.AppendJSON(text, v)
	}
	return clipTo(string(append(text, ']')), maxKeyInText)
}
