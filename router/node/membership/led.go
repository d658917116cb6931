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
	term    uint64
	tending bool

	// Of the members: the catalog's revision at which all was as it says, who they are,
	// and the revision that a newcomer must have reached.
	settled uint64
	seats
	mark    uint64
	marked  bool      // mark is set
	waiting time.Time // since when somebody waits for a vote

	// away is since when a node with a copy or witness has been silent, stepping that
	// the next step of the last copy is being taken.
	away     map[txlog.NodeID]time.Time
	stepping bool
}

// Reconcile starts the changes of members that are due in a group that this node leads.
func (mem *Membership) Reconcile(c *replica.Replica) {
	_, term, _ := c.Log.Leader()
	mem.mu.Lock()
	defer mem.mu.Unlock()
	g := mem.led[c.Group]
	if g == nil || g.term != term && !g.tending {
		old := g
		g = &ledGroup{term: term}
		if old != nil {
			g.voters = old.voters
		}
		mem.led[c.Group] = g
	}
	mem.watchAway(c, g)
	if g.settled != mem.Catalog.Current().Revision && !g.tending {
		g.tending = true
		mem.Self.Go(func() {
			revision, err := mem.reconcileMembers(c, g)
			mem.mu.Lock()
			g.tending, g.settled = false, revision
			mem.mu.Unlock()
			if err != nil && mem.Self.Ctx.Err() == nil {
				mem.Self.Log.Info("the members of a group are not yet as the catalog says", "group", c.Group, "reason", err)
			}
		})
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

// Votes tells whether a copy has a vote, as far as its group's primary has said.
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
