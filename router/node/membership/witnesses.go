package membership

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/lastcopy"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// watchAway has the step taken that is due for a group whose copies, or witnesses, are
// away (package lastcopy). n.mu is held.
func (mem *Membership) watchAway(c *replica.Replica, g *ledGroup) {
	cat := mem.Catalog.Current()
	row, ok := cat.Group(c.Group)
	if !ok || row.Shard != c.Shard || g.stepping || len(g.members.Members) == 0 || cat.Version < 2 {
		return
	}
	s := lastcopy.Next(mem.groupAway(cat, row, g))
	if s.Do == lastcopy.Nothing || mem.Self.Halted(string(s.Do)+" in "+c.Group) {
		return
	}
	g.stepping = true
	mem.Self.Go(func() {
		err := mem.stepAway(c, cat, s)
		mem.mu.Lock()
		g.stepping = false
		mem.mu.Unlock()
		if err != nil && mem.Self.Ctx.Err() == nil {
			mem.Self.Log.Info("a copy that is away, or back, has not changed its place yet; trying again", "group", c.Group, "reason", err)
		}
	})
}

// groupAway is a group as package lastcopy sees it. A node's silence begins when this
// primary first notes it: one that has just been elected knows of none.
func (mem *Membership) groupAway(cat *catalog.Catalog, row catalog.Group, g *ledGroup) *lastcopy.Group {
	now := time.Now()
	out := &lastcopy.Group{Serve: row.LastCopy.Serve, ReplaceAfter: row.LastCopy.ReplaceAfter, Zones: map[uint64]string{}}
	away := map[txlog.NodeID]time.Time{}
	copies := cat.Replicas(row.Name)
	for _, p := range copies {
		m, member := g.members.Find(p.ID)
		held := lastcopy.Copy{
			Node: uint64(p.Node), Name: cat.NodeName(p.Node), Witness: p.Kind == catalog.KindWitness, Away: p.Away, Leaving: p.Leaving,
			Member: member, Votes: member && m.Voting,
		}
		if p.Node != mem.Self.ID && !mem.Monitor.Reachable(p.Node) {
			since, noted := g.away[p.Node]
			if !noted {
				since = now
			}
			away[p.Node] = since
			held.Silent = max(now.Sub(since), 1)
		}
		out.Copies = append(out.Copies, held)
		at, _ := cat.Node(p.Node)
		out.Zones[uint64(p.Node)] = at.Labels["zone"]
	}
	g.away = away
	for _, node := range cat.Nodes {
		fits := node.State == "" && !node.Leaving && (node.Dedicated == "" || node.Dedicated == row.Name)
		if !fits || node.ID != mem.Self.ID && !mem.Monitor.Reachable(node.ID) || slices.ContainsFunc(copies, func(p catalog.Replica) bool { return p.Node == node.ID }) {
			continue
		}
		held := 0
		for _, p := range cat.AllReplicas {
			if p.Node == node.ID {
				held++
			}
		}
		out.Free = append(out.Free, lastcopy.Candidate{Node: uint64(node.ID), Name: node.Name, Zone: node.Labels["zone"], Held: held})
	}
	return out
}

// stepAway takes a step in the catalog. Its members are changed as ever (tend.go).
func (mem *Membership) stepAway(c *replica.Replica, cat *catalog.Catalog, s lastcopy.Step) error {
	ctx, cancel := context.WithTimeout(mem.Self.Ctx, timing.MembersWait)
	defer cancel()
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return err // without a majority nothing would come of it
	}
	at, node := txlog.NodeID(s.On).String(), txlog.NodeID(s.Node)
	p, _ := cat.Replica(c.Group, node)
	var doc map[string]any
	switch s.Do {
	case lastcopy.Replace, lastcopy.Exchange:
		doc = catalog.Call("add_witness", map[string]any{"group": c.Group, "node": node.String(), "replica": p.ID, "at": at})
	case lastcopy.Add:
		doc = catalog.Call("add_witness", map[string]any{"group": c.Group, "node": "", "replica": 0, "at": at})
	case lastcopy.Return:
		doc = catalog.Call("return_partition", map[string]any{"group": c.Group, "node": node.String(), "replica": p.ID})
	case lastcopy.Drop:
		doc = catalog.Call("leave_partition", map[string]any{"group": c.Group, "node": node.String()})
	}
	raw, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	if _, err := mem.Catalog.Execute(ctx, raw); err != nil {
		return fmt.Errorf("%s: %w", s.Why, err)
	}
	mem.Catalog.Refresh()
	mem.Self.Log.Info("the copies of a group change places", "group", c.Group, "step", string(s.Do), "reason", s.Why)
	return nil
}

// makeRoom takes a member out whose place a witness gets, before that one is let in:
// to remove who is away never costs a vote, while a newcomer that has not started is
// one more that a majority needs.
func (mem *Membership) makeRoom(ctx context.Context, c *replica.Replica, cat *catalog.Catalog, members *txlog.Membership) (out bool, err error) {
	for _, p := range cat.Replicas(c.Group) {
		m, member := members.Find(p.ID)
		if !member || !p.Away && !(p.Leaving && p.Kind == catalog.KindWitness && !mem.Monitor.Reachable(p.Node) && p.Node != mem.Self.ID) {
			continue
		}
		if mem.Self.Halted("make room in " + c.Group) {
			return true, nil
		}
		return true, mem.takeOut(ctx, c, m)
	}
	return false, nil
}
