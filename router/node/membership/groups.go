package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

const (
	// markLife is how long a joining replica has to report the revision that it must reach. The
	// report of a distant node is several round trips old.
	markLife = time.Second
	// tasksMoveWait is how long a demoted replica stays while it has requests or its node holds a task. A
	// stream may never end, and a policy may keep the task there.
	tasksMoveWait = 5 * time.Second
)

// reconcileMembers moves a group's members towards the catalog. It returns the catalog's revision
// if they match, and 0 otherwise.
//
// It reads the members before the catalog. A replica enters the catalog before it becomes a member,
// so a member that the catalog lacks must have been replaced.
func (mem *Membership) reconcileMembers(c *replica.Replica, g *ledGroup) (settled uint64, err error) {
	ctx, cancel := context.WithTimeout(mem.Self.Ctx, timing.MembersWait)
	defer cancel()
	members, err := mem.settleMembers(ctx, c)
	if err != nil {
		return 0, err
	}
	cat := mem.Catalog.Current()
	if c.IsIn(cat) && mem.matchesCatalog(cat, c.Group, &members) {
		return cat.Revision, nil
	}
	if err := mem.Catalog.CatchUp(ctx); err != nil {
		return 0, err
	}
	if cat = mem.Catalog.Current(); !c.IsIn(cat) {
		return 0, nil // the group is being deleted
	}
	if mem.matchesCatalog(cat, c.Group, &members) {
		return cat.Revision, nil
	}
	return 0, mem.changeMembers(ctx, c, g, cat, &members)
}

// matchesCatalog reports whether the members are exactly the catalog's replicas, all but the standbys
// vote, and none is leaving or replacing another.
func (mem *Membership) matchesCatalog(cat *catalog.Catalog, group string, members *txlog.Membership) bool {
	replicas := slices.DeleteFunc(cat.Replicas(group), func(p catalog.Replica) bool { return p.Away })
	return len(replicas) == len(members.Members) && !slices.ContainsFunc(replicas, func(p catalog.Replica) bool {
		m, ok := members.Find(p.ID)
		return !ok || m.Voting == (p.Kind == catalog.KindStandby) || m.Node != p.Node || p.Leaving || p.Replaces != 0
	})
}

// changeMembers takes the steps that are possible now. It removes voters one at a time. If only one
// would remain, it waits for joining replicas first, because losing that voter would lose the
// group.
func (mem *Membership) changeMembers(ctx context.Context, c *replica.Replica, g *ledGroup, cat *catalog.Catalog, members *txlog.Membership) error {
	if out, err := mem.makeRoom(ctx, c, cat, members); err != nil || out {
		return err
	}
	replicas := cat.Members(c.Group)
	var leaving, demoted []txlog.Member
	joining, voters := false, 0
	for _, m := range members.Members {
		i := slices.IndexFunc(replicas, func(p catalog.Replica) bool { return p.ID == m.Replica })
		if m.Voting {
			voters++
		}
		switch {
		case i >= 0 && replicas[i].Kind == catalog.KindStandby:
			if m.Voting {
				demoted = append(demoted, m)
			}
		case i >= 0:
			joining = joining || !m.Voting
		case m.Voting:
			leaving = append(leaving, m)
		default:
			if err := mem.removeMember(ctx, c, m); err != nil {
				return err
			}
		}
	}
	if err := mem.recordProgress(ctx, c, cat, members); err != nil {
		return err
	}
	added, err := mem.addMissing(ctx, c, cat, members)
	if err != nil || added {
		return err
	}
	if joining {
		if err := mem.promote(ctx, c, g, cat, members); err != nil || voters <= 2 {
			return err
		}
	} else if len(leaving) == 0 {
		return mem.demote(ctx, c, g, members, demoted)
	}
	return mem.removeOneVoter(ctx, c, members, leaving)
}

// demote removes one voter that has become a standby. The Raft library can't take a vote away, so
// addMissing then lets its node join again under a new replica id, which continues from the same data.
// The primary, the tasks and the requests move first.
func (mem *Membership) demote(ctx context.Context, c *replica.Replica, g *ledGroup, members *txlog.Membership, demoted []txlog.Member) error {
	if len(demoted) == 0 {
		return nil
	}
	if slices.ContainsFunc(demoted, func(m txlog.Member) bool { return m.Node == mem.Self.ID }) {
		return mem.Leadership.HandOverGroup(ctx, c)
	}
	if g.demoting.IsZero() {
		g.demoting = time.Now()
	}
	if time.Since(g.demoting) < tasksMoveWait {
		tasks := c.State.Tasks().List
		demoted = slices.DeleteFunc(demoted, func(m txlog.Member) bool {
			r, answers := mem.Monitor.PeerReport(m.Node)
			return answers && !r.Groups[c.Group].Retired || slices.ContainsFunc(tasks, func(t engine.Task) bool { return t.Holder == uint64(m.Node) })
		})
	}
	return mem.removeOneVoter(ctx, c, members, demoted)
}

