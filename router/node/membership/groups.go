package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// reconcileMembers brings a group's members closer to what the catalog says: who is not in
// it any more is taken out, who is new follows without a vote, and gets one when it
// has caught up. It returns the catalog's revision if all is as it says, else 0.
//
// The members are read before the catalog: a member that is missing there was
// replaced, for nobody becomes one who is not in the catalog first.
func (mem *Membership) reconcileMembers(c *replica.Replica, g *ledGroup) (settled uint64, err error) {
	ctx, cancel := context.WithTimeout(mem.Self.Ctx, timing.MembersWait)
	defer cancel()
	members, err := mem.settleMembers(ctx, c)
	if err != nil {
		return 0, err
	}
	cat := mem.Catalog.Current()
	if c.IsIn(cat) && mem.asWished(cat, c.Group, &members) {
		return cat.Revision, nil
	}
	if err := mem.Catalog.CatchUp(ctx); err != nil {
		return 0, err
	}
	if cat = mem.Catalog.Current(); !c.IsIn(cat) {
		return 0, nil // the group is going
	}
	if mem.asWished(cat, c.Group, &members) {
		return cat.Revision, nil
	}
	return 0, mem.changeMembers(ctx, c, g, cat, &members)
}

// asWished tells whether exactly the catalog's copies are members, and vote, and none
// is to make room.
func (mem *Membership) asWished(cat *catalog.Catalog, group string, members *txlog.Membership) bool {
	copies := slices.DeleteFunc(cat.Replicas(group), func(p catalog.Replica) bool { return p.Away })
	return len(copies) == len(members.Members) && !slices.ContainsFunc(copies, func(p catalog.Replica) bool {
		m, ok := members.Find(p.ID)
		return !ok || !m.Voting || m.Node != p.Node || p.Leaving || p.Replaces != 0
	})
}

// changeMembers takes the steps that are possible now. Voters are taken out one at
// a time. Where that would leave one alone, newcomers are waited for: a group that
// was left to one voter would be lost with it.
func (mem *Membership) changeMembers(ctx context.Context, c *replica.Replica, g *ledGroup, cat *catalog.Catalog, members *txlog.Membership) error {
	if out, err := mem.makeRoom(ctx, c, cat, members); err != nil || out {
		return err
	}
	copies := cat.Members(c.Group)
	var leaving []txlog.Member
	joining, voters := false, 0
	for _, m := range members.Members {
		wished := slices.ContainsFunc(copies, func(p catalog.Replica) bool { return p.ID == m.Replica })
		if m.Voting {
			voters++
		}
		switch {
		case wished:
			joining = joining || !m.Voting
		case m.Voting:
			leaving = append(leaving, m)
		default:
			if err := mem.takeOut(ctx, c, m); err != nil {
				return err
			}
		}
	}
	if err := mem.settleRows(ctx, c, cat, members); err != nil {
		return err
	}
	added, err := mem.addMissing(ctx, c, copies, members)
	if err != nil || added {
		return err
	}
	if joining {
		if err := mem.promote(ctx, c, g, cat, members); err != nil || voters <= 2 {
			return err
		}
	}
	return mem.takeOutOne(ctx, c, members, leaving)
}

// takeOutOne takes one voter out of the group, those that are away first: those that
// are there can still vote on it. It was judged when it was asked for, and others may
// have failed since: where too few of the rest answer, this one stays until they do.
func (mem *Membership) takeOutOne(ctx context.Context, c *replica.Replica, members *txlog.Membership, leaving []txlog.Member) error {
	if len(leaving) == 0 || mem.Self.Halted("take out of "+c.Group) {
		return nil
	}
	slices.SortStableFunc(leaving, func(a, b txlog.Member) int {
		return place(mem.Monitor.Reachable(a.Node) || a.Node == mem.Self.ID) - place(mem.Monitor.Reachable(b.Node) || b.Node == mem.Self.ID)
	})
	if !mem.majorityWithout(members, leaving[0].Replica) {
		return nil
	}
	if leaving[0].Node == mem.Self.ID {
		return mem.Leadership.HandOverGroup(ctx, c) // another primary takes this one out
	}
	return mem.takeOut(ctx, c, leaving[0])
}

// majorityWithout tells whether most of a group's voters answer when one is left out.
func (mem *Membership) majorityWithout(members *txlog.Membership, replica uint64) bool {
	voters, live := 0, 0
	for _, m := range members.Members {
		if !m.Voting || m.Replica == replica {
			continue
		}
		voters++
		if m.Node == mem.Self.ID || mem.Monitor.Reachable(m.Node) {
			live++
		}
	}
	return 2*live > voters
}

// settleRows notes in the catalog what has come true of it: a copy that was to leave
// is no member, so that its node wipes it, and one in another's place votes, so that
// the other leaves.
func (mem *Membership) settleRows(ctx context.Context, c *replica.Replica, cat *catalog.Catalog, members *txlog.Membership) error {
	for _, p := range cat.Replicas(c.Group) {
		m, member := members.Find(p.ID)
		procedure := ""
		switch {
		case p.Leaving && !member:
			procedure = "end_partition"
		case !p.Leaving && p.Replaces != 0 && member && m.Voting:
			procedure = "end_move"
		}
		if procedure == "" || mem.Self.Halted(procedure+" "+c.Group) {
			continue
		}
		doc, err := json.Marshal(catalog.Call(procedure, map[string]any{"group": c.Group, "node": p.Node.String(), "replica": p.ID}))
		if err != nil {
			return err
		}
		if _, err := mem.Catalog.Execute(ctx, doc); err != nil {
			return fmt.Errorf("note in the catalog that a copy has come or gone: %w", err)
		}
		mem.Catalog.Refresh()
	}
	return nil
}

