package policy

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// Compiler compiles policy documents. Build one and share it; it is safe for concurrent use.
type Compiler struct {
	env    *lang.Env
	scopes *scopes
	values map[string][]string // allowed values of variables that have only a few
}

// NewCompiler builds the environment of expressions. It is that of the transaction language, which
// reads no clock, time zone or host, with the variables of Variables. It fails only if the
// language's tables are inconsistent.
func NewCompiler() (*Compiler, error) {
	env, err := lang.NewEnv()
	if err != nil {
		return nil, fmt.Errorf("building the environment of policies: %w", err)
	}
	return NewCompilerIn(env), nil
}

// NewCompilerIn is NewCompiler with an existing environment, because building one takes long.
func NewCompilerIn(env *lang.Env) *Compiler {
	c := &Compiler{env: withVersions(env), scopes: newScopes(), values: map[string][]string{}}
	for _, v := range Variables() {
		if v.Values != nil {
			c.values[v.Name] = v.Values
		}
	}
	return c
}

// Policy is a compiled document. It is immutable and safe for concurrent use.
type Policy struct {
	Document
	// Warnings are about things that are allowed but probably not intended.
	Warnings []string

	written *tree.Node // the document, for its review
	misread []misreading
	scopes  *scopes
	groups  *expression
	require []*expression
	prefer  []*expression // parallel to Document.Prefer

	reads          [slots]bool // variables that an expression of require or prefer reads
	seesStatus     bool        // require reads node.status, so unavailable nodes aren't excluded automatically
	seesPartStatus bool        // require reads partition.status
	seesKind       bool        // an expression reads partition.kind, so standbys aren't excluded automatically
	measures       bool        // an expression reads a node's measurements
	follows        bool        // an expression reads a copy's progress
	timed          bool        // an expression reads the time
	readsFailures  bool        // an expression reads task.failures
	limitsFailures bool        // require reads task.failures, which replaces FailureLimit
	builtin        bool
}

// expression is an expression that was compiled in the full scope, or in that of the task copy if
// it can't read the partition. Both have the same slots, so it can be evaluated with either.
type expression struct {
	*lang.Expr
	outline lang.Outline
	survey  lang.Survey
	logic   *lang.Logic // of a condition; see Forbids
	at      tree.Cursor
}

// Read parses and compiles a document.
func (c *Compiler) Read(src []byte) (*Policy, []Problem) {
	d, problems := Parse(src)
	if problems != nil {
		return nil, problems
	}
	return c.Compile(d)
}

// ReadStored is Read for a policy that a cluster has already accepted. A task that nothing can
// match is only a warning there.
func (c *Compiler) ReadStored(src []byte) (*Policy, []Problem) {
	d, problems := parse(src, readTask)
	if problems != nil {
		return nil, problems
	}
	return c.Compile(d)
}

// Compile checks the expressions of a document that Parse returned. If the policy is nil, there is
// at least one problem.
func (c *Compiler) Compile(d *Document) (*Policy, []Problem) {
	var ps tree.Problems
	p := &Policy{Document: *d, written: d.root, scopes: c.scopes}
	p.root = nil
	top := tree.Cursor{Node: d.root, Path: d.path, Problems: &ps}
	scope := c.scopes.full
	if d.Task == TaskCopy {
		scope = c.scopes.copies
	}
	if d.Groups != "" {
		p.groups = c.expression(top.Field("groups"), d.Groups, c.scopes.groups, false)
	}
	require, prefer := top.Field("require").Elements(), top.Field("prefer").Elements()
	for i, src := range d.Require {
		p.require = append(p.require, c.expression(require[i], src, scope, false))
	}
	for i := range d.Prefer {
		p.prefer = append(p.prefer, c.expression(prefer[i].Field("expr"), d.Prefer[i].Expr, scope, true))
	}
	review := p.review("")
	switch {
	case ps.None(): // it may be stored already, and must keep its meaning
		p.Warnings = review.Warnings()
	case review.Mistakes.None():
		return nil, ps.List()
	default:
		return nil, review.Mistakes.List()
	}
	if w := taskWarning(d.Task); w != "" {
		p.Warnings = append(p.Warnings, w)
	}
	p.noteReads()
	p.noteFields()
	p.noteMisreadings(c.env)
	p.warnOfClamping()
	return p, nil
}

// Mistakes returns the text that means something else than it shows. A policy compiles with it, but must
// not be stored with it. stored is the document that the policy replaces, or empty; its mistakes may stay.
func (p *Policy) Mistakes(stored string) []Problem {
	r := p.review(stored)
	for _, m := range p.misread {
		r.Add(m.at, m.detail)
	}
	return r.Mistakes.List()
}

func (p *Policy) review(stored string) *body.Review {
	r := &body.Review{Stored: []byte(stored)}
	r.Document(p.written, "groups", "require", "prefer.*.expr")
	return r
}