// demotion is what a local replica has done since it became a standby.
type demotion struct{ compacted sync.Once }

// Retire sends the requests for a local replica to other nodes once demote may remove it. Those in
// progress at the removal would end with an unknown outcome.
func (mem *Membership) Retire(c *replica.Replica) {
	cat := mem.Catalog.Current()
	p, _ := cat.Replica(c.Group, mem.Self.ID)
	if p.Kind != catalog.KindStandby || c.Log.IsLeader() || !c.HasPrimary() {
		c.SetRetiring(false)
		return
	}
	voters, _ := c.Log.KnownVoters()
	votes := slices.Contains(voters, c.Log.Replica())
	if votes { // its successor gets a copy of the log since the last snapshot
		replica.Local[demotion](c).compacted.Do(c.Log.CompactSoon)
	}
	joins := func(p catalog.Replica) bool { return !p.Leaving && !slices.Contains(voters, p.ID) }
	c.SetRetiring(votes && !slices.ContainsFunc(cat.VotingReplicas(c.Group), joins))
}

// removeOneVoter removes one leaving voter. Nodes may have failed since the removal was approved, so
// the voter stays until a majority of the rest runs.
func (mem *Membership) removeOneVoter(ctx context.Context, c *replica.Replica, members *txlog.Membership, leaving []txlog.Member) error {
	if len(leaving) == 0 || mem.Self.Halted("take out of "+c.Group) {
		return nil
	}
	m := mem.firstToLeave(c.Group, leaving)
	if !mem.majorityWithout(c.Group, members, m.Replica) {
		return nil
	}
	if m.Node == mem.Self.ID {
		return mem.Leadership.HandOverGroup(ctx, c) // the next primary removes this replica
	}
	return mem.removeMember(ctx, c, m)
}

// firstToLeave prefers a replica that doesn't run, so that the others can still vote on the change.
func (mem *Membership) firstToLeave(group string, leaving []txlog.Member) txlog.Member {
	stopped := slices.IndexFunc(leaving, func(m txlog.Member) bool { return !mem.runs(group, m) })
	return leaving[max(stopped, 0)]
}

// runs reports whether a member takes part in the log. A reachable node is not enough: it doesn't open
// a diverged replica after a restart.
func (mem *Membership) runs(group string, m txlog.Member) bool {
	r, answers := mem.Monitor.PeerReport(m.Node)
	return m.Node == mem.Self.ID || answers && r.Groups[group].Replica == m.Replica && !r.Groups[group].Stopped
}

// majorityWithout reports whether a majority of the other voters runs.
func (mem *Membership) majorityWithout(group string, members *txlog.Membership, replica uint64) bool {
	voters, live := 0, 0
	for _, m := range members.Members {
		if !m.Voting || m.Replica == replica {
			continue
		}
		voters++
		if mem.runs(group, m) {
			live++
		}
	}
	return 2*live > voters
}

// recordProgress writes finished steps to the catalog. If a leaving replica is no longer a member,
// its node may wipe it. If a replacement votes, or follows as a standby, the old replica may leave.
func (mem *Membership) recordProgress(ctx context.Context, c *replica.Replica, cat *catalog.Catalog, members *txlog.Membership) error {
	for _, p := range cat.Replicas(c.Group) {
		m, member := members.Find(p.ID)
		procedure := ""
		switch {
		case p.Leaving && !member:
			procedure = "end_partition"
		case !p.Leaving && p.Replaces != 0 && member && (m.Voting || p.Kind == catalog.KindStandby && mem.follows(p)):
			procedure = "end_move"
		}
		if procedure == "" || mem.Self.Halted(procedure+" "+c.Group) {
			continue
		}
		doc, err := json.Marshal(catalog.Call(procedure, map[string]any{"group": c.Group, "node": p.Node.String(), "replica": p.ID}))
		if err != nil {
			return err
		}
		if _, err := mem.Catalog.Execute(ctx, cat, doc); err != nil {
			return fmt.Errorf("record an added or removed copy in the catalog: %w", err)
		}
		mem.Catalog.Refresh()
	}
	return nil
}

