package placer

import (
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placement"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// TaskInput returns the policy input for a task: its group, holders and candidates. The candidates
// for the task "copy" are the nodes without a replica.
func (pl *Placer) TaskInput(group, task string) (policy.Input, error) {
	cat := pl.Catalog.Current()
	if _, ok := cat.Group(group); !ok {
		return policy.Input{}, api.UnknownGroup(group)
	}
	var in *policy.Input
	var held []placement.Held
	if c := pl.Replicas.Get(group); c != nil && c.Log != nil {
		in, held = pl.GroupInput(cat, c), pl.HeldSlots(cat, c.State.Tasks().List)
	} else {
		in, held = pl.remoteInput(cat, group)
	}
	in.Task, in.Holders = policy.Task{Name: task}, placement.Holders(in.Now, task, held)
	switch policy.KindOf(task) {
	case policy.KindPush:
		pl.pushToPlace(cat, group, task).Into(in)
	case policy.TaskCopy:
		in.Candidates, in.Holders = pl.copyCandidates(cat, group), nil
	case policy.TaskBackup:
		pl.BackupToPlace(cat, group).Into(in)
	case policy.TaskPrimary:
		in.Holders = PresentPrimary(in)
	}
	if row, ok := cat.Task(task); ok && row.Group == group {
		pl.TaskToPlace(cat, row, *in, held).Into(in)
	}
	return *in, nil
}

// failuresOf returns the failures of some versions of a task by node.
func (pl *Placer) failuresOf(cat *catalog.Catalog, group, task string, versions ...uint64) map[string]policy.Failures {
	out := map[string]policy.Failures{}
	for _, p := range cat.Replicas(group) {
		r, _ := pl.Monitor.CachedReport(p.Node)
		for _, f := range r.Failures {
			if f.Group == group && f.Task == task && slices.Contains(versions, f.Version) {
				out[cat.NodeName(p.Node)] = policy.Failures{Count: int64(f.Count), Unable: f.Unable}
			}
		}
	}
	return out
}

// BackupToPlace returns a group's backup task. If any of its nodes has a place for backups, those
// without one are marked as unable to run it.
func (pl *Placer) BackupToPlace(cat *catalog.Catalog, group string) placement.Task {
	unable, possible := map[string]policy.Failures{}, false
	for _, p := range cat.DataReplicas(group) {
		if r, ok := pl.Monitor.CachedReport(p.Node); r.NoBackups {
			unable[cat.NodeName(p.Node)] = policy.Failures{Unable: true}
		} else if ok {
			possible = true
		}
	}
	if !possible {
		unable = nil
	}
	return placement.Task{Name: policy.TaskBackup, Failures: unable}
}

// PresentPrimary returns the leader as the holder of the primary task, with its recorded tenure.
func PresentPrimary(in *policy.Input) []policy.Holder {
	for _, x := range in.Candidates {
		if x.Partition == nil || x.Partition.Role != policy.RolePrimary {
			continue
		}
		h := policy.Holder{Node: x.Node.Name}
		for _, recorded := range in.Holders {
			if recorded.Node == h.Node {
				h.Held = recorded.Held
			}
		}
		return []policy.Holder{h}
	}
	return nil
}

// remoteInput builds the input for a group without a local replica from other nodes' reports.
func (pl *Placer) remoteInput(cat *catalog.Catalog, group string) (*policy.Input, []placement.Held) {
	g, _ := cat.Group(group)
	in := &policy.Input{Now: pl.Self.Clock.Now().UTC(), Group: policy.Group{Name: group, Labels: g.Labels}}
	status := pl.Monitor.GroupStatus(cat, g)
	leader, _ := cat.NodeNamed(status.Primary)
	states := pl.Monitor.States(catalog.SystemGroup)
	for _, p := range cat.Replicas(group) {
		if row, ok := cat.Node(p.Node); ok {
			x := pl.candidate(row, states)
			x.Partition = pl.candidatePart(cat, p, leader.ID, status.Revision)
			in.Candidates = append(in.Candidates, x)
		}
	}
	in.Recount()
	var held []placement.Held
	for _, t := range status.Tasks {
		held = append(held, placement.Held{Slot: t.Task, Holder: t.Holder, Since: t.Since})
	}
	return in, held
}

// copyCandidates returns all nodes, so that a question can also override those that have a replica of the group.
func (pl *Placer) copyCandidates(cat *catalog.Catalog, group string) (out []policy.Candidate) {
	states := pl.Monitor.States(catalog.SystemGroup)
	for _, row := range cat.Nodes {
		c := pl.candidate(row, states)
		if _, has := cat.Replica(group, row.ID); has {
			c.Partition = &policy.Partition{Role: policy.RoleSubscriber, Status: policy.Available}
		}
		out = append(out, c)
	}
	return out
}

// HeldSlots converts the assignments in a group's log to slots with node names.
func (pl *Placer) HeldSlots(cat *catalog.Catalog, list []engine.Task) []placement.Held {
	out := make([]placement.Held, 0, len(list))
	for i := range list {
		t := &list[i]
		out = append(out, placement.Held{Slot: t.Name, Holder: cat.HolderName(txlog.NodeID(t.Holder)), Since: time.UnixMilli(t.Tenure().SinceMillis)})
	}
	return out
}

// GroupInput returns the policy input for a group with a local replica.
func (pl *Placer) GroupInput(cat *catalog.Catalog, c *replica.Replica) *policy.Input {
	g, _ := cat.Group(c.Group)
	in := &policy.Input{Now: pl.Self.Clock.Now().UTC(), Group: policy.Group{Name: c.Group, Labels: g.Labels}}
	states := pl.Monitor.States(c.Group)
	leader, _, _ := c.Log.Leader()
	own := c.State.Position().Revision
	for _, p := range cat.Replicas(c.Group) {
		row, ok := cat.Node(p.Node)
		if !ok {
			continue
		}
		x := pl.candidate(row, states)
		x.Partition = pl.candidatePart(cat, p, leader, own)
		if p.Node == pl.Self.ID { // the report may be older
			x.Partition.Revision, x.Partition.Lag = int64(own), 0
		}
		if p.Node != leader && x.Partition.Lag > 0 {
			x.Partition.LagTime = pl.lagTime(c, p.Node)
		}
		in.Candidates = append(in.Candidates, x)
	}
	in.Recount()
	return in
}

// unmeasured describes a node with only what the catalog knows.
func unmeasured(row catalog.Node, status string) policy.Candidate {
	return policy.Candidate{Node: policy.Node{
		Name: row.Name, Status: status, Labels: row.Labels, Version: row.Version, OS: row.OS, Arch: row.Arch,
		MemoryFree: 1, DiskFree: 1, Dedicated: row.Dedicated,
	}}
}

// candidate describes a node for the policies.
func (pl *Placer) candidate(row catalog.Node, states map[string]supervision.Status) policy.Candidate {
	x := unmeasured(row, policy.Unavailable)
	if s, ok := states[row.Name]; ok {
		x.Node.Status, x.Node.HeartbeatAge = string(s.State), s.Age
	}
	r, ok := pl.Monitor.CachedReport(row.ID)
	if !ok {
		if x.Node.Status == policy.Available {
			x.Node.Status = policy.Suspect // a peer reported that nothing listens at its address
		}
		return x
	}
	addReport(&x.Node, &r)
	return x
}

// addReport adds what a node has reported about itself.
func addReport(n *policy.Node, r *monitor.NodeReport) {
	n.CPU, n.MemoryFree, n.DiskFree = r.CPU, r.MemoryFree, r.DiskFree
	n.Uptime = time.Duration(r.UptimeSeconds) * time.Second
	n.Tasks, n.Partitions = int64(len(r.Holds)), int64(len(r.Groups))
	n.Primaries = r.Primaries
	if r.Status == "draining" && n.Status == policy.Available {
		n.Status = policy.Draining // its process is stopping
	}
}

// candidatePart describes a replica for the policies. Its lag is relative to the revision own.
func (pl *Placer) candidatePart(cat *catalog.Catalog, p catalog.Replica, leader txlog.NodeID, own uint64) *policy.Partition {
	r, ok := pl.Monitor.CachedReport(p.Node)
	report, open := r.Groups[p.Group]
	part := &policy.Partition{Role: roleOf(cat, p, p.Node == leader, &report, pl.Membership.Votes), Status: policy.Unavailable}
	if p.Kind == catalog.KindWitness {
		part.Status = policy.Available
		return part
	}
	revision := pl.Monitor.ReportedRevision(p.Node, p.Group)
	if ok && open {
		revision = report.Revision
		part.Status, part.Diverged = policy.Available, report.Diverged != nil
		part.ApplyRate, part.SizeBytes = report.ApplyRate, report.SizeBytes
	}
	part.Revision = int64(revision)
	if own > revision {
		part.Lag = int64(own - revision)
	}
	return part
}

// roleOf returns a replica's role for the policies. A demoted replica keeps its tasks until the
// replicas that could take them have their votes.
func roleOf(cat *catalog.Catalog, p catalog.Replica, leads bool, report *monitor.ReplicaReport, votes func(catalog.Replica) bool) string {
	joins := func(p catalog.Replica) bool { return !p.Leaving && !votes(p) }
	switch {
	case p.Kind == catalog.KindWitness:
		return policy.RoleWitness
	case leads:
		return policy.RolePrimary
	case p.Leaving:
		return policy.RoleJoining
	case p.Kind != catalog.KindStandby && !votes(p), p.Kind == catalog.KindStandby && report.Replica != 0 && !report.Follows(p):
		return policy.RoleJoining
	case p.Kind == catalog.KindStandby && !(votes(p) && slices.ContainsFunc(cat.VotingReplicas(p.Group), joins)):
		return policy.RoleStandby
	}
	return policy.RoleSubscriber
}
