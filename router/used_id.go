package router

import (
	"errors"

	"lockstep/engine/entry"
	"lockstep/router/api"
)

// idUsed refuses an id that has committed, and whose outcome has ended. The group no longer knows
// which document that was. So the problem says neither "applied" nor "not applied".
func idUsed() *api.Problem {
	return &api.Problem{
		Code: entry.CodeIDUsed,
		Detail: "this id was used: a transaction committed under it, longer ago than the group keeps outcomes. Nothing ran now. " +
			"If this was a retry, its work is done; use another id only for new work",
	}
}

// missingOutcome answers a lookup that has found no outcome. Only an id's own caller learns that it was used.
func missingOutcome(rq *Request, f *localGroup, id entry.ID) *api.Problem {
	who := rq.Caller.Who()
	if id.Caller != who.Name {
		return noOutcome(rq)
	}
	v, err := f.View(who)
	if err != nil {
		return ReadFailed(err)
	}
	defer v.Close()
	_, isHidden, findErr := v.Outcome(id)
	used, err := v.IsUsed(id)
	if err := errors.Join(findErr, err); err != nil {
		return ReadFailed(err)
	}
	if !used || isHidden {
		return noOutcome(rq)
	}
	p := idUsed()
	p.ID = rq.Arg
	return p
}