func (mem *Membership) follows(p catalog.Replica) bool {
	r, ok := mem.Monitor.ReportOf(p.Node)
	report := r.Groups[p.Group]
	return ok && report.Follows(p)
}

func (mem *Membership) removeMember(ctx context.Context, c *replica.Replica, m txlog.Member) error {
	// A replica that has a successor on its node may have diverged without a verdict that names it.
	if p, ok := mem.Catalog.Current().Replica(c.Group, m.Node); ok && p.ID != m.Replica {
		if err := c.Log.DropStart(ctx); err != nil {
			return err
		}
	} else if p.Kind == catalog.KindStandby && !p.Leaving { // its successor continues where it ends
		c.Log.KeepLogFor(m.Replica)
	}
	if err := mem.alter(ctx, c, func() error { return c.Log.Remove(ctx, m.Replica) }); err != nil {
		return err
	}
	mem.Self.Log.Info("a copy was removed from its group", "group", c.Group, "replica", m.Replica, "at", mem.Catalog.Current().NodeName(m.Node))
	return nil
}

// addMissing adds the catalog's replicas whose nodes have no member in the group.
func (mem *Membership) addMissing(ctx context.Context, c *replica.Replica, cat *catalog.Catalog, members *txlog.Membership) (added bool, err error) {
	for _, p := range cat.Members(c.Group) {
		if slices.ContainsFunc(members.Members, func(m txlog.Member) bool { return m.Replica == p.ID || m.Node == p.Node }) {
			continue
		}
		if slices.Contains(members.Removed, p.ID) {
			// A removed replica id can't be reused.
			if _, err := mem.Catalog.ReplaceReplica(ctx, cat, c.Group, p.Node, p.ID); err != nil {
				return added, err
			}
			continue
		}
		if mem.Self.Halted("let in to " + c.Group) {
			continue
		}
		if err := mem.addMember(ctx, c, p); err != nil {
			return added, err
		}
		added = true
		mem.Self.Log.Info("a copy joins its group", "group", c.Group, "replica", p.ID, "at", mem.Catalog.Current().NodeName(p.Node))
	}
	return added, nil
}

// addMember adds a replica as a witness or a non-voting member.
func (mem *Membership) addMember(ctx context.Context, c *replica.Replica, p catalog.Replica) error {
	if c.State.Judged().Decided { // see Replica.PreventReplay
		if err := c.Log.DropStart(ctx); err != nil {
			return err
		}
	}
	return mem.alter(ctx, c, func() error {
		if p.Kind == catalog.KindWitness {
			return c.Log.AddWitness(ctx, p.ID, p.Node)
		}
		return c.Log.AddNonVoting(ctx, p.ID, p.Node)
	})
}

// promote gives a vote to members that have reached a recent revision of the primary, and serve. A
// replica needs a majority to begin serving, and as a voter it may be all that is left.
func (mem *Membership) promote(ctx context.Context, c *replica.Replica, g *ledGroup, cat *catalog.Catalog, members *txlog.Membership) error {
	mem.mu.Lock()
	mark, marked := g.mark, !g.marked.IsZero()
	if time.Since(g.marked) > markLife {
		g.mark, g.marked = c.State.Position().Revision, time.Now()
	}
	mem.mu.Unlock()
	for _, m := range members.Members {
		report, ok := mem.Monitor.ReportOf(m.Node)
		reported := report.Groups[c.Group]
		if p, _ := cat.Replica(c.Group, m.Node); p.Kind == catalog.KindStandby {
			continue
		}
		if m.Voting || !marked || !ok || reported.Replica != m.Replica || reported.Diverged != nil {
			continue
		}
		if reported.Revision < mark || reported.CatchingUp || mem.Self.Halted("promote in "+c.Group) {
			continue
		}
		if err := mem.alter(ctx, c, func() error { return c.Log.Promote(ctx, m.Replica, m.Node) }); err != nil {
			return fmt.Errorf("give the copy on node %s its vote: %w", cat.NodeName(m.Node), err)
		}
		mem.Self.Log.Info("a copy has its vote", "group", c.Group, "replica", m.Replica, "at", cat.NodeName(m.Node))
		mem.mu.Lock()
		g.marked = time.Time{} // the next member gets a new target
		mem.mu.Unlock()
	}
	return nil
}
