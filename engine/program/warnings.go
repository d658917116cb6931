package program

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// constantsCost limits the time for evaluating all constants of a schema.
const constantsCost = 10 * CostLimit

// Warnings lists what a schema accepts but will probably fail later. No outcome depends on them.
func Warnings(c *Compiled) []schema.Problem {
	var ps tree.Problems
	top, meter := c.Doc.Cursor(&ps), &lang.Meter{Limit: constantsCost}
	givesNull := map[*Program]bool{}
	fresh := func(vars ...lang.Var) *review {
		r := &review{schema: c, givesNull: givesNull, Inspector: lang.Inspector{Env: c.env, Meter: meter, Excludes: c.excludes}}
		for _, v := range vars {
			r.Declare(v.Name, v.Type)
		}
		return r
	}
	for _, f := range top.Field("functions").Entries() {
		fresh(c.env.Params(f.Key)...).expressions(f.Value.Field("expr"), lang.Claim{})
	}
	for _, t := range top.Field("tables").Entries() {
		for _, col := range t.Value.Field("columns").Entries() {
			fresh().expressions(col.Value.Field("default"), lang.Claim{})
			fresh().expressions(col.Value.Field("from"), lang.Claim{})
			fresh(c.rowOf(t.Key)...).expressions(col.Value.Field("computed"), lang.Claim{})
		}
		for _, x := range t.Value.Field("indexes").Entries() {
			fresh(c.rowOf(t.Key)...).expressions(x.Value.Field("where"), lang.Claim{})
		}
		fresh(c.rowOf(t.Key)...).expressions(t.Value.Field("checks"), lang.Claim{})
	}
	for _, s := range top.Field("schedules").Entries() {
		fresh(c.rowOf(written(s.Value.Field("over")))...).expressions(s.Value.Field("params"), lang.Claim{})
	}
	for _, s := range c.Schedules {
		addAll(&ps, s.warnings)
		for _, param := range top.Field("schedules").Field(s.Name).Field("params").Entries() {
			if uses, _ := c.env.Outline(written(param.Value)); s.Over != nil && !uses.Names("row") && s.Over.hidesKey(param.Key) != "" {
				param.Value.Fail(tree.Invalid, "%s", s.Over.hidesKey(param.Key))
			}
		}
	}
	scans := scanReview{schema: c, procedures: top.Field("procedures"), flows: map[*Program]*flow{}, reported: map[*tree.Node]bool{}}
	calledFirst := func(a, b *Program) int { return a.depth - b.depth }
	for _, p := range slices.SortedStableFunc(slices.Values(c.Procs), calledFirst) {
		at := scans.procedures.Field(p.Name)
		r := fresh(lang.Var{Name: "params", Type: lang.Type{Kind: lang.KObject, Object: p.ParamsType}})
		known := r.steps(at.Field("steps"), lang.Claim{})
		r.expressions(at.Field("return"), known)
		givesNull[p] = r.returnsNull || r.MayBeNull(written(at.Field("return")), known) || p.returnsEarly && p.result == nil && p.ResultType.Nullable
		scans.of(p)
		addAll(&ps, p.warnings)
	}
	addAll(&ps, c.Doc.Review(c.Doc).Doubts.List())
	if ps.None() {
		return nil
	}
	return ps.List()
}

func addAll(to *tree.Problems, list []schema.Problem) {
	for _, p := range list {
		to.Add(p)
	}
}

// rowOf returns the variable row, if there is such a table.
func (c *Compiled) rowOf(table string) []lang.Var {
	if t := c.Table(table); t != nil {
		return []lang.Var{{Name: "row", Type: lang.Type{Kind: lang.KObject, Object: t.RowType}}}
	}
	return nil
}

// excludes returns the message of a one_of that doesn't allow a value in a field of a row.
func (c *Compiled) excludes(row *lang.ObjectType, field string, v value.Value) string {
	t := c.Table(row.Name)
	if t == nil || t.RowType != row {
		return ""
	}
	i, ok := t.Column(field)
	if !ok {
		return ""
	}
	if v, fault := lang.Conform(v, t.Columns[i].Type); fault == nil {
		if _, misfit := t.Columns[i].Fit(v); misfit != nil && misfit.OneOf {
			return misfit.Error()
		}
	}
	return ""
}

