package access

import (
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// inlineCaller is a caller whose own steps call procedures. Conditions need the params, so they are
// checked when such a step runs.
type inlineCaller struct {
	who    Who
	rights []*rights
}

// inlineCalls refuses the call steps that no params would permit.
func (p *Pass) inlineCalls(rq *Request, list []*rights) (*Pass, *program.Abort) {
	for _, call := range rq.Program.Calls() {
		named := func(c callRule) bool { return c.name == All || c.name == call.Procedure.Name }
		permits := func(r *rights) bool {
			return r.readsAll && call.Procedure.ReadOnly || slices.ContainsFunc(r.call, named)
		}
		if !slices.ContainsFunc(list, permits) {
			return nil, refuse(call.Step, rq.Name+" may not call "+call.Procedure.Name)
		}
		p.calling = &inlineCaller{rq.Who, list}
	}
	return p, nil
}

// Enter judges a call in the caller's own steps like a direct one. Within the procedure, the rule that
// permits it replaces the caller's rules for tables.
func (g *guarded) Enter(p *program.Program, params value.Value) (program.State, *program.Abort) {
	by, outer := g.pass.calling, &g.pass.frame
	pass := &Pass{frame: lang.Frame{Meter: outer.Meter, Slots: []value.Value{outer.Slots[callerSlot], params, {}}}}
	if _, abort := pass.call(&Request{Who: by.who, Program: p}, by.rights); abort != nil {
		return nil, abort
	}
	st, abort := program.Enter(g.State, p, params)
	return pass.Over(st), abort
}
