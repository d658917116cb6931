package placer

import (
	"slices"
	"time"

	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/timing"
	"lockstep/router/spread"
	"lockstep/txlog"
)

// Readers are not assigned through the log: each router works out for itself which
// copies the policy reader chooses (interface.md), from what its node has heard.

// chosen are the nodes that the policies chose as readers of a group, since when.
type chosen map[string]time.Time

// keepChosen leaves in a set whom the policies choose, and answers who that is. Where
// no policy is about readers, and where one leaves none, all stay: a read is better
// served by any copy than by none.
func (pl *Placer) keepChosen(set *spread.Set, in *policy.Input, before chosen) chosen {
	policies := pl.PolicySet()
	if policies.Deciding(in).Name == policy.DefaultPolicy {
		return nil
	}
	for name, since := range before {
		in.Holders = append(in.Holders, policy.Holder{Node: name, Held: in.Now.Sub(since)})
	}
	now := chosen{}
	d := policies.Decide(in)
	pl.CountFailures(d.Policy, in.Group.Name, in.Task.Name, d.Failures)
	for i := range d.Slots {
		if name := d.Slots[i].Node; name != "" {
			now[name] = in.Now
			if since, held := before[name]; held {
				now[name] = since
			}
		}
	}
	_, own := now[set.Own.Name]
	var others []spread.Copy
	for _, c := range set.Others {
		if _, is := now[c.Name]; is {
			others = append(others, c)
		}
	}
	if own = own && set.Own.Node != 0; !own && others == nil {
		return now
	}
	if set.Others = others; !own {
		set.Own = spread.Copy{}
	}
	return now
}

// readerInput is what policies are asked with about a group's readers.
func (pl *Placer) readerInput(now time.Time, cat *catalog.Catalog, g catalog.Group, reports map[txlog.NodeID]monitor.NodeReport, states map[string]supervision.Status) *policy.Input {
	in := &policy.Input{Now: now, Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: policy.TaskReader}}
	var ahead uint64
	var leader string
	var term uint64
	copies := cat.Replicas(g.Name)
	for _, p := range copies {
		r := reports[p.Node].Groups[g.Name]
		ahead = max(ahead, r.Revision)
		if r.Term >= term && r.Leader != "" {
			leader, term = r.Leader, r.Term
		}
	}
	voters := votersHeard(copies, reports)
	for _, p := range copies {
		row, ok := cat.Node(p.Node)
		if !ok {
			continue
		}
		r, heard := reports[p.Node]
		x := policy.Candidate{Node: policy.Node{
			Name: row.Name, Status: policy.Unavailable, Labels: row.Labels, Version: row.Version, OS: row.OS, Arch: row.Arch,
			Dedicated: row.Dedicated, CPU: r.CPU, MemoryFree: r.MemoryFree, DiskFree: r.DiskFree,
			Uptime: time.Duration(r.UptimeSeconds) * time.Second, Tasks: int64(len(r.Holds)), Partitions: int64(len(r.Groups)),
		}}
		if s, watched := states[row.Name]; watched {
			x.Node.Status, x.Node.HeartbeatAge = string(s.State), s.Age
		}
		if r.Status == "draining" && x.Node.Status == policy.Available {
			x.Node.Status = policy.Draining // its process is stopping
		}
		x.Node.Primaries = r.Primaries
		part := &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Unavailable}
		if copied, open := r.Groups[g.Name]; heard && open {
			part.Status, part.Diverged = policy.Available, copied.Diverged != nil
			part.Revision, part.Lag = int64(copied.Revision), int64(ahead-copied.Revision)
			part.ApplyRate, part.SizeBytes = copied.ApplyRate, copied.SizeBytes
			if part.Lag > 0 && part.ApplyRate > 0 {
				part.LagTime = time.Duration(float64(part.Lag) / part.ApplyRate * float64(time.Second))
			}
		}
		switch {
		case p.Kind == catalog.KindWitness:
			part.Role = policy.RoleWitness
		case row.ID.String() == leader:
			part.Role = policy.RolePrimary
		case p.Leaving || !votesAmong(voters, p):
			part.Role = policy.RoleJoining
		}
		x.Partition = part
		in.Candidates = append(in.Candidates, x)
	}
	in.Recount()
	return in
}

