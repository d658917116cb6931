package access

import (
	"slices"
	"strconv"

	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/value"
)

// maxCostBeforeFinal limits the steps before a final call. They could otherwise leave just enough of the
// budget for a right guess, so that a wrong one is undone. This keeps four fifths of every limit.
const maxCostBeforeFinal = program.CostLimit / 50

// inlineCaller is a caller whose own steps call procedures. Conditions need the params, so they are
// checked when such a step runs.
type inlineCaller struct {
	who Who
	// final has the procedures whose writes the steps must not undo, each with a table that the caller
	// may not read: see Unread.
	final map[*program.Program]string
}

// inlineCalls refuses the call steps that no params would permit.
func (j *Judge) inlineCalls(p *Pass, rq *Request, list []*rights) *program.Abort {
	if len(rq.Program.Calls()) == 0 {
		return nil
	}
	p.calling = &inlineCaller{who: rq.Who, final: map[*program.Program]string{}}
	for _, call := range rq.Program.Calls() {
		called := call.Procedure
		named := func(c callRule) bool { return c.name == All || c.name == called.Name }
		permits := func(r *rights) bool { return r.readsAll && called.ReadOnly || slices.ContainsFunc(r.call, named) }
		if !slices.ContainsFunc(list, permits) {
			return refuse(call.Step, rq.Name+" may not call "+called.Name)
		}
		if _, table := j.unreadBy(list, called); table != "" && !called.ReadOnly {
			p.calling.final[called] = table
			if step := rq.Program.Undoes(called); step != "" {
				return p.calling.refuseUndo(step, called, "as the last step, outside each, and return only the name of its result")
			}
		}
	}
	return nil
}

func (by *inlineCaller) refuseUndo(step string, p *program.Program, how string) *program.Abort {
	return refuse(step, by.who.Name+" could see what "+p.Name+" finds and then undo its writes; call it "+how+
		", or put the steps into a procedure, or use a role with read: ["+prose.Quote(by.final[p])+"]")
}

// Enter judges a call in the caller's own steps like a direct one. Within the procedure, the rule that
// permits it replaces the caller's rules for tables.
func (g *guarded) Enter(p *program.Program, params value.Value) (program.State, *program.Abort) {
	by, outer := g.pass.calling, &g.pass.frame
	if by.final[p] != "" && outer.Meter.Used > maxCostBeforeFinal {
		return nil, by.refuseUndo(Step, p, "after steps that cost at most "+strconv.Itoa(maxCostBeforeFinal))
	}
	pass := newPass(outer.Slots[callerSlot], params, outer.Meter, g.pass.lookups)
	pass.counters, pass.rights, pass.ofUser = g.pass.counters, g.pass.rights, g.pass.ofUser
	pass.judgesKeyFirst = g.pass.judgesKeyFirst
	if _, abort := pass.call(&Request{Who: by.who, Program: p}, pass.rights); abort != nil {
		return nil, abort
	}
	st, abort := program.Enter(g.State, p, params)
	return pass.Over(st), abort
}
