package replica

import (
	"cmp"
	"errors"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router"
	"lockstep/router/internal/callroutes"
	"lockstep/router/internal/calls"
)

var _ callroutes.View = (*View)(nil)

// Calls returns the statistics of the transactions that the replica has proposed, and of its reads.
func (c *Replica) Calls() *calls.Table { return c.calls }

// countQuery adds a query that has run to the statistics.
func (v *View) countQuery(p *program.Program, a *engine.QueryAnswer, err error, began int64, request []byte) {
	x := engine.Execution{
		ID: entry.ID{Caller: v.Who.Name}, Abort: a.Abort, Used: a.Used, Nanos: v.calls.Nanos() - began,
		Revision: v.Revision(), Schema: v.Compiled().Version,
	}
	if err != nil {
		if _, refused := errors.AsType[*engine.InputError](err); refused {
			return
		}
		failure := router.ReadFailed(err)
		x.Abort = cmp.Or(access.Denied(err), &program.Abort{Code: failure.Code, Message: failure.Detail})
	}
	v.calls.Add(calls.Query, cmp.Or(p.Name, calls.Steps), &x, request)
}
