package replica

import (
	"testing"

	"lockstep/router/callers"
	"lockstep/router/node/nodetest"
)

// changingCallers returns a new directory each time, like a catalog that keeps changing.
type changingCallers struct {
	noUpperParts
	role string
}

func (h *changingCallers) Directory() *callers.Directory {
	token := callers.Token{ID: "1", Name: "ann", Grants: []callers.Grant{{Role: "clerk", Group: "g"}}}
	return callers.NewDirectory(true, []callers.Token{token}, []callers.Role{{Name: "clerk", Group: "g", Document: h.role}})
}

func TestRolesAreCompiledAgainOnlyIfTheyChange(t *testing.T) {
	self := nodetest.Process(t)
	hooks := &changingCallers{role: `{"role":"clerk","group":"g","read":["t"]}`}
	c := &Replica{Group: "g", Env: self.Env, State: nodetest.ClosedState(t, self), set: &Set{Deps: Deps{Hooks: hooks}}}
	first := c.rulesFor(nil).Judge
	if c.rulesFor(nil).Judge != first {
		t.Error("an equal directory has another judge")
	}
	hooks.role = `{"role":"clerk","group":"g","read":["u"]}`
	if c.rulesFor(nil).Judge == first {
		t.Error("a changed role has the same judge")
	}
}
