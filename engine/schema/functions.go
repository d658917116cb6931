package schema

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// The limits of a schema's functions, which are part of the language version.
const (
	maxFunctions      = 1_000
	maxFunctionParams = 64
	maxFunctionText   = 128 << 10 // of all their expressions: at most about 1.5 s
)

// orderParams turns the params of functions into lists. Arguments are matched by their order,
// which an object loses in the canonical form.
func orderParams(root *tree.Node) {
	for _, function := range section(tree.Root(root, nil), "functions").Items {
		params := function.Get("params")
		if params == nil || params.Kind != tree.Map {
			continue
		}
		list := *params
		list.Kind, list.Keys, list.KeyLine, list.Items = tree.List, nil, nil, nil
		for i, key := range params.Keys {
			one := *params
			one.Keys, one.Items, one.KeyLine, one.Line = []string{key}, []*tree.Node{params.Items[i]}, []int{params.KeyLine[i]}, params.KeyLine[i]
			list.Items = append(list.Items, &one)
		}
		function.Items[slices.Index(function.Keys, "params")] = &list // a YAML alias may share the old node
	}
}

// withFunctions adds the functions of a document to an environment.
func withFunctions(doc *Document, env *lang.Env, ps *tree.Problems) *lang.Env {
	at := doc.Cursor(ps).Field("functions")
	if at.Here() && !needLanguage(at, env.Version(), "the field functions", lang.ApplicationsVersion) {
		return env
	}
	entries := at.Entries()
	if len(entries) > maxFunctions {
		at.Fail(tree.Invalid, "%d functions; a schema has at most %d", len(entries), maxFunctions)
		return env
	}
	list, size := make([]lang.Definition, len(entries)), 0
	for i, e := range entries {
		list[i] = definition(e.Key, e.Value, env.Version())
		size += len(list[i].Source)
	}
	if size > maxFunctionText {
		at.Fail(tree.Invalid, "%d bytes of functions; a schema has at most %d", size, maxFunctionText)
	}
	if !ps.None() {
		return env
	}
	with, wrong, problem := env.WithFunctions(list)
	if problem != nil {
		at.Field(wrong).Field("expr").FailAt(tree.Invalid, describe(problem), problem.Snippet)
		return env
	}
	return with
}

func definition(name string, c tree.Cursor, language uint32) lang.Definition {
	d := lang.Definition{Name: name}
	if name == "has" {
		c.Fail(tree.Invalid, "has(...) belongs to the grammar of expressions; choose another name")
	}
	if !ColumnName(c, "function", name) || !c.Object([]string{"expr"}, "params") {
		return d
	}
	if expr := c.Field("expr"); expr.Here() && (expr.Node.Kind == tree.Int || expr.Node.Kind == tree.Float || expr.Node.Kind == tree.Bool) {
		d.Source = string(expr.Node.AppendCanonical(nil))
	} else {
		d.Source, _ = expr.Text()
	}
	switch params := c.Field("params"); {
	case !params.Here() || params.Node.Kind == tree.Null:
	case params.Node.Kind != tree.List:
		params.IsMap()
	case len(params.Node.Items) > maxFunctionParams:
		params.Fail(tree.Invalid, "%d params; a function has at most %d", len(params.Node.Items), maxFunctionParams)
	default:
		d.Params = functionParams(params, language)
	}
	return d
}

func functionParams(c tree.Cursor, language uint32) (params []lang.Var) {
	for i, e := range c.Elements() {
		entries := e.Entries()
		if len(entries) != 1 {
			e.Fail(tree.Malformed, "a param is one name with its type, as in params: {net: int, rate: int}")
			continue
		}
		name, optional := strings.CutSuffix(entries[0].Key, "?")
		at := entries[0].Value
		if BoundName(at, name) && slices.ContainsFunc(params, func(p lang.Var) bool { return p.Name == name }) {
			at.Fail(tree.Invalid, "the param %q stands here twice", name)
		}
		t, _ := paramType(at, name, language, 1)
		t.Nullable = optional
		params = append(params, lang.Var{Name: name, Type: t, Slot: i})
	}
	return params
}

// functionNames returns the names of the functions; none if s is nil.
func (s *Schema) functionNames() []string {
	if s == nil {
		return nil
	}
	return section(s.Doc.Cursor(nil), "functions").Keys
}

// redefined returns the functions that mean something else in a later schema. New and dropped
// ones count, because they may hide a built-in one.
func (s *Schema) redefined(later *Schema) []string {
	names := slices.DeleteFunc(slices.Concat(s.functionNames(), later.functionNames()), func(name string) bool {
		return s != nil && s.Env.Meaning(name) == later.Env.Meaning(name)
	})
	slices.Sort(names)
	return slices.Compact(names)
}

// calls reports whether an expression in a part of a document calls any of the functions.
func (s *Schema) calls(part *tree.Node, functions []string) bool {
	if part == nil || len(functions) == 0 {
		return false
	}
	return s.Env.Calls(part.Text, functions) || slices.ContainsFunc(part.Items, func(n *tree.Node) bool { return s.calls(n, functions) })
}

// functions lists the redefined functions, and what changes with them. It must run after the
// texts were compared.
func (p *Plan) functions(old, next *Schema) {
	names := old.redefined(next)
	for _, name := range names {
		switch place := "functions." + name; {
		case old == nil || old.Env.Meaning(name) == "":
			p.Adds = append(p.Adds, place)
		case next.Env.Meaning(name) == "":
			p.Drops = append(p.Drops, place)
		default:
			p.Changes = append(p.Changes, place)
		}
	}
	affected := func(owner, part tree.Cursor) bool {
		return next.calls(part.Node, names) && !slices.Contains(p.Adds, owner.Path.String()) &&
			!slices.Contains(p.Changes, owner.Path.String()) && !slices.Contains(p.Changes, part.Path.String())
	}
	top := next.Doc.Cursor(nil)
	for _, e := range slices.Concat(top.Field("procedures").Entries(), top.Field("schedules").Entries()) {
		if affected(e.Value, e.Value) {
			p.Changes = append(p.Changes, e.Value.Path.String())
		}
	}
	for _, t := range top.Field("tables").Entries() {
		if slices.Contains(p.Adds, t.Value.Path.String()) {
			continue
		}
		for _, col := range t.Value.Field("columns").Entries() {
			if at := col.Value.Field("default"); affected(col.Value, at) {
				p.Changes = append(p.Changes, at.Path.String())
			}
			if at := col.Value.Field("from"); affected(col.Value, at) {
				remedy := next.Table(t.Key).howToRepeat(col.Key)
				p.Warn(at.Path.String(), "a function that it calls has changed, but it doesn't run again; %s to convert the rows again", remedy)
			}
		}
	}
}
