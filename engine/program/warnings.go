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

// Warnings lists what a schema accepts, but will probably abort later. No outcome depends on them.
func Warnings(c *Compiled) []schema.Problem {
	var ps tree.Problems
	c.reviewAll(&reviews{schema: c, top: c.Doc.Cursor(&ps), meter: &lang.Meter{Limit: constantsCost}, givesNull: map[*Program]bool{}})
	scans := scanReview{schema: c, procedures: c.Doc.Cursor(&ps).Field("procedures"), flows: map[*Program]*flow{}, reported: map[*tree.Node]bool{}}
	for _, p := range c.calledFirst() {
		scans.of(p)
	}
	return ps.List()
}

func (c *Compiled) calledFirst() []*Program {
	return slices.SortedStableFunc(slices.Values(c.Procs), func(a, b *Program) int { return a.depth - b.depth })
}

// reviews is what the reviews of a schema's parts share.
type reviews struct {
	schema    *Compiled
	top       tree.Cursor
	meter     *lang.Meter
	givesNull map[*Program]bool // unlike the type of a result, this knows what the procedure has checked

	// forMistakes makes them find what would be silently wrong, instead of what would abort.
	forMistakes bool
}

// fresh begins the review of a part that sees some variables.
func (all *reviews) fresh(vars ...lang.Var) *review {
	r := &review{reviews: all, Inspector: lang.Inspector{Env: all.schema.env, Meter: all.meter}}
	if all.forMistakes {
		r.Excludes = all.schema.excludes
	}
	for _, v := range vars {
		r.Declare(v.Name, v.Type)
	}
	return r
}

func (c *Compiled) reviewAll(all *reviews) {
	top, fresh := all.top, all.fresh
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
	for _, p := range c.calledFirst() {
		all.program(p, top.Field("procedures").Field(p.Name))
	}
}

func (all *reviews) program(p *Program, at tree.Cursor) {
	r := all.fresh(lang.Var{Name: "params", Type: lang.Type{Kind: lang.KObject, Object: p.ParamsType}})
	known := r.steps(at.Field("steps"), lang.Claim{})
	r.expressions(at.Field("return"), known)
	if !all.forMistakes {
		fallsThrough := p.returnsEarly && p.result == nil && p.ResultType.Nullable
		all.givesNull[p] = r.returnsNull || r.MayBeNull(written(at.Field("return")), known) || fallsThrough
	}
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
	*reviews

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
		if kind == "return" && !r.forMistakes {
			r.returnsNull = r.returnsNull || !result.Here() || written(result) == "null" || r.MayBeNull(written(result), known)
		}
		return lang.Claim{}.Not() // no run goes on from here
	default:
		r.plainStep(kind, body, known)
	}
	return learned
}

func (r *review) plainStep(kind string, body tree.Cursor, known lang.Claim) {
	if r.forMistakes {
		r.refusePoints(kind, body)
		r.refuseUndeclaredTopic(kind, body)
	}
	bound := lang.Type{Kind: lang.KJSON}
	if t := r.schema.Table(written(body.Field("table"))); t != nil {
		bound = lang.Type{Kind: lang.KObject, Object: t.RowType, Nullable: body.Field("optional").Flag()}
		r.Declare("row", lang.Type{Kind: lang.KObject, Object: t.RowType, Nullable: kind == "upsert"})
		for _, e := range slices.Concat(body.Field("row").Entries(), body.Field("set").Entries()) {
			if i, ok := t.Column(e.Key); ok && slices.Contains(t.Fitted, i) && !r.forMistakes {
				r.warnOfConstant(e.Value, t, i)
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
		if !r.forMistakes {
			r.warnOfTask(body.Field("task"))
		}
	}
	r.Declare(written(body.Field("as")), bound)
}

// warnOfConstant warns of a constant that its column refuses.
func (r *review) warnOfConstant(at tree.Cursor, t *schema.Table, column int) {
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

// warnOfTask warns of a task's name that was meant as an expression.
func (r *review) warnOfTask(at tree.Cursor) {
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
