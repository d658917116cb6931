package model

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"
)

type procedure struct {
	name    string // the present one
	private bool
	params  *Type
	steps   []any
	returns any
}

// function is one of a schema's own.
type function struct {
	names []string
	types []*Type
	expr  string
}

// readFunctions needs the document's text, because the order of params matters.
func readFunctions(doc []byte) map[string]*function {
	var d struct {
		Functions map[string]struct {
			Params json.RawMessage
			Expr   string
		}
	}
	must(json.Unmarshal(doc, &d))
	all := map[string]*function{}
	for name, declared := range d.Functions {
		f, params := &function{expr: declared.Expr}, json.NewDecoder(bytes.NewReader(declared.Params))
		for token, err := params.Token(); err == nil; token, err = params.Token() {
			if key, ok := token.(string); ok { // in one map, or in a list of maps
				var t any
				must(params.Decode(&t))
				param := strings.TrimSuffix(key, "?")
				f.names, f.types = append(f.names, param), append(f.types, objectType(map[string]any{key: t}, name).Fields[param])
			}
		}
		all[name] = f
	}
	return all
}

// own evaluates a function of the schema.
func (x *evaluator) own(name string, f *function, args []ast.Expr, outer *scope) any {
	var s *scope
	for i, a := range args {
		v := x.eval(a, outer)
		s = s.with(f.names[i], within(name, func() any { return conform(v, f.types[i]) }), f.types[i])
	}
	x.count("own function")
	x.countIf(x.unknown, "own function in a check")
	return within(name, func() any { return x.eval(x.g.source.tree(f.expr), s) })
}

// narrowed leaves out the columns of a row that a param doesn't declare.
func narrowed(v any, t *Type) any {
	row, ok := v.(*Object)
	if !ok || row.Fields["_revision"] == nil {
		return v
	}
	m := &Map{}
	for name := range t.Fields {
		if f, ok := row.field(name); ok {
			m.put(name, f)
		}
	}
	return m
}

// within adds the name of the innermost function to a fault.
func within(name string, fn func() any) any {
	v, abort := try(fn)
	if abort == nil {
		return v
	}
	if !abort.inFunction {
		abort.inFunction = true
		abort.Message = "function " + name + ": " + abort.Message
	}
	panic(abort)
}

// body runs a procedure with only its params in scope. path is the way that led to it.
func (x *run) body(p *procedure, params any, path string) any {
	outer, inline, caller := x.scope, x.inline, x.procedure
	x.procedure = p
	x.scope, x.inline = &scope{name: "params", val: params, static: p.params}, p.name == ""
	x.steps(p.steps, path+"steps")
	result := x.returned
	if x.jump == "" {
		x.at = path + "return"
		result = x.value(p.returns, nil, nil)
	}
	if kindName(result) == "int" && x.mixesNumbers(p) {
		x.note("int returned as a decimal")
		result = conform(result, kind("decimal"))
	}
	x.scope, x.inline, x.procedure, x.jump = outer, inline, caller, ""
	return result
}

// arguments evaluates the params of a call in byte order of their names, and leaves out nulls.
func (x *run) arguments(p *procedure, given map[string]any) *Map {
	m := &Map{}
	for _, name := range sortedNames(given) {
		if v := x.value(given[name], p.params.Fields[name], nil); v != nil {
			m.put(name, v)
		}
	}
	return m
}

// call runs another procedure. Each call has its own random values.
func (x *run) call(b map[string]any, at string) {
	p := x.schema.procedures[str(b["procedure"])]
	params := conform(x.arguments(p, object(b["params"])), p.params)
	x.countIf(p.private, "call of a private procedure")
	x.countIf(len(x.positions) > 0, "call in each")
	outer := x.tx.call
	x.callsMade++
	x.tx.call = x.callsMade
	result := x.body(p, params, at+" > "+p.name+".")
	x.tx.call = outer
	x.bind(b["as"], result, nil)
}

// Refuses reports whether a client's document names a private procedure.
func (g *Group) Refuses(doc []byte) bool {
	private := func(name any) bool {
		p := g.schema.procedures[str(name)]
		return p != nil && p.private
	}
	var within func(steps any) bool
	within = func(steps any) bool {
		return slices.ContainsFunc(list(steps), func(step any) bool {
			of := func(kind, field string) any { return object(object(step)[kind])[field] }
			return private(of("call", "procedure")) || private(of("later", "call")) ||
				within(of("if", "then")) || within(of("if", "else")) || within(of("each", "do"))
		})
	}
	d := object(parseJSON(doc))
	return private(d["procedure"]) || within(d["steps"])
}
