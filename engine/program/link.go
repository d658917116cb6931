package program

import (
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
)

// link finds a procedure by its present name, or says why it can't be called. It returns neither if
// the procedure has an error of its own.
type link func(name string) (p *Program, why string)

// linker compiles a schema's procedures when they are first needed, because a call needs the type of
// the result.
type linker struct {
	compiled *Compiled
	section  tree.Cursor
	budget   *compileBudget
	done     map[string]*Program
	open     []string // each calls the next one
}

func (l *linker) link(name string) (*Program, string) {
	if i := slices.Index(l.open, name); i >= 0 {
		cycle := clip(strings.Join(l.open[i:], pathSeparator)) + pathSeparator + name
		return nil, "recursion is not allowed: " + cycle + "; repeat steps with each, or continue with later"
	}
	p, done := l.done[name]
	if !done {
		l.open = append(l.open, name)
		p = l.compiled.compileProcedure(name, l.section.Field(name), lang.TxFull, l.budget, l.link)
		l.open, l.done[name] = l.open[:len(l.open)-1], p
	}
	return p, ""
}

// linkIn returns the link of a schema whose procedures are all compiled.
func (c *Compiled) linkIn(tx lang.TxScope) link {
	return func(name string) (*Program, string) {
		if tx != lang.TxQuery {
			return c.Procs[c.byName[name]], ""
		}
		q := c.queries[c.byName[name]]()
		return q.program, q.refusal
	}
}

// callee finds the procedure that a field names, if the program may use it.
func (c *compiler) callee(at tree.Cursor) (callee, bool) {
	name, ok := at.Text()
	if !ok {
		return callee{}, false
	}
	hidden := func(name string) bool { return c.inlined && c.callees[name].private }
	switch found, ok := c.callees[name]; {
	case !ok:
		at.FailOffering(tree.Invalid, offer(prose.Procedures, slices.DeleteFunc(sortedNames(c.callees), hidden)), "there is no procedure %q", name)
	case hidden(name):
		at.Fail(tree.Invalid, "%s", privateText(name))
	default:
		return found, true
	}
	return callee{}, false
}

// public returns the index of a procedure that callers may name. c may be nil.
func (c *Compiled) public(name string) (int, *Refusal) {
	if c == nil {
		return 0, c.unknownProcedure(name)
	}
	switch i, ok := c.byName[name]; {
	case !ok:
		return 0, c.unknownProcedure(name)
	case c.Procs[i].Private:
		return 0, privateRefusal(name)
	default:
		return i, nil
	}
}

func (c *Compiled) publicNames() []string {
	return slices.DeleteFunc(sortedNames(c.byName), func(name string) bool { return c.Procs[c.byName[name]].Private })
}

func privateText(name string) string {
	return "the procedure " + name + " is private: only the schema's procedures and schedules can call it"
}

func privateRefusal(name string) *Refusal {
	return refusal(CodeUnknownProcedure, "/procedure", privateText(name))
}
