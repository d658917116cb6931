package program

import (
	"slices"
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// eachStep runs steps once for each element of a list or each row of a range, in order.
type eachStep struct {
	at        string
	in        *lang.Expr
	rows      *scanStep // instead of in
	as, index int
	do        []step
	collect   *lang.Expr // nil: no results are collected
	into      int
}

// rounds is what the rounds of a loop have collected.
type rounds struct {
	values []value.Value
	size   value.Size
}

func (s *eachStep) run(r *run) (abort *Abort, err error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	done := rounds{size: value.Size{Nodes: 1, Depth: 1}}
	if s.rows != nil {
		abort, err = s.overRows(r, &done)
	} else {
		abort, err = s.overList(r, &done)
	}
	if abort != nil || err != nil && err != errBreak {
		return abort, err
	}
	if s.into >= 0 {
		r.f.Slots[s.into] = value.OfList(done.values)
	}
	return nil, nil
}

func (s *eachStep) overList(r *run, done *rounds) (*Abort, error) {
	list, fault := s.in.Eval(r.f)
	if fault != nil {
		return faulted(s.at, fault), nil
	}
	if list.Kind() != value.List {
		return faulted(s.at, notAList(list)), nil
	}
	for i, e := range list.Elems() {
		if abort, err := s.round(r, i, e, done); abort != nil || err != nil {
			return abort, err
		}
	}
	return nil, nil
}

func (s *eachStep) overRows(r *run, done *rounds) (abort *Abort, err error) {
	l, abort := r.beginRows(s.rows)
	r.loops = append(r.loops, l)
	for i := 0; abort == nil && err == nil; i++ {
		var row value.Value
		if row, abort, err = l.next(); abort != nil || err != nil || row.IsNull() {
			break
		}
		abort, err = s.round(r, i, row, done)
	}
	r.loops = slices.Delete(r.loops, len(r.loops)-1, len(r.loops))
	return abort, err
}

func (s *eachStep) round(r *run, i int, element value.Value, done *rounds) (*Abort, error) {
	if fault := r.f.Meter.Charge(stepCost); fault != nil {
		return faulted(s.at, fault), nil
	}
	r.f.Slots[s.as] = element
	if s.index >= 0 {
		r.f.Slots[s.index] = value.OfInt(int64(i))
	}
	switch abort, err := r.steps(s.do); {
	case err == errContinue:
		return nil, nil
	case abort != nil || err != nil || s.collect == nil:
		return abort.atPosition(i), err
	}
	v, fault := s.collect.Eval(r.f)
	if fault != nil {
		return faulted(s.at, fault).atPosition(i), nil
	}
	part, size := v.Size(), &done.size
	size.Nodes, size.Bytes, size.Depth = size.Nodes+part.Nodes, size.Bytes+part.Bytes, max(size.Depth, part.Depth+1)
	if size.TooLarge() {
		return tooLarge(s.at), nil
	}
	done.values = append(done.values, v)
	return nil, nil
}

// notAList returns the fault of a loop over a value that is not a list.
func notAList(v value.Value) *lang.Fault {
	if v.IsNull() {
		return &lang.Fault{Kind: lang.FaultNullValue, B: "list"}
	}
	return &lang.Fault{Kind: lang.FaultWrongType, A: v.Kind().String(), B: "list"}
}

// eachStep compiles a loop. Names that its steps bind are in scope only within the steps
// and in collect.
func (c *compiler) eachStep(body tree.Cursor, name string, depth int) step {
	source := "in"
	if c.env.Version() >= lang.UpkeepVersion && body.Field("scan").Here() {
		source = "scan"
	}
	if !body.Object([]string{source, "as"}, "index", "do", "collect", "into") {
		return nil
	}
	do, collect, into := body.Field("do"), body.Field("collect"), body.Field("into")
	switch {
	case !do.Here() && !collect.Here():
		body.Fail(tree.Malformed, "each needs do (steps), or collect and into, or both")
	case collect.Here() != into.Here():
		body.Fail(tree.Malformed, "collect says what is collected and into the name of the list: each needs the other")
	}
	s, element := &eachStep{at: name, as: noSlot, index: noSlot, into: noSlot}, lang.Type{Kind: lang.KJSON}
	if at := body.Field(source); source == "in" {
		s.in = c.expr(at, nil)
		element = c.elementType(at, s.in)
	} else if at.Object([]string{"table"}, append(rangeFields(), "partial")...) {
		if s.rows = c.rangeOf(at, name); s.rows != nil {
			element = lang.Type{Kind: lang.KObject, Object: s.rows.table.RowType}
		}
	}
	before := c.bound
	s.as = c.bindText(body.Field("as"), element)
	c.texts.bindElement(body)
	s.index = c.bindText(body.Field("index"), lang.Type{Kind: lang.KInt})
	c.loops++
	s.do = c.steps(do, name+".do", depth+1)
	c.loops, c.ended = c.loops-1, false
	s.collect = c.expr(collect, nil)
	c.bound = before
	elem := lang.Type{Kind: lang.KJSON} // if the expression has an error
	if s.collect != nil {
		elem = s.collect.Type()
	}
	s.into = c.bindText(into, lang.Type{Kind: lang.KList, Elem: &elem})
	c.texts.bindCollected(body)
	if s.as < 0 {
		return nil // already reported as an error
	}
	return s
}

// elementType returns the type of the list's elements.
func (c *compiler) elementType(at tree.Cursor, in *lang.Expr) lang.Type {
	json := lang.Type{Kind: lang.KJSON}
	if in == nil {
		return json
	}
	switch t := in.Type(); t.Kind {
	case lang.KJSON:
		return json
	case lang.KList:
		if t.Elem != nil {
			return *t.Elem
		}
		return json
	default:
		hint := ""
		if t.Kind == lang.KMap {
			hint = "; the keys of a map are listed by m.map(k, k)"
		}
		at.Fail(tree.Invalid, "each goes through a list, and this is of type %s%s", t.String(), hint)
		return json
	}
}

// bindText binds the name in a field if the field exists.
func (c *compiler) bindText(at tree.Cursor, t lang.Type) int {
	if !at.Here() {
		return noSlot
	}
	name, ok := at.Text()
	if !ok {
		return noSlot
	}
	return c.bind(at, name, t)
}

// expectTaskStep aborts unless a task is held under an epoch.
type expectTaskStep struct {
	at    string
	task  string
	named *lang.Expr // instead of task
	epoch *lang.Expr
}

func (s *expectTaskStep) run(r *run) (*Abort, error) {
	if abort := r.begin(s.at); abort != nil {
		return abort, nil
	}
	task := s.task
	if s.named != nil {
		name, fault := s.named.Eval(r.f)
		if fault != nil {
			return faulted(s.at, fault), nil
		}
		task = clipTo(name.Str(), schema.MaxLabelBytes) // no task has a longer name
	}
	want, fault := s.epoch.Eval(r.f)
	if fault == nil {
		fault = r.f.Meter.Charge(readCost)
	}
	if fault != nil {
		return faulted(s.at, fault), nil
	}
	epoch, err := r.st.TaskEpoch(task)
	if err != nil || epoch == want.Int() && epoch > 0 {
		return nil, err
	}
	now := "is held under epoch " + strconv.FormatInt(epoch, 10)
	if epoch == 0 {
		now = "is held by nobody"
	}
	return &Abort{Code: CodeFenced, Step: s.at, Message: "the task " + task + " " + now + ", not under " + strconv.FormatInt(want.Int(), 10)}, nil
}

// expectTaskStep compiles an expect_task step.
func (c *compiler) expectTaskStep(body tree.Cursor, name string) step {
	required, either := []string{"task", "epoch"}, []string(nil)
	if c.env.Version() >= lang.ApplicationsVersion {
		required, either = []string{"epoch"}, []string{"task", "task_expr"}
	}
	if !body.Object(required, either...) {
		return nil
	}
	s := &expectTaskStep{at: name, epoch: c.expr(body.Field("epoch"), &lang.Type{Kind: lang.KInt})}
	s.task = label(body.Field("task"), "task")
	if named := body.Field("task_expr"); either != nil {
		if named.Here() == body.Field("task").Here() {
			body.Fail(tree.Malformed, "expect_task has either task, with a name, or task_expr, with an expression for one")
		}
		s.named = c.expr(named, &lang.Type{Kind: lang.KString})
	}
	return s
}

// label reads the name of a topic or task, which is plain text and not an expression.
func label(at tree.Cursor, what string) string {
	text, ok := at.Text()
	if !ok {
		return ""
	}
	if text == "" || len(text) > schema.MaxLabelBytes {
		at.Fail(tree.Invalid, "a %s has 1 to %d bytes", what, schema.MaxLabelBytes)
		return ""
	}
	for i := range len(text) {
		if text[i] < 0x21 || text[i] == 0x7f {
			at.Fail(tree.Invalid, "a %s has no blanks and no control characters; it is text as it stands, no expression", what)
			return ""
		}
	}
	return text
}
