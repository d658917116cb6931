package program

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// The limits of calls, which are part of the language version.
const (
	// MaxCallDepth limits how deep procedures call each other, and so the length of an abort's path.
	MaxCallDepth = 16
	// useWork is the work of compiling for each use that a program takes over from a procedure.
	useWork = 20
)

// entrance is a State that gives procedures other rights than a caller's own steps.
type entrance interface {
	Enter(p *Program, params value.Value) (State, *Abort)
}

// Enter returns the state for a procedure that inline steps call, or an abort if they may not.
func Enter(st State, p *Program, params value.Value) (State, *Abort) {
	if e, ok := st.(entrance); ok {
		return e.Enter(p, params)
	}
	return st, nil
}

// callStep runs a procedure within the transaction.
type callStep struct {
	at     string
	target *Program
	args   []*lang.Expr // parallel to the target's params; nil is null
	as     int
	inline bool
}

// callStack has the calls that a run is in.
type callStack struct {
	open    []*callStep
	slots   [][]value.Value // scratch, for each depth
	entered uint64          // calls so far
	number  uint64          // of the innermost one; 0: there is none
}

func (s *callStep) run(r *run) (*Abort, error) {
	params, abort := s.params(r)
	if abort != nil {
		return abort, nil
	}
	st := r.st
	if s.inline {
		if st, abort = Enter(st, s.target, params); abort != nil {
			return placed(s.at, abort), nil
		}
	}
	result, abort, err := r.call(s, st, params)
	if abort != nil {
		abort.Step, abort.within = s.prefix()+abort.Step, s.target
	}
	if s.as >= 0 {
		r.f.Slots[s.as] = result
	}
	return abort, err
}

// prefix is what the step adds to the paths of the procedure's steps.
func (s *callStep) prefix() string { return s.at + pathSeparator + s.target.Name + "." }

// params begins the step and evaluates the procedure's params.
func (s *callStep) params(r *run) (value.Value, *Abort) {
	if abort := r.begin(s.at); abort != nil {
		return value.Value{}, abort
	}
	fault := r.f.Meter.Charge(uint64(s.target.Slots + len(s.args)))
	fields := r.resetFields(len(s.args))
	for i, x := range s.args {
		if x != nil && fault == nil {
			fields[i], fault = x.Eval(r.f)
		}
	}
	if fault != nil {
		return value.Value{}, faulted(s.at, fault)
	}
	return r.f.Arena.Object(s.target.ParamsType.Shape, fields), nil
}

// call runs the procedure of a step with names of its own.
func (r *run) call(s *callStep, st State, params value.Value) (result value.Value, abort *Abort, err error) {
	p, c := s.target, &r.calls
	slots, outer, number := r.f.Slots, r.st, c.number
	r.f.Slots, r.st = c.push(s), st
	r.f.Slots[schema.ParamsSlot], r.f.Slots[callerSlot] = params, slots[callerSlot]
	c.drawAs(c.entered, r.f.Tx)
	if t := r.extras.Trace; t != nil {
		t.Called[p.Name]++
	}
	result, abort, err = r.all(p)
	c.drawAs(number, r.f.Tx)
	clear(r.f.Slots)
	r.f.Slots, r.st, c.open = slots, outer, c.open[:len(c.open)-1]
	return result, abort, err
}

// push enters a call and returns its slots, which are null.
func (c *callStack) push(s *callStep) []value.Value {
	depth, n := len(c.open), s.target.Slots
	if depth == len(c.slots) {
		c.slots = append(c.slots, nil)
	}
	c.open, c.entered = append(c.open, s), c.entered+1
	c.slots[depth] = slices.Grow(c.slots[depth][:0], n)[:n]
	return c.slots[depth]
}

// drawAs gives tx.uuid and tx.random the values of one call. Otherwise a procedure that is called twice
// would make the same id twice, and inline steps could compute the secrets that it draws.
func (c *callStack) drawAs(number uint64, tx *lang.Tx) {
	tail := tx.Seed[len(tx.Seed)-8:]
	binary.BigEndian.PutUint64(tail, binary.BigEndian.Uint64(tail)^c.number^number)
	c.number = number
}

// qualified names a step together with its procedure, if a step has called that.
func (c *callStack) qualified(at string) string {
	if len(c.open) == 0 {
		return at
	}
	return c.open[len(c.open)-1].target.Name + "." + at
}

func (c *compiler) callStep(body tree.Cursor, name string) step {
	if !body.Object([]string{"procedure"}, "params", "as") {
		return nil
	}
	s := &callStep{at: name, inline: c.inlined, target: c.target(body.Field("procedure"))}
	as := body.Field("as")
	if s.target == nil {
		c.bindText(as, lang.Type{Kind: lang.KJSON}) // so that later steps don't report the name
		return nil
	}
	s.args = c.arguments(body, s.target.Name, s.target.ParamsType, (*lang.Expr).AsStrictArgument)
	result := s.target.ResultType
	if s.target.result == nil && !s.target.returnsEarly {
		result = lang.Type{Kind: lang.KJSON}
		if as.Here() && !s.target.returns {
			as.Fail(tree.Invalid, "the procedure %s returns nothing; give it a return, or leave out as", s.target.Name)
		}
	}
	s.as = c.bindText(as, result)
	c.inherit(s)
	return s
}

