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

// reconcileWitnesses starts the step that package lastcopy asks for. The caller holds mem.mu.
func (mem *Membership) reconcileWitnesses(c *replica.Replica, g *ledGroup) {
	cat := mem.Catalog.Current()
	row, ok := cat.Group(c.Group)
	if !ok || row.Shard != c.Shard || g.stepping || len(g.members.Members) == 0 || cat.Version < 2 {
		return
	}
	s := lastcopy.Next(mem.lastCopyInput(cat, row, g))
	if s.Do == lastcopy.Nothing || mem.Self.Halted(string(s.Do)+" in "+c.Group) {
		return
	}
	g.stepping = true
	mem.Self.Go(func() {
		err := mem.applyStep(c, cat, s)
		mem.mu.Lock()
		g.stepping = false
		mem.mu.Unlock()
		if err != nil && mem.Self.Ctx.Err() == nil {
			mem.Self.Log.Info("could not exchange a copy or witness yet; retrying", "group", c.Group, "reason", err)
		}
	})
}

// lastCopyInput describes a group for package lastcopy. Silence counts from when this primary first
// notices it, so it restarts after an election.
func (mem *Membership) lastCopyInput(cat *catalog.Catalog, row catalog.Group, g *ledGroup) *lastcopy.Group {
	now, label := time.Now(), mem.SpreadLabel(row)
	out := &lastcopy.Group{Serve: row.LastCopy.Serve, ReplaceAfter: row.LastCopy.ReplaceAfter, Zones: map[uint64]string{}}
	away := map[txlog.NodeID]time.Time{}
	replicas := cat.Replicas(row.Name)
	// A demoted replica is an ordinary voter until it may leave, which can take hours.
	joining := slices.ContainsFunc(cat.VotingReplicas(row.Name), func(p catalog.Replica) bool { return !p.Leaving && !slices.Contains(g.voters, p.ID) })
	for _, p := range replicas {
		m, member := g.members.Find(p.ID)
		if p.Kind == catalog.KindStandby && !m.Voting && !p.Away {
			continue
		}
		held := lastcopy.Replica{
			Node: uint64(p.Node), Name: cat.NodeName(p.Node), Witness: p.Kind == catalog.KindWitness, Away: p.Away, Leaving: p.Leaving || p.Kind == catalog.KindStandby && m.Voting && !p.Away && !joining,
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
		out.Replicas = append(out.Replicas, held)
		at, _ := cat.Node(p.Node)
		out.Zones[uint64(p.Node)] = cat.ZoneOf(at, label)
	}
	g.away = away
	for _, node := range cat.Nodes {
		fits := node.State == "" && !node.Leaving && !cat.Passive(node) && (node.Dedicated == "" || node.Dedicated == row.Name)
		if !fits || node.ID != mem.Self.ID && !mem.Monitor.Reachable(node.ID) || slices.ContainsFunc(replicas, func(p catalog.Replica) bool { return p.Node == node.ID }) {
			continue
		}
		out.Free = append(out.Free, lastcopy.Candidate{Node: uint64(node.ID), Name: node.Name, Zone: cat.ZoneOf(node, label), Held: cat.CountOn(node.ID)})
	}
	return out
}

// applyStep writes a step to the catalog. reconcileMembers then changes the members.
func (mem *Membership) applyStep(c *replica.Replica, cat *catalog.Catalog, s lastcopy.Step) error {
	ctx, cancel := context.WithTimeout(mem.Self.Ctx, timing.MembersWait)
	defer cancel()
	if _, err := c.Log.ReadIndex(ctx); err != nil {
		return err // the step needs a majority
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
	if _, err := mem.Catalog.Execute(ctx, cat, raw); err != nil {
		return fmt.Errorf("%s: %w", s.Why, err)
	}
	mem.Catalog.Refresh()
	mem.Self.Log.Info("the copies of a group change places", "group", c.Group, "step", string(s.Do), "reason", s.Why)
	return nil
}

// makeRoom removes a member before a witness takes its place. Removing an unreachable member never
// costs a vote, but adding one that hasn't started can raise the majority.
func (mem *Membership) makeRoom(ctx context.Context, c *replica.Replica, cat *catalog.Catalog, members *txlog.Membership) (out bool, err error) {
	for _, p := range cat.Replicas(c.Group) {
		m, member := members.Find(p.ID)
		if !member || !p.Away && !(p.Leaving && p.Kind == catalog.KindWitness && !mem.Monitor.Reachable(p.Node) && p.Node != mem.Self.ID) {
			continue
		}
		if mem.Self.Halted("make room in " + c.Group) {
			return true, nil
		}
		return true, mem.removeMember(ctx, c, m)
	}
	return false, nil
}