func place(later bool) int {
	if later {
		return 1
	}
	return 0
}

func (mem *Membership) takeOut(ctx context.Context, c *replica.Replica, m txlog.Member) error {
	if err := mem.alter(ctx, c, func() error { return c.Log.Remove(ctx, m.Replica) }); err != nil {
		return err
	}
	mem.Self.Log.Info("a copy was taken out of its group", "group", c.Group, "replica", m.Replica, "at", mem.Catalog.Current().NodeName(m.Node))
	return nil
}

// addMissing lets in those whose node has no other replica in the group any more.
func (mem *Membership) addMissing(ctx context.Context, c *replica.Replica, copies []catalog.Replica, members *txlog.Membership) (added bool, err error) {
	for _, p := range copies {
		if slices.ContainsFunc(members.Members, func(m txlog.Member) bool { return m.Replica == p.ID || m.Node == p.Node }) {
			continue
		}
		if slices.Contains(members.Removed, p.ID) {
			// It can't come back under that id.
			if _, err := mem.Catalog.ReplaceReplica(ctx, mem.Replicas.System(), c.Group, p.Node, p.ID); err != nil {
				return added, err
			}
			continue
		}
		if mem.Self.Halted("let in to " + c.Group) {
			continue
		}
		if err := mem.letIn(ctx, c, p); err != nil {
			return added, err
		}
		added = true
		mem.Self.Log.Info("a copy joins its group", "group", c.Group, "replica", p.ID, "at", mem.Catalog.Current().NodeName(p.Node))
	}
	return added, nil
}

// letIn makes a copy a member.
func (mem *Membership) letIn(ctx context.Context, c *replica.Replica, p catalog.Replica) error {
	return mem.alter(ctx, c, func() error {
		if p.Kind == catalog.KindWitness {
			return c.Log.AddWitness(ctx, p.ID, p.Node)
		}
		return c.Log.AddNonVoting(ctx, p.ID, p.Node)
	})
}

// promote gives their vote to those who have reached what this copy had a while
// ago.
func (mem *Membership) promote(ctx context.Context, c *replica.Replica, g *ledGroup, cat *catalog.Catalog, members *txlog.Membership) error {
	sent := mem.isSent(c, members)
	mem.mu.Lock()
	mark, marked := g.mark, g.marked
	g.mark, g.marked = c.State.Position().Revision, true
	if !marked || sent {
		g.waiting = time.Now()
	}
	alone := len(g.voters) == 1 && time.Since(g.waiting) > mem.Self.Config.Overrides.AloneWait
	mem.mu.Unlock()
	for _, m := range members.Members {
		report, ok := mem.Monitor.ReportOf(m.Node)
		copied := report.Groups[c.Group]
		if m.Voting || !marked || !ok || copied.Replica != m.Replica || copied.Diverged != nil {
			continue
		}
		if copied.Revision < mark {
			if alone && copied.Revision == 0 {
				return mem.reopen(ctx, c)
			}
			continue
		}
		if mem.Self.Halted("promote in " + c.Group) {
			continue
		}
		if err := mem.alter(ctx, c, func() error { return c.Log.Promote(ctx, m.Replica, m.Node) }); err != nil {
			return fmt.Errorf("give the copy on node %s its vote: %w", cat.NodeName(m.Node), err)
		}
		mem.Self.Log.Info("a copy has its vote", "group", c.Group, "replica", m.Replica, "at", cat.NodeName(m.Node))
		mem.mu.Lock()
		g.marked = false // the next one begins anew
		mem.mu.Unlock()
	}
	return nil
}

// reopen stops this node's copy of a group, which is opened again like any that is
// missing. It is for a primary that has become the only voter: reads that were being
// confirmed by the others then never are, and while the library remembers them it
// sends nobody without a vote a heartbeat, so that a newcomer may wait for ever.
func (mem *Membership) reopen(ctx context.Context, c *replica.Replica) error {
	mem.Replicas.Remove(c)
	if err := c.Orderer().Close(ctx); err != nil {
		mem.Self.Log.Info("some requests were not answered before the copy was reopened", "group", c.Group, "reason", err)
	}
	if err := mem.Replicas.Logs().StopGroup(ctx, c.Shard); err != nil {
		return fmt.Errorf("reopen the copy: %w", err)
	}
	mem.Self.Log.Info("the only copy left that votes is opened anew", "group", c.Group)
	return nil
}

// isSent tells whether a snapshot is on its way from this copy to a member without a
// vote, or is being taken in there. It may take hours, and until it is in, the member
// says that it has nothing.
func (mem *Membership) isSent(c *replica.Replica, members *txlog.Membership) bool {
	if c.SendingSnapshot() {
		return true
	}
	for _, m := range members.Members {
		if report, ok := mem.Monitor.ReportOf(m.Node); ok && !m.Voting && report.Groups[c.Group].Receiving {
			return true
		}
	}
	return false
}
