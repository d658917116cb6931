package access

import (
	"slices"
	"strconv"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// maxInlineCalls is the most parts of a transaction. Like parts, a caller's own steps can see a
// procedure's result and then undo its writes. They must not get more tries out of one request.
const maxInlineCalls = 32

// inlineCaller is a caller whose own steps call procedures. Conditions need the params, so they are
// checked when such a step runs.
type inlineCaller struct {
	who    Who
	rights []*rights
	calls  int  // so far
	part   bool // it has one call, or parts would multiply the limit
}

// onlyReads reports whether a procedure does nothing that the caller's own queries couldn't.
func onlyReads(p *program.Program, list []*rights) bool {
	return p.ReadOnly && slices.ContainsFunc(list, func(r *rights) bool { return r.readsAll })
}

// inlineCalls refuses the call steps that no params would permit.
func (p *Pass) inlineCalls(rq *Request, list []*rights, guards bool) (*Pass, *program.Abort) {
	for _, call := range rq.Program.Calls() {
		named := func(c callRule) bool { return c.name == All || c.name == call.Procedure.Name }
		permits := func(r *rights) bool { return slices.ContainsFunc(r.call, named) }
		switch {
		case onlyReads(call.Procedure, list):
		case !slices.ContainsFunc(list, permits):
			return nil, refuse(call.Step, rq.Name+" may not call "+call.Procedure.Name)
		case !guards: // the group may be from before parts
			return nil, refuse(call.Step, rq.Name+" may call "+call.Procedure.Name+" in its own steps only from format 7 on; call it directly, or run lockstep cluster format 7")
		}
		p.calling = &inlineCaller{who: rq.Who, rights: list, part: rq.Part}
	}
	return p, nil
}

// Enter judges a call in the caller's own steps like a direct one. Within the procedure, the rule that
// permits it replaces the caller's rules for tables.
func (g *guarded) Enter(p *program.Program, params value.Value) (program.State, *program.Abort) {
	by, outer := g.pass.calling, &g.pass.frame
	if !onlyReads(p, by.rights) {
		if by.calls++; by.calls > maxInlineCalls || by.part && by.calls > 1 {
			return nil, refuse(Step, by.who.Name+" may make at most "+strconv.Itoa(maxInlineCalls)+" calls in its own steps, or one in each part; put the calls into a procedure")
		}
	}
	pass := &Pass{frame: lang.Frame{Meter: outer.Meter, Slots: []value.Value{outer.Slots[callerSlot], params, {}}}}
	if _, abort := pass.call(&Request{Who: by.who, Program: p}, by.rights); abort != nil {
		return nil, abort
	}
	st, abort := program.Enter(g.State, p, params)
	return pass.Over(st), abort
}
