package lang

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"cel.dev/cel-go/common/ast"

	"lockstep/engine/prose"
)

// Definition is a function that a schema defines.
type Definition struct {
	Name   string
	Params []Var // in the order of the arguments, which are their slots
	Source string
}

// defined is a compiled Definition. All calls share its body, so functions that call each other
// many times take long to run, which is charged, but not to compile.
type defined struct {
	Definition
	body    *Expr
	depth   int    // of the longest chain of calls, including this function
	meaning string // see Env.Meaning
}

// WithFunctions returns an environment whose expressions can call these functions. If one is
// wrong, it returns its name and its problem.
func (e *Env) WithFunctions(list []Definition) (with *Env, wrong string, p *Problem) {
	with = new(*e)
	with.defined = make(map[string]*defined, len(list))
	for _, d := range list {
		with.defined[d.Name] = &defined{Definition: d}
	}
	l := linker{env: with}
	for _, d := range list {
		if p := l.compile(with.defined[d.Name]); p != nil {
			return nil, l.path[len(l.path)-1], p
		}
	}
	return with, "", nil
}

// linker compiles functions after those that they call, whose types they need.
type linker struct {
	env  *Env
	path []string // the functions in progress; after a problem, the last one has it
	work int
}

func (l *linker) compile(d *defined) *Problem {
	if d.body != nil {
		return nil
	}
	l.path = append(l.path, d.Name)
	parsed, p := l.env.parse(d.Source)
	if p != nil {
		return p
	}
	for _, callee := range l.env.resolve(parsed.Expr()) {
		if i := slices.Index(l.path, callee.Name); i >= 0 {
			return l.recursion(d, l.path[i:])
		}
		if p := l.compile(callee); p != nil {
			return p
		}
		d.depth = max(d.depth, callee.depth)
	}
	if d.depth++; d.depth > MaxFunctionDepth {
		return problemAt(d.Source, 1, 1, fmt.Sprintf("functions call each other more than %d levels deep", MaxFunctionDepth), "merge some of them")
	}
	scope := NewScope(TxNone).With(d.Params...)
	scope.function = true
	if d.body, p = l.env.compileTree(d.Source, parsed, scope); p != nil {
		return p
	}
	if l.work += d.body.work; l.work > maxDefinedWork {
		return problemAt(d.Source, 1, 1, "the functions are too complex together", "split the longest ones")
	}
	d.meaning = d.digest()
	l.path = l.path[:len(l.path)-1]
	return nil
}

func (l *linker) recursion(d *defined, cycle []string) *Problem {
	hint := "repeat with map, filter or an each step"
	if l.env.builders[cycle[0]] != nil {
		hint = "the built-in function is written ." + cycle[0] + "(...)"
	}
	return problemAt(d.Source, 1, 1, "a function can't call itself: "+strings.Join(cycle, " > ")+" > "+cycle[0], hint)
}

func (d *defined) digest() string {
	text := []byte(prose.Quote(d.Source) + " " + prose.Quote(d.body.Functions()))
	for _, p := range d.Params {
		text = fmt.Appendf(text, " %s %s", p.Name, p.Type.Structure())
	}
	sum := sha256.Sum256(text)
	return d.Name + " " + string(sum[:])
}

// Meaning returns a text that changes if a function of the schema changes, or one that it calls.
// It is empty if there is no such function.
func (e *Env) Meaning(function string) string {
	if d := e.defined[function]; d != nil {
		return d.meaning
	}
	return ""
}

// Params returns the params of a function that the schema has.
func (e *Env) Params(function string) []Var { return e.defined[function].Params }

// Functions returns the Meaning of all functions of the schema that the expression calls.
func (x *Expr) Functions() string {
	var all strings.Builder
	for i := 0; x != nil && i < len(x.calls); i++ {
		all.WriteString(x.calls[i].meaning)
	}
	return all.String()
}

// Called returns the names of the schema's functions that the expression itself calls.
func (x *Expr) Called() (names []string) {
	for i := 0; x != nil && i < len(x.calls); i++ {
		names = append(names, x.calls[i].Name)
	}
	return names
}

// Calls reports whether a text is an expression that calls any of these functions.
func (e *Env) Calls(src string, functions []string) (found bool) {
	if !slices.ContainsFunc(functions, func(name string) bool { return strings.Contains(src, name) }) {
		return false
	}
	if parsed, p := e.parse(src); p == nil {
		eachCall(parsed.Expr(), func(_ ast.Expr, name string) { found = found || slices.Contains(functions, name) })
	}
	return found
}

// eachCall visits the calls in a tree, except those of methods.
func eachCall(root ast.Expr, visit func(call ast.Expr, name string)) {
	ast.PostOrderVisit(root, ast.NewExprVisitor(func(e ast.Expr) {
		if e.Kind() == ast.CallKind && !e.AsCall().IsMemberFunction() {
			visit(e, e.AsCall().FunctionName())
		}
	}))
}

// definedMark begins the checker's names for the schema's functions. So they hide built-in ones,
// instead of becoming more signatures of them.
const definedMark = "#"

// resolve marks the calls of the schema's functions in a tree, and returns those functions.
func (e *Env) resolve(root ast.Expr) (calls []*defined) {
	if len(e.defined) == 0 {
		return nil
	}
	eachCall(root, func(call ast.Expr, name string) {
		if d := e.defined[strings.TrimPrefix(name, definedMark)]; d != nil {
			call.SetKindCase(ast.NewExprFactory().NewCall(call.ID(), definedMark+d.Name, call.AsCall().Args()...))
			if !slices.Contains(calls, d) {
				calls = append(calls, d)
			}
		}
	})
	return calls
}

// resolved returns the function of a call that resolve has marked, or nil.
func (e *Env) resolved(name string) *defined {
	if name, ok := strings.CutPrefix(name, definedMark); ok {
		return e.defined[name]
	}
	return nil
}
