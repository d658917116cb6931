package membership

import (
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// ledGroup is what this node knows about the members of a group that it leads.
type ledGroup struct {
	term        uint64
	reconciling bool

	// settled is the catalog revision that the members last matched.
	settled uint64
	roster
	mark   uint64
	marked time.Time // when mark, the revision that a new member must reach, was set
	// demoting is when this primary first waited for tasks to leave a demoted replica.
	demoting time.Time

	// away has the time at which each node with a replica or witness went silent. stepping is set
	// while a lastcopy step runs.
	away     map[txlog.NodeID]time.Time
	stepping bool
}

// Reconcile starts the changes of members that are due in a group that this node leads.
func (mem *Membership) Reconcile(c *replica.Replica) {
	_, term, _ := c.Log.Leader()
	mem.mu.Lock()
	defer mem.mu.Unlock()
	g := mem.led[c.Group]
	if g == nil || g.term != term && !g.reconciling {
		old := g
		g = &ledGroup{term: term}
		if old != nil {
			g.voters = old.voters
		}
		mem.led[c.Group] = g
	}
	mem.reconcileWitnesses(c, g)
	if g.settled != mem.Catalog.Current().Revision && !g.reconciling {
		g.reconciling = true
		mem.Self.Go(func() {
			revision, err := mem.reconcileMembers(c, g)
			mem.mu.Lock()
			g.endRound(revision)
			mem.mu.Unlock()
			if err != nil && mem.Self.Ctx.Err() == nil {
				mem.Self.Log.Info("the members of a group do not match the catalog yet", "group", c.Group, "reason", err)
			}
		})
	}
}

// endRound takes the result of reconcileMembers. Once the members match, the next change starts afresh.
func (g *ledGroup) endRound(settled uint64) {
	if g.reconciling, g.settled = false, settled; settled != 0 {
		g.demoting, g.marked = time.Time{}, time.Time{}
	}
}

// Forget drops the state of a group whose replica has left this node.
func (mem *Membership) Forget(group string) {
	mem.mu.Lock()
	defer mem.mu.Unlock()
	delete(mem.led, group)
}

// Busy reports whether the catalog's leader has more to do soon.
func (mem *Membership) Busy() bool { return mem.busy.Load() }

// Votes reports whether a replica votes. It assumes so if this node has never led the group.
func (mem *Membership) Votes(p catalog.Replica) bool {
	mem.mu.Lock()
	g := mem.led[p.Group]
	var voters []uint64
	if g != nil {
		voters = g.voters
	}
	mem.mu.Unlock()
	return voters == nil || slices.Contains(voters, p.ID)
}
