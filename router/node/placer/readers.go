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

// readersOf returns the voting replicas and standbys that are open and reachable, and are not draining,
// diverged or far behind. Suspect ones are marked as a last resort. Any other replica is joining
// or was replaced, so it can be arbitrarily stale whatever it reports. Reads go to a standby in
// another site, or between the active site and its standby, only if no other replica can answer.
func (pl *Placer) readersOf(cat *catalog.Catalog, group string, reports map[txlog.NodeID]monitor.NodeReport, states map[string]supervision.Status) *spread.Set {
	set := &spread.Set{}
	var ahead uint64
	for _, p := range cat.Replicas(group) {
		ahead = max(ahead, reports[p.Node].Groups[group].Revision)
	}
	voters := reportedVoters(cat.Replicas(group), reports)
	self, _ := cat.Node(pl.Self.ID)
	var far []spread.Copy
	for _, p := range cat.Replicas(group) {
		row, _ := cat.Node(p.Node)
		r, state := reports[p.Node], states[row.Name].State
		report, open := r.Groups[group]
		joined := votesAmong(voters, p)
		if p.Kind == catalog.KindStandby {
			joined = report.Follows(p)
		}
		if p.Kind == catalog.KindWitness || p.Leaving || !joined || !open || state == supervision.Unavailable || report.Diverged != nil || report.Fault != nil && report.Revision < ahead || ahead-min(ahead, report.Revision) > timing.ReadyLag {
			continue
		}
		c := spread.Copy{Node: uint64(p.Node), Name: row.Name, Revision: report.Revision, Load: r.CPU, Suspect: state == supervision.Suspect}
		if p.Node == pl.Self.ID {
			set.Own = c // even while stopping: no other may be ready yet
			continue
		}
		if r.Status == "draining" || row.State != "" {
			continue
		}
		if row.Site() != self.Site() && (cat.Sites.On() || p.Kind == catalog.KindStandby) {
			far = append(far, c)
			continue
		}
		set.Others = append(set.Others, c)
	}
	if set.Own.Node == 0 && set.Others == nil {
		set.Others = far
	}
	return set
}

// chosen maps the readers that the policies chose to the time when they were first chosen.
type chosen map[string]time.Time

// keepChosen reduces a set to the readers that the policies choose, and returns them. The set stays
// whole if no policy applies or if none would remain: any replica is better than none.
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

// readerInput returns the policy input for a group's readers.
func (pl *Placer) readerInput(now time.Time, cat *catalog.Catalog, g catalog.Group, reports map[txlog.NodeID]monitor.NodeReport, states map[string]supervision.Status) *policy.Input {
	in := &policy.Input{Now: now, Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: policy.TaskReader}}
	var ahead uint64
	var leader string
	var term uint64
	replicas := cat.Replicas(g.Name)
	for _, p := range replicas {
		r := reports[p.Node].Groups[g.Name]
		ahead = max(ahead, r.Revision)
		if r.Term >= term && r.Leader != "" {
			leader, term = r.Leader, r.Term
		}
	}
	voters := reportedVoters(replicas, reports)
	for _, p := range replicas {
		row, ok := cat.Node(p.Node)
		if !ok {
			continue
		}
		r, heard := reports[p.Node]
		x := unmeasured(row, policy.Unavailable)
		if s, watched := states[row.Name]; watched {
			x.Node.Status, x.Node.HeartbeatAge = string(s.State), s.Age
		}
		addReport(&x.Node, &r)
		reported, open := r.Groups[g.Name]
		role := roleOf(cat, p, row.ID.String() == leader, &reported, func(p catalog.Replica) bool { return votesAmong(voters, p) })
		part := &policy.Partition{Role: role, Status: policy.Unavailable}
		if heard && open {
			part.Status, part.Diverged = policy.Available, reported.Diverged != nil
			part.Revision, part.Lag = int64(reported.Revision), int64(ahead-reported.Revision)
			part.ApplyRate, part.SizeBytes = reported.ApplyRate, reported.SizeBytes
			if part.Lag > 0 && part.ApplyRate > 0 {
				part.LagTime = time.Duration(float64(part.Lag) / part.ApplyRate * float64(time.Second))
			}
		}
		x.Partition = part
		in.Candidates = append(in.Candidates, x)
	}
	in.Recount()
	return in
}

// reportedVoters returns the voters that the latest primary reported, or nil.
func reportedVoters(replicas []catalog.Replica, reports map[txlog.NodeID]monitor.NodeReport) (voters []uint64) {
	var term uint64
	for _, p := range replicas {
		if r := reports[p.Node].Groups[p.Group]; r.Voters != nil && r.Term >= term {
			voters, term = r.Voters, r.Term
		}
	}
	return voters
}

// votesAmong reports whether a replica votes. If the voters are unknown, it assumes so.
func votesAmong(voters []uint64, p catalog.Replica) bool {
	return !p.Away && (voters == nil || slices.Contains(voters, p.ID))
}