// review follows the steps of a procedure in its document, which has the places.
type review struct {
	lang.Inspector
	schema    *Compiled
	givesNull map[*Program]bool // unlike the type of a result, this knows what the procedure has checked

	returnsNull bool // a return step may
}

// written returns a name, an expression or a literal as text; empty if it is missing.
func written(at tree.Cursor) string {
	switch {
	case !at.Here():
		return ""
	case at.Node.Kind == tree.String:
		return at.Node.Text
	}
	return string(at.Node.AppendCanonical(nil))
}

// calledBy returns the procedure of a call step.
func (c *Compiled) calledBy(body tree.Cursor) *Program {
	return c.Procs[c.byName[written(body.Field("procedure"))]]
}

// expressions inspects all texts at and below a place. Plain names among them do no harm.
func (r *review) expressions(at tree.Cursor, known lang.Claim) {
	if at.Here() && at.Node.Kind == tree.String && !lang.IsColumnName(at.Node.Text) {
		for _, p := range r.Inspect(at.Node.Text, known) {
			at.Report(tree.Problem{Fault: tree.Invalid, Detail: p.Message + "; " + p.Hint, Snippet: p.Snippet, Within: tree.Within{Line: p.Line, Column: p.Column}})
		}
	}
	for _, e := range at.Elements() {
		r.expressions(e, known)
	}
	for _, e := range at.Entries() {
		r.expressions(e.Value, known)
	}
}

// steps returns what is known in addition after the steps.
func (r *review) steps(list tree.Cursor, known lang.Claim) (learned lang.Claim) {
	for _, e := range list.Elements() {
		step := e.Entries()[0]
		learned = learned.And(r.step(step.Key, step.Value, known.And(learned)))
	}
	return learned
}

func (r *review) step(kind string, body tree.Cursor, known lang.Claim) (learned lang.Claim) {
	switch kind {
	case "require":
		r.expressions(body.Field("expr"), known)
		learned = r.Holds(written(body.Field("expr")))
		r.expressions(body.Field("message"), known.And(learned.Not()))
	case "if":
		r.expressions(body.Field("expr"), known)
		yes := r.Holds(written(body.Field("expr")))
		then, otherwise := r.steps(body.Field("then"), known.And(yes)), r.steps(body.Field("else"), known.And(yes.Not()))
		learned = then.And(yes).Or(otherwise.And(yes.Not()))
	case "let":
		r.expressions(body, known)
		for _, e := range body.Entries() {
			learned = learned.And(r.Let(e.Key, written(e.Value)))
		}
	case "each":
		r.expressions(body.Field("in"), known)
		r.DeclareElement(written(body.Field("as")), written(body.Field("in")))
		for _, row := range r.schema.rowOf(written(body.Field("scan").Field("table"))) {
			r.plainStep("scan", body.Field("scan"), known)
			r.Declare(written(body.Field("as")), row.Type)
		}
		r.expressions(body.Field("collect"), known.And(r.steps(body.Field("do"), known)))
		r.Declare(written(body.Field("into")), lang.Type{Kind: lang.KList})
	case "var", "assign": // nothing stays known about a variable
		r.expressions(body.Field("value"), known)
		r.Declare(written(body.Field("name")), lang.Type{Kind: lang.KJSON})
	case "break", "continue", "return":
		result := body.Field("value")
		r.expressions(result, known)
		r.returnsNull = r.returnsNull || kind == "return" && (!result.Here() || written(result) == "null" || r.MayBeNull(written(result), known))
		return lang.Claim{}.Not() // no run goes on from here
	default:
		r.plainStep(kind, body, known)
	}
	return learned
}

