package lang

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"cel.dev/cel-go/checker"
	"cel.dev/cel-go/common"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/containers"
	"cel.dev/cel-go/common/decls"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/parser"

	"lockstep/engine/value"
)

// Env has the grammar, the macros and the functions of one language version. It also
// gives access to the other versions that this program supports. Build one and share it:
// it is safe for concurrent use.
type Env struct {
	version  uint32
	versions map[uint32]*Env // including this one; shared by all of them
	extra    uint64          // fixed additional cost of an expression

	parser   *parser.Parser
	declared *checker.Env // functions only; scopes add their variables to a child
	earlier  *checker.Env // the same without decimals and dates; nil if the version has none
	builders map[string]builder

	names      []string            // of functions, for suggestions
	signatures map[string][]string // for messages

	zones   map[string]Zone     // that the schema declares
	defined map[string]*defined // the schema's functions; nil outside of a schema

	isLate func() bool // see Interruptible; usually nil
}

// NewEnv builds the environments of all versions and returns that of Version. It fails
// only if the table of functions is inconsistent.
func NewEnv() (*Env, error) {
	e, err := newEnv(Version, functions())
	if err != nil {
		return nil, err
	}
	e.versions = map[uint32]*Env{Version: e}
	for _, v := range []uint32{CallerVersion, TypedVersion, EvolutionVersion, ServicesVersion, TimersVersion} { // with the same functions at the same cost
		later := *e
		later.version = v
		e.versions[v] = &later
	}
	if e.versions[ApplicationsVersion], err = e.extend(ApplicationsVersion, functions()); err != nil {
		return nil, err
	}
	for _, v := range []uint32{UpkeepVersion, TenantsVersion, SafetyVersion} {
		if e.versions[v], err = e.extend(v, append(functions(), upkeepTable()...)); err != nil {
			return nil, err
		}
	}
	return e, nil
}

// Version returns the language version of this environment.
func (e *Env) Version() uint32 { return e.version }

// At returns the environment of a version. If this program does not support it, the
// replica must stop, because it could not execute the same transactions as the others.
func (e *Env) At(version uint32) (*Env, error) {
	if at := e.versions[version]; at != nil {
		return at, nil
	}
	return nil, fmt.Errorf("%w: version %d, where this program knows %v; run a program that knows it", ErrUnknownVersion, version, e.Versions())
}

// Versions returns the supported language versions, ascending.
func (e *Env) Versions() []uint32 { return slices.Sorted(maps.Keys(e.versions)) }

// Functions returns the names of everything that an expression can call, ascending:
// methods without their dot, and operators with the names of CEL's parser (_+_). Macros
// are not included.
func (e *Env) Functions() []string {
	names := slices.Sorted(maps.Keys(e.builders))
	return slices.DeleteFunc(names, func(n string) bool { return n == operators.NotStrictlyFalse }) // no source can call it
}

// ErrUnknownVersion reports that this program does not support a language version.
var ErrUnknownVersion = errors.New("unknown language version")

func newEnv(version uint32, table []function) (*Env, error) {
	p, err := parser.NewParser(
		parser.Macros(parser.AllMacros...),
		parser.MaxRecursionDepth(MaxDepth),
		parser.ErrorReportingLimit(1),
		parser.ErrorRecoveryLimit(4),
		parser.ErrorRecoveryLookaheadTokenLimit(32),
		parser.ExpressionSizeCodePointLimit(MaxSourceBytes),
		parser.MaxExpressionNodeCount(MaxExprNodes),
		parser.EnableIdentEscapeSyntax(false),
		parser.EnableHiddenAccumulatorName(true),
		parser.EnablePrattParser(false), // syntaxWords and the limits above depend on the ANTLR parser
	)
	if err != nil {
		return nil, fmt.Errorf("building the parser: %w", err)
	}
	declared, err := checker.NewEnv(containers.DefaultContainer, &registry{}, checker.CrossTypeNumericComparisons(true))
	if err != nil {
		return nil, fmt.Errorf("building the type checker: %w", err)
	}
	e := &Env{version: version, parser: p, declared: declared, builders: map[string]builder{}, signatures: map[string][]string{}}
	for _, fn := range table {
		decl, err := fn.declare()
		if err != nil {
			return nil, fmt.Errorf("declaring %s: %w", fn.name, err)
		}
		if err := declared.AddFunctions(decl); err != nil {
			return nil, fmt.Errorf("declaring %s: %w", fn.name, err)
		}
		if e.builders[fn.name] != nil {
			return nil, errors.New(fn.name + " is declared twice")
		}
		e.builders[fn.name], e.signatures[fn.name] = fn.build, fn.signatures
		if operatorText(fn.name) == "" {
			e.names = append(e.names, fn.name)
		}
	}
	return e, nil
}