// Readers are the copies that may serve a group's reads, as of the last look.
func (pl *Placer) Readers(group string) *spread.Set {
	sets := pl.readers.Load()
	if sets == nil {
		return nil
	}
	return (*sets)[group]
}

// ReadersLoop looks which copies may serve reads, again and again.
func (pl *Placer) ReadersLoop() {
	tick := time.NewTicker(readersEvery)
	defer tick.Stop()
	choices := map[string]chosen{}
	for {
		cat := pl.Catalog.Current()
		reports := map[txlog.NodeID]monitor.NodeReport{pl.Self.ID: pl.Monitor.OwnReport()}
		for _, row := range cat.Nodes {
			if r, ok := pl.Monitor.PeerReport(row.ID); ok && row.ID != pl.Self.ID {
				reports[row.ID] = r
			}
		}
		sets, chose := map[string]*spread.Set{}, map[string]chosen{}
		for _, g := range cat.Groups {
			states := pl.Monitor.States(g.Name)
			set := pl.readersOf(cat, g.Name, reports, states)
			if now := pl.keepChosen(set, pl.readerInput(time.Now(), cat, g, reports, states), choices[g.Name]); now != nil {
				chose[g.Name] = now
			}
			sets[g.Name] = set
		}
		choices = chose
		pl.readers.Store(&sets)
		select {
		case <-tick.C:
		case <-pl.Self.Ctx.Done():
			return
		}
	}
}

// readersOf finds the data copies of a group that have a vote, are open, not draining,
// not different from the majority and not far behind, on nodes that are there; suspects
// are for where no other can be asked. A copy without a vote is still being fed, or was
// replaced, and may be any distance behind whatever it says (interface.md: "never a
// non-voting copy").
func (pl *Placer) readersOf(cat *catalog.Catalog, group string, reports map[txlog.NodeID]monitor.NodeReport, states map[string]supervision.Status) *spread.Set {
	set := &spread.Set{}
	var ahead uint64
	for _, p := range cat.Replicas(group) {
		ahead = max(ahead, reports[p.Node].Groups[group].Revision)
	}
	voters := votersHeard(cat.Replicas(group), reports)
	for _, p := range cat.Replicas(group) {
		row, _ := cat.Node(p.Node)
		r, state := reports[p.Node], states[row.Name].State
		report, open := r.Groups[group]
		if p.Kind == catalog.KindWitness || p.Leaving || !votesAmong(voters, p) || !open || state == supervision.Unavailable || report.Diverged != nil || report.Fault != nil && report.Revision < ahead || ahead-min(ahead, report.Revision) > timing.ReadyLag {
			continue
		}
		c := spread.Copy{Node: uint64(p.Node), Name: row.Name, Revision: report.Revision, Load: r.CPU, Suspect: state == supervision.Suspect}
		if p.Node == pl.Self.ID {
			set.Own = c // while it stops, too: others may not be there yet
			continue
		}
		if r.Status == "draining" || row.State != "" {
			continue
		}
		set.Others = append(set.Others, c)
	}
	return set
}

// votersHeard are the replicas that vote in the group of some copies, as its primary has
// said; nil where none has.
func votersHeard(copies []catalog.Replica, reports map[txlog.NodeID]monitor.NodeReport) (voters []uint64) {
	var term uint64
	for _, p := range copies {
		if r := reports[p.Node].Groups[p.Group]; r.Voters != nil && r.Term >= term {
			voters, term = r.Voters, r.Term
		}
	}
	return voters
}

// votesAmong tells whether a copy has a vote, as far as is known.
func votesAmong(voters []uint64, p catalog.Replica) bool {
	return !p.Away && (voters == nil || slices.Contains(voters, p.ID))
}