// target finds the procedure of a call step. It returns nil after an error.
func (c *compiler) target(at tree.Cursor) *Program {
	callee, ok := c.callee(at)
	if !ok || !c.budget.take(at) {
		return nil
	}
	p, why := c.link(callee.name)
	if p != nil && !c.inlined && p.depth >= MaxCallDepth {
		p, why = nil, "calls nest at most "+itoa(MaxCallDepth)+" levels, and "+p.Name+" has as many below it; merge some of these procedures"
	}
	if why != "" {
		at.Fail(tree.Invalid, "%s", why)
	}
	return p
}

// inherit makes all that is known of a program include a procedure that it calls.
func (c *compiler) inherit(s *callStep) {
	p := s.target
	if slices.ContainsFunc(c.calls, func(earlier Called) bool { return earlier.Procedure == p }) {
		return
	}
	c.calls = append(c.calls, Called{s.at, p})
	c.budget.work -= useWork * len(p.uses)
	c.writes, c.scans, c.timers = c.writes || !p.ReadOnly, c.scans || p.Scans, c.timers || p.UsesTimers
	c.seesTimers = c.seesTimers || p.SeesTimers
	c.seesCaller, c.namesCaller = c.seesCaller || p.SeesCaller, c.namesCaller || p.NamesCaller
}

// setCalls adds the uses of called procedures. Each is listed once, because the number of paths to a
// procedure can grow exponentially.
func (p *Program) setCalls(calls []Called) {
	p.calls = calls
	seen := map[Use]bool{}
	for _, call := range calls {
		p.depth = max(p.depth, call.Procedure.depth+1)
		p.NoPart = cmp.Or(p.NoPart, call.Procedure.NoPart)
		for _, use := range call.Procedure.uses {
			if use.Step, use.Called, use.Numbers = "", true, false; !seen[use] {
				seen[use] = true
				use.Step = call.Step
				p.uses = append(p.uses, use)
			}
		}
	}
}

// Called is a procedure that a program calls, and the first step that does.
type Called struct {
	Step      string
	Procedure *Program
}

// Calls returns the procedures that the program's own steps call.
func (p *Program) Calls() []Called { return p.calls }

// Undoes returns a step that calls a procedure although the program can still abort afterwards. It is
// empty if there is none.
func (p *Program) Undoes(called *Program) string { return p.undoesIn(p.steps, called, true) }

// undoesIn searches a list of steps. ends says that no step follows the list.
func (p *Program) undoesIn(list []step, called *Program, ends bool) (at string) {
	for i := 0; i < len(list) && at == ""; i++ {
		last := ends && i == len(list)-1
		switch s := list[i].(type) {
		case *callStep:
			if s.target == called && (!last || !p.returnsOnly(s.as)) {
				at = s.at
			}
		case *ifStep:
			at = cmp.Or(p.undoesIn(s.then, called, last), p.undoesIn(s.otherwise, called, last))
		case *eachStep:
			at = p.undoesIn(s.do, called, false)
		}
	}
	return at
}

// returnsOnly reports whether the program returns a slot as it is, or nothing. Even a field can be missing.
func (p *Program) returnsOnly(slot int) bool {
	if p.result == nil {
		return true
	}
	returned, field, ok := p.result.SlotField()
	return ok && returned == slot && field < 0
}

// Reached returns each procedure that the program calls directly or through others.
func (p *Program) Reached() []*Program {
	if len(p.calls) == 0 {
		return nil
	}
	all, seen := []*Program{p}, map[*Program]bool{}
	for i := 0; i < len(all); i++ {
		for _, call := range all[i].calls {
			if !seen[call.Procedure] {
				seen[call.Procedure], all = true, append(all, call.Procedure)
			}
		}
	}
	return all[1:]
}

const pathSeparator = " > "

// Place is a step of a program.
type Place struct {
	Procedure string // empty: the program of the transaction
	Step      string // steps[2].then[0], return, or params
}

// SplitStep reads a path such as "steps[2] > post.steps[0]". The last place is where the run ended,
// and the others are the calls that led there. There is at least one.
func SplitStep(path string) (places []Place) {
	for part := range strings.SplitSeq(path, pathSeparator) {
		procedure, step, dotted := strings.Cut(part, ".")
		if !dotted || strings.Contains(procedure, "[") {
			procedure, step = "", part
		}
		places = append(places, Place{procedure, step})
	}
	return places
}