// Interruptible returns an environment in which compiling fails while isLate is true. It is for a node that
// checks a request, and never for an entry of the log.
func (e *Env) Interruptible(isLate func() bool) *Env {
	with := *e
	with.isLate = isLate
	return &with
}

// Compile parses, type-checks and compiles an expression. want is the type that its value
// must have; nil accepts any type. If the type is only known at run time, it is checked
// then.
func (e *Env) Compile(src string, s *Scope, want *Type) (*Expr, *Problem) {
	parsed, p := e.parse(src)
	if p != nil {
		return nil, p
	}
	x, p := e.compileTree(src, parsed, s)
	if p != nil {
		return nil, p
	}
	if want != nil {
		if p := x.conformTo(*want); p != nil {
			return nil, p
		}
	}
	return x, nil
}

// checkSource rejects sources that need not be parsed.
func checkSource(src string) *Problem {
	switch {
	case strings.TrimSpace(src) == "":
		return &Problem{Line: 1, Column: 1, Message: "the expression is empty", Hint: "empty text is written ''"}
	case len(src) > MaxSourceBytes:
		return &Problem{Line: 1, Column: 1, Message: fmt.Sprintf("the expression has %d bytes; at most %d are allowed", len(src), MaxSourceBytes)}
	case !utf8.ValidString(src):
		return &Problem{Line: 1, Column: 1, Message: "the expression is not UTF-8 text"}
	}
	return nil
}

// unreadable must be deferred. If the library panics because of a strange source, it rejects
// the source.
func unreadable(problem **Problem) {
	if recover() != nil {
		*problem = &Problem{Line: 1, Column: 1, Message: "the expression can't be read"}
	}
}

func (e *Env) parse(src string) (parsed *ast.AST, problem *Problem) {
	if p := checkSource(src); p != nil {
		return nil, p
	}
	defer unreadable(&problem)
	parsed, errs := e.parser.Parse(common.NewTextSource(withReleasedDoubles(src)))
	if list := errs.GetErrors(); len(list) > 0 {
		return nil, syntaxProblem(src, list)
	}
	return parsed, nil
}

// compileTree type-checks and compiles a syntax tree, which it changes.
func (e *Env) compileTree(src string, parsed *ast.AST, s *Scope) (*Expr, *Problem) {
	if e.isLate != nil && e.isLate() {
		return nil, problemAt(src, 1, 1, "the deadline has passed", "")
	}
	calls := e.resolve(parsed.Expr())
	measure := complexity{env: e, scope: s}
	measure.visit(parsed.Expr(), 0)
	if message, hint := measure.tooComplex(); message != "" {
		return nil, problemAt(src, 1, 1, message, hint)
	}
	// More signatures make the checker less sure: json * 2 was an int, and could now be a decimal.
	// So an expression that needs none of them is checked without them, and keeps its meaning.
	fresh, work := compiler{env: e, scope: s, src: src, calls: calls}, measure.work()
	if e.earlier != nil {
		c := fresh
		if x, p := c.expression(parsed, e.earlier, work); p == nil && !c.extended {
			return x, nil
		}
		work *= 2
	}
	return fresh.expression(parsed, e.declared, work)
}

// expression compiles a whole tree with a set of signatures.
func (c *compiler) expression(parsed *ast.AST, declared *checker.Env, work int) (x *Expr, p *Problem) {
	c.reg = newRegistry()
	if c.ast, p = c.check(parsed, declared); p != nil {
		return nil, p
	}
	n, p := c.compile(c.ast.Expr())
	if p != nil {
		return nil, p
	}
	return &Expr{src: c.src, work: work, typ: n.typ, eval: n.eval, cost: n.cost + c.env.extra, locals: c.maxLocals, nulls: c.nulls,
		lit: n.lit, val: n.val, ref: n.ref, slot: n.slot, field: n.field, draws: c.draws, zones: c.zones, misses: c.misses, calls: c.calls,
		hints: c.env.version >= ApplicationsVersion, foldVersion: c.foldVersion, reading: c.scope.reading, repeated: c.repeated}, nil
}

