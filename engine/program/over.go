package program

import (
	"bytes"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// A batch of a run over a table is logged like an inline transaction. Its source is
// overPrefix, the table, the procedure and the names of the constant params, with spaces
// between them. Its params are overOptions and an object with the constants.
const overPrefix = "over "

const (
	// MaxOverRows is the number of rows in one batch of a run.
	MaxOverRows = 1000
	// maxOverConstants limits the JSON of a run's constants, which every batch records.
	maxOverConstants = 16 << 10
)

// The positions of a batch's params.
const (
	overRows = iota
	overRun
	overSkip
	overConstants
)

// overOptions is read-only.
var overOptions = [...]Param{
	overRows: {"rows", lang.Type{Kind: lang.KInt, Nullable: true}},
	overRun:  {"run", lang.Type{Kind: lang.KInt, Nullable: true}},
	overSkip: {"skip_failed", lang.Type{Kind: lang.KBool, Nullable: true}},
}

// IsOver reports whether Typed.Source stands for a batch of a run over a table.
func IsOver(source []byte) bool { return bytes.HasPrefix(source, []byte(overPrefix)) }

// Over describes how a procedure is called for the rows of a table. Package engine makes
// the calls, because each needs its own check of permissions and its own undo.
type Over struct {
	Table     *schema.Table
	Procedure *Program
	Names     []string // of the procedure; two during a rename
	Digest    string   // of its text

	columns   []int    // for each param its column, or -1 for a constant
	constants *Program // has only the constant params
}

// OverBatch has the params of one batch.
type OverBatch struct {
	Run        int64 // counts the runs of this procedure over this table, from 1
	Rows       int   // 0: only report the progress
	SkipFailed bool
	Constants  value.Value
}

// Batch reads the params of a batch.
func (*Over) Batch(params value.Value) OverBatch {
	f := params.Elems()
	return OverBatch{f[overRun].Int(), int(min(max(f[overRows].Int(), 0), MaxOverRows)), f[overSkip].Bool(), f[overConstants]}
}

// Params returns the procedure's params for a row.
func (o *Over) Params(row, constants value.Value) value.Value {
	fields, rest := make([]value.Value, len(o.columns)), constants.Elems()
	for i, c := range o.columns {
		if c < 0 {
			fields[i], rest = rest[0], rest[1:]
		} else {
			fields[i] = row.Field(c)
		}
	}
	return value.OfObject(o.Procedure.ParamsType.Shape, fields)
}

// withParams returns a program without steps.
func withParams(params []Param) *Program {
	t, names := &lang.ObjectType{Name: "params"}, []string(nil)
	for _, p := range params {
		t.Fields, names = append(t.Fields, p.Type), append(names, p.Name)
	}
	t.Shape = value.NewShape("params", names)
	return &Program{Params: params, ParamsType: t, forms: paramForms(params), Slots: schema.FirstSlot}
}

func (c *Compiled) compileOver(source []byte) (*Program, *Refusal) {
	table, rest, _ := strings.Cut(string(source[len(overPrefix):]), " ")
	names := strings.Split(rest, " ")
	o, refused := c.over(table, names[0], names[1:])
	if refused != nil {
		return nil, refused
	}
	p := withParams(append(overOptions[:], Param{"with", lang.Type{Kind: lang.KObject, Object: o.constants.ParamsType}}))
	p.Over, p.Scans, p.ResultType, p.scratch = o, true, lang.Type{Kind: lang.KJSON}, c.scratch
	p.uses = []Use{{Step: "over", Table: o.Table.Name}}
	return p, nil
}

// over matches a procedure's params with constants and columns, and reports all mismatches.
func (c *Compiled) over(table, procedure string, constants []string) (*Over, *Refusal) {
	t, refused := c.importTable(table)
	if refused != nil {
		refused.Errors[0].Pointer = "/over/table"
		refused.summarize()
		return nil, refused
	}
	at, ok := c.Procedure(procedure)
	if !ok {
		return nil, c.unknownProcedure(procedure)
	}
	o, r := &Over{Table: t, Procedure: c.Procs[at]}, &Refusal{Code: CodeInvalid, Status: statusOf(CodeInvalid)}
	o.Names, o.Digest = c.NamesOf(at), c.ProcedureDigest(o.Procedure.Name)
	known := o.Procedure.ParamsType.Shape.Fields
	for _, name := range constants {
		if !slices.Contains(known, name) {
			r.add("/params/"+escapePointer(name), "unknown param "+quote(name)+"; "+listed("params", known))
		}
	}
	o.match(constants, func(param, problem string) { r.add("/params/"+param, problem) })
	if len(r.Errors) > 0 {
		r.summarize()
		return nil, r
	}
	return o, nil
}

// match finds the column for each param that is not among the constants.
func (o *Over) match(constants []string, fail func(param, problem string)) {
	t := o.Table
	var given []Param
	for _, p := range o.Procedure.Params {
		column, ok := t.Column(p.Name)
		switch {
		case slices.Contains(constants, p.Name):
			column, given = -1, append(given, p)
		case !ok:
			fail(p.Name, "give this param a value, or name it after a column: "+noColumn(t, p.Name))
		case t.Columns[column].Type.Kind != p.Type.Kind:
			fail(p.Name, "the param is "+p.Type.Structure()+", but the column is "+t.Columns[column].Type.Structure()+"; declare the param with the column's type")
		case t.Columns[column].Optional && !fits(value.Value{}, p.Type):
			fail(p.Name, "the column may be null; declare the param as "+quote(p.Name+"?"))
		}
		o.columns = append(o.columns, column)
	}
	o.constants = withParams(given)
}

// hidesKey explains why a param must not be the same for all rows, or returns "".
func (o *Over) hidesKey(param string) string {
	if column, ok := o.Table.Column(param); !ok || !o.Table.IsKey(column) {
		return ""
	}
	return param + " is part of the key of " + o.Table.Name + ", and a value for it selects no rows: the call of every row would get it; " +
		"leave it out; to choose rows, compare it with another param in an if step"
}

// overBatch types a procedure call that has the field over.
func (p *parser) overBatch(doc document, c *Compiled) (Typed, *Refusal) {
	table, options, refused := p.overFields(doc)
	if refused != nil {
		return Typed{}, refused
	}
	if len(doc.params) > maxOverConstants {
		return Typed{}, refusal(CodeTooLarge, "/params", "the params of a run have at most "+itoa(maxOverConstants)+" bytes; put larger data into a table")
	}
	var names []string
	for _, m := range members(doc.params) {
		names = append(names, m.name)
	}
	o, refused := c.over(table, doc.procedure, names)
	if refused != nil {
		return Typed{}, refused
	}
	for _, name := range names { // not in over, because logs have such batches
		if problem := o.hidesKey(name); problem != "" {
			return Typed{}, refusal(CodeInvalid, "/params/"+name, problem)
		}
	}
	fields, refused := p.params(doc, o.constants, false)
	if refused != nil {
		return Typed{}, refused
	}
	shape := o.constants.ParamsType.Shape
	return Typed{
		Keyed: doc.id, Proc: -1, Params: appendParams(nil, append(options, value.CopyObject(shape, fields))),
		Source: []byte(overPrefix + strings.Join(append([]string{o.Table.Name, o.Procedure.Name}, shape.Fields...), " ")),
	}, nil
}

func (p *parser) overFields(doc document) (string, []value.Value, *Refusal) {
	var table value.Value
	options := make([]value.Value, len(overOptions))
	for _, m := range members(doc.over) {
		p.reset(m.value)
		var problem *lang.JSONError
		switch i := slices.IndexFunc(overOptions[:], func(p Param) bool { return p.Name == m.name }); {
		case m.name == "table":
			table, problem = lang.DecodeJSON(&p.dec, lang.Type{Kind: lang.KString})
		case i >= 0:
			options[i], problem = lang.DecodeJSON(&p.dec, overOptions[i].Type)
		default:
			return "", nil, refusal(CodeMalformed, "/over/"+escapePointer(m.name), "unknown field "+quote(m.name)+"; known here: table, run, rows, skip_failed")
		}
		if problem != nil {
			return "", nil, refusal(CodeMalformed, "/over/"+m.name, problem.Reason)
		}
	}
	switch rows, run := options[overRows].Int(), options[overRun].Int(); {
	case rows < 0 || rows > MaxOverRows:
		return "", nil, refusal(CodeMalformed, "/over/rows", "a batch has 1 to "+itoa(MaxOverRows)+" rows")
	case run < 0 || (rows > 0) != (run > 0):
		return "", nil, refusal(CodeMalformed, "/over", "give both rows and run, which counts from 1, or neither to read the progress")
	}
	return table.Str(), options, nil
}