func (r *review) plainStep(kind string, body tree.Cursor, known lang.Claim) {
	r.doubtPoints(kind, body)
	bound := lang.Type{Kind: lang.KJSON}
	if t := r.schema.Table(written(body.Field("table"))); t != nil {
		bound = lang.Type{Kind: lang.KObject, Object: t.RowType, Nullable: body.Field("optional").Flag()}
		r.Declare("row", lang.Type{Kind: lang.KObject, Object: t.RowType, Nullable: kind == "upsert"})
		for _, e := range slices.Concat(body.Field("row").Entries(), body.Field("set").Entries()) {
			if i, ok := t.Column(e.Key); ok && slices.Contains(t.Fitted, i) {
				r.stored(e.Value, t, i)
			}
		}
	}
	for _, e := range body.Entries() {
		if !slices.Contains([]string{"topic", "consumer", "task"}, e.Key) {
			r.expressions(e.Value, known)
		}
	}
	switch kind {
	case "scan":
		bound = lang.Type{Kind: lang.KList, Elem: new(bound)}
	case "call":
		bound = r.schema.calledBy(body).ResultType
		bound.Nullable = r.givesNull[r.schema.calledBy(body)]
	case "expect_task":
		r.task(body.Field("task"))
	}
	r.Declare(written(body.Field("as")), bound)
}

// doubtPoints warns of numbers like 1.000 where a step wants a whole number.
func (r *review) doubtPoints(kind string, body tree.Cursor) {
	doubt := func(at tree.Cursor, want lang.Type) {
		if want.Kind == lang.KInt || want.Kind == lang.KUint {
			at.DoubtPoint()
		}
	}
	body.Field("limit").DoubtPoint()
	calleeField := map[string]string{"call": "procedure", "later": "call"}[kind]
	if at, calls := r.schema.Procedure(written(body.Field(calleeField))); calls {
		for _, param := range r.schema.Procs[at].Params {
			doubt(body.Field("params").Field(param.Name), param.Type)
		}
	}
	t := r.schema.Table(written(body.Field("table")))
	if t == nil {
		return
	}
	for _, col := range t.Columns {
		doubt(body.Field("row").Field(col.Name), col.Type)
		doubt(body.Field("set").Field(col.Name), col.Type)
	}
	order := t.Key
	if x := t.Index(written(body.Field("index"))); x != nil {
		order = slices.Concat(x.Columns, t.Key)
	}
	doubtParts := func(field string, first int) (next int) {
		for _, part := range body.Field(field).Elements() {
			if first < len(order) {
				doubt(part, t.Columns[order[first]].Type)
			}
			first++
		}
		return first
	}
	doubtParts("key", 0)
	afterPrefix := doubtParts("prefix", 0)
	doubtParts("from", afterPrefix)
	doubtParts("to", afterPrefix)
}

// stored warns of a constant that its column refuses.
func (r *review) stored(at tree.Cursor, t *schema.Table, column int) {
	quiet := at
	quiet.Problems = new(tree.Problems)
	x := schema.Expression(quiet, r.Env, lang.NewScope(lang.TxNone), &t.Columns[column].Type)
	if x == nil {
		return // it uses a variable
	}
	if v, fault := x.Eval(&lang.Frame{Meter: r.Meter}); fault == nil {
		if _, misfit := t.Columns[column].Fit(v); misfit != nil {
			at.Fail(tree.Invalid, "storing this constant always fails: %s", misfit.Error())
		}
	}
}

// task warns of a task's name that was meant as an expression.
func (r *review) task(at tree.Cursor) {
	name := written(at)
	first, _, dotted := strings.Cut(name, ".")
	if !at.Here() || !strings.ContainsAny(name, `'"+([`) && !r.Names(name) && !(dotted && (first == "params" || first == CallerName)) {
		return
	}
	fix := "write task_expr instead of task"
	if r.Env.Version() < lang.ApplicationsVersion {
		fix += `, which needs version 7 of the language: "lockstep schema upgrade"`
	}
	at.Fail(tree.Invalid, "%q is taken as the task's name, not as an expression, so the step always aborts with fenced; %s", name, fix)
}