// check runs the library's type checker.
func (c *compiler) check(parsed *ast.AST, declared *checker.Env) (checked *ast.AST, problem *Problem) {
	defer unreadable(&problem)
	e, s, reg := c.env, c.scope, c.reg
	env, err := checker.NewEnv(containers.DefaultContainer, reg,
		checker.CrossTypeNumericComparisons(true), checker.ValidatedDeclarations(declared))
	for i := 0; err == nil && i < len(c.calls); i++ {
		err = c.calls[i].declare(env, reg)
	}
	if err != nil {
		return nil, &Problem{Line: 1, Column: 1, Message: "the expression can't be checked"}
	}
	for _, name := range s.names {
		if err := env.AddIdents(decls.NewVariable(name, reg.celType(s.vars[name].Type))); err != nil {
			return nil, &Problem{Line: 1, Column: 1, Message: "the name " + name + " can't be declared"}
		}
	}
	if s.tx != TxNone {
		if err := env.AddIdents(decls.NewVariable("tx", reg.celType(e.txType(s.tx)))); err != nil {
			return nil, &Problem{Line: 1, Column: 1, Message: "the name tx can't be declared"}
		}
	}
	checked, errs := checker.Check(parsed, common.NewTextSource(c.src), env)
	if list := errs.GetErrors(); len(list) > 0 {
		x := explainer{env: e, src: c.src, checked: checked, scope: s, reg: reg}
		return nil, x.problem(list)
	}
	return checked, nil
}

// Expr is a compiled expression. It is immutable and can be evaluated concurrently with
// different frames.
type Expr struct {
	src    string
	work   int // cost of type-checking it
	typ    Type
	eval   evalFn
	cost   uint64 // charged before it starts
	locals int    // maximum number of nested variables of comprehensions
	draws  bool
	zones  bool
	misses bool
	nulls  bool
	hints  bool       // its faults may have one
	calls  []*defined // the functions of the schema that it names

	foldVersion uint32 // the language version, if it calls fold; otherwise 0

	reading  reading
	repeated []repeatedDraw

	lit         bool
	val         value.Value
	ref         refKind
	slot, field int
}

// Literal returns an expression for a value.
func Literal(v value.Value, t Type) *Expr {
	return &Expr{typ: t, lit: true, val: v, cost: 1, eval: literal(v).eval}
}

// Type returns the static type.
func (x *Expr) Type() Type { return x.typ }

// Draws reports whether the expression uses tx.id, tx.uuid or tx.random, which depend on Tx.ID.
func (x *Expr) Draws() bool { return x != nil && x.draws }

// UsesZones reports whether the result may depend on the rules of a time zone.
func (x *Expr) UsesZones() bool { return x != nil && x.zones }

// Source returns the source text; empty for a Literal.
func (x *Expr) Source() string { return x.src }

// Work returns the cost of type-checking the source, in the units of MaxCheckWork. It is
// the same on every replica.
func (x *Expr) Work() int { return x.work }

// Const returns the value of an expression that is just a literal.
func (x *Expr) Const() (value.Value, bool) { return x.val, x.lit }

// SlotField reports whether the expression is just a variable (field is -1) or just a
// field of one. Such a value needs no check except for null.
func (x *Expr) SlotField() (slot, field int, ok bool) { return x.slot, x.field, x.ref != refNone }

// Eval evaluates the expression. The fixed cost is charged first. Comprehensions and
// functions of large values charge more while they run.
func (x *Expr) Eval(f *Frame) (value.Value, *Fault) {
	if ft := f.Meter.Charge(x.cost); ft != nil {
		return value.Value{}, ft
	}
	if len(f.locals) < x.locals {
		f.locals = make([]value.Value, x.locals)
	}
	f.reading = x.reading
	v, ft := x.eval(f)
	if ft != nil && ft.hint != "" && !x.hints {
		ft.hint = ""
	}
	return v, ft
}

// conformTo makes the expression return the wanted type. If the static type leaves that
// open, values are checked at run time.
func (x *Expr) conformTo(want Type) *Problem {
	switch assignable(x.typ, want) {
	case never:
		return mismatch(x.src, x.typ, want)
	case atRunTime:
		eval := x.eval
		x.eval = func(f *Frame) (value.Value, *Fault) {
			v, ft := eval(f)
			if ft != nil {
				return v, ft
			}
			return f.conform(v, want)
		}
		x.typ, x.ref, x.lit = want, refNone, false
	}
	return nil
}