// noteReads finds out what the expressions read.
func (p *Policy) noteReads() {
	for _, list := range [][]*expression{p.require, p.prefer} {
		for _, x := range list {
			for slot, name := range slotNames {
				p.reads[slot] = p.reads[slot] || x.outline.Names(name)
			}
		}
	}
	mentions := func(list []*expression, names ...string) bool {
		return slices.ContainsFunc(list, func(x *expression) bool {
			return slices.ContainsFunc(names, x.outline.Names)
		})
	}
	p.seesStatus = mentions(p.require, "node.status")
	p.seesPartStatus = mentions(p.require, "partition.status")
	p.seesKind = mentions(p.require, "partition.kind") || mentions(p.prefer, "partition.kind")
	p.limitsFailures = mentions(p.require, "task.failures")
	p.readsFailures = p.limitsFailures || mentions(p.prefer, "task.failures")
	load := mentions(p.prefer, "node.cpu", "node.memory_free", "node.tasks", "node.primaries", "partition.lag", "partition.lag_time", "partition.apply_rate")
	if load && p.Hold == 0 && p.Margin == 0 {
		p.Warnings = append(p.Warnings, "it prefers by what changes all the time, and has neither hold nor margin: the task may move at every change")
	}
	if p.seesStatus && !mentions(p.require, "node.heartbeat_age") && !slices.ContainsFunc(p.require, func(x *expression) bool {
		return slices.ContainsFunc(x.outline.Compared, func(c lang.Comparison) bool { return c.Field == "node.status" })
	}) {
		p.Warnings = append(p.Warnings, "it mentions node.status without comparing it: so unavailable nodes may be chosen too")
	}
	if p.compares("partition.role", RoleStandby) && !p.seesKind && p.Task != TaskReader {
		p.Warnings = append(p.Warnings, "it names the role standby, but a standby gets no task except reader unless the policy mentions partition.kind: compare that instead")
	}
}

// compares reports whether an expression of require or prefer compares a variable with a text.
func (p *Policy) compares(variable, text string) bool {
	return slices.ContainsFunc(slices.Concat(p.require, p.prefer), func(x *expression) bool {
		return slices.ContainsFunc(x.outline.Compared, func(c lang.Comparison) bool { return c.Field == variable && c.Text == text })
	})
}

// NamesStandbys reports whether an expression names partition.kind or the role standby. Older programs
// can't compile those.
func (p *Policy) NamesStandbys() bool { return p.seesKind || p.compares("partition.role", RoleStandby) }

// expression compiles an expression. number allows a number as its value.
func (c *Compiler) expression(at tree.Cursor, src string, scope *lang.Scope, number bool) *expression {
	x, problem := c.env.Compile(src, scope, nil)
	if problem != nil {
		hint := ""
		if of := problem.Object; (of == "node" || of == "group" || of == "task") && problem.Hint == "" {
			hint = fmt.Sprintf(": a label is read as %s.labels.%s", of, problem.Field)
		}
		if hint == "" && problem.Hint == "" {
			hint = mixedOrderHint(c.env.Survey(src))
		}
		within := tree.Within{Line: problem.Line, Column: problem.Column}
		at.Report(Problem{Fault: tree.Invalid, Detail: problem.Error() + hint, Snippet: problem.Snippet, Within: within})
		return nil
	}
	switch k := x.Type().Kind; {
	case k == lang.KBool, k == lang.KJSON:
	case number && (k == lang.KInt || k == lang.KUint || k == lang.KDouble):
	case number:
		at.Fail(tree.Invalid, "the value is %s; true or false, or a number, is wanted", x.Type())
	default:
		at.Fail(tree.Invalid, "the value is %s; true or false is wanted", x.Type())
	}
	outline, problem := c.env.Outline(src)
	if problem != nil {
		at.FailAt(tree.Invalid, problem.Error(), problem.Snippet)
		return nil
	}
	for _, cmp := range outline.Compared {
		if values := c.values[cmp.Field]; values != nil && !slices.Contains(values, cmp.Text) {
			at.Fail(tree.Invalid, "%s is never '%s'; it is one of %s", cmp.Field, cmp.Text, strings.Join(values, ", "))
		}
	}
	if len(outline.Reads) == 0 {
		constant(at, x, number)
	}
	compiled := &expression{Expr: x, outline: outline, survey: c.env.Survey(src), at: at}
	if !number {
		compiled.logic = logicOf(c.env, src, scope, compiled)
	}
	return compiled
}

// constant refuses an expression that reads no variable and so can't distinguish candidates.
func constant(at tree.Cursor, x *lang.Expr, number bool) {
	f := lang.Frame{Meter: &lang.Meter{Limit: MaxCandidateCost}}
	v, fault := x.Eval(&f)
	switch {
	case fault != nil:
		at.Fail(tree.Invalid, "it looks at nothing, and always fails: %s", fault.Message())
	case !number && (v.Kind() != value.Bool || !v.Bool()):
		at.Fail(tree.Invalid, "it looks at nothing, and is never true")
	case number:
		at.Fail(tree.Invalid, "it looks at nothing, and is the same for every candidate")
	}
}

// takesCopy reports whether a policy can decide where new copies go. Its expressions must not read
// the partition, which doesn't exist yet.
func (p *Policy) takesCopy() bool { return !p.reads[slotPartition] }
