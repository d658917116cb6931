package monitor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/policy/supervision"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/measure"
	"lockstep/txlog"
)

// Groups lists every group.
func (mon *Monitor) Groups() []api.GroupStatus {
	cat := mon.Catalog.Current()
	out := make([]api.GroupStatus, 0, len(cat.Groups))
	for _, g := range cat.Groups {
		s := mon.GroupStatus(cat, g)
		s.BeginsAfter, s.Recoveries = cat.BeginsAfter(g.Name).Revision, cat.RecoveriesOf(g)
		out = append(out, s)
	}
	return out
}

// Partitions returns the status of a group's replicas.
func (mon *Monitor) Partitions(group string) ([]api.PartitionStatus, error) {
	cat := mon.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return nil, &api.Problem{Code: "unknown_group", Group: group, Detail: fmt.Sprintf("there is no group %q", group)}
	}
	return mon.GroupStatus(cat, g).Partitions, nil
}

// LeaderOf returns the last known leader of a group.
func (mon *Monitor) LeaderOf(group string) (txlog.NodeID, bool) {
	if c := mon.Replicas.Get(group); c != nil {
		if id, _, ok := c.Log.Leader(); ok {
			return id, true
		}
	}
	cat := mon.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return 0, false
	}
	row, ok := cat.NodeNamed(mon.GroupStatus(cat, g).Primary)
	return row.ID, ok
}

// PrimaryAddress returns the HTTP address of a group's primary if that is another node, or "".
func (mon *Monitor) PrimaryAddress(group string) string {
	leader, known := mon.LeaderOf(group)
	if !known || leader == mon.Self.ID {
		return ""
	}
	row, _ := mon.Catalog.Current().Node(leader)
	return row.HTTP
}

// PrimaryOf returns the name of a group's primary, or "".
func (mon *Monitor) PrimaryOf(cat *catalog.Catalog, group string) string {
	if g, ok := cat.Group(group); ok {
		return mon.GroupStatus(cat, g).Primary
	}
	return ""
}

// Refuses returns why a group accepts no updates through this node now, or nil. A local replica
// notices a lost majority within an election timeout. Without one, the node relies on reports.
func (mon *Monitor) Refuses(group string) *api.Problem {
	if mon.Self.Draining.Load() {
		return &api.Problem{Code: "draining", Group: group, Detail: "the node is stopping"}
	}
	cat := mon.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return &api.Problem{Code: "unknown_group", Group: group, Detail: "there is no such group"}
	}
	s := mon.GroupStatus(cat, g)
	health := s.GroupHealth.Status
	if c := mon.Replicas.Serving(group); c != nil && health != api.HealthHeld {
		switch led := c.HasPrimary(); {
		case led:
			health = api.HealthAvailable
		case health != api.HealthNoQuorum:
			health = api.HealthNoPrimary
		}
	}
	switch {
	case health == api.HealthHeld && s.Fault == nil:
		return &api.Problem{Code: "diverged", Group: group, Detail: s.Reason}
	case health == api.HealthHeld, health == api.HealthNoPrimary, health == api.HealthNoQuorum:
		return &api.Problem{Code: health, Group: group, Detail: s.Reason}
	case len(s.Full) > 0:
		return &api.Problem{Code: "disk_full", Group: group, Detail: "the disks that the group is on are nearly full"}
	}
	return nil
}

// LowDisks returns the nodes of a group whose disks are nearly full. few means that no majority of
// the voting replicas has room. The system group is exempt.
//
// A full disk takes no entries, so beside one a silent node counts as having no room. Writes would only time out otherwise.
func (mon *Monitor) LowDisks(cat *catalog.Catalog, group string) (names []string, few bool) {
	if group == catalog.SystemGroup {
		return nil, false
	}
	all, silent, anyFull := 0, 0, false
	for _, p := range cat.VotingReplicas(group) {
		if p.Leaving {
			continue
		}
		all++
		var disk measure.Sample
		if p.Node == mon.Self.ID {
			disk = mon.Self.Meter.Sample()
		} else if r, ok := mon.PeerReport(p.Node); ok {
			disk = r.Sample
		} else {
			silent++
		}
		anyFull = anyFull || disk.DiskFull
		if disk.DiskLow {
			names = append(names, cat.NodeName(p.Node))
		}
	}
	withRoom := all - len(names)
	if anyFull {
		withRoom -= silent
	}
	return names, 2*withRoom <= all && len(names) > 0
}

// GroupStatus derives a group's status from the reports of its replicas.
func (mon *Monitor) GroupStatus(cat *catalog.Catalog, g catalog.Group) api.GroupStatus {
	s := api.GroupStatus{Name: g.Name, Labels: g.Labels, Pinned: cat.Pinned(g.Name)}
	var primary txlog.NodeID
	var term uint64
	reports := map[txlog.NodeID]ReplicaReport{}
	replicas := cat.Replicas(g.Name)
	for _, p := range replicas {
		report, ok := mon.groupReport(p.Node, g.Name)
		if !ok {
			continue
		}
		reports[p.Node] = report
		if report.Diverged != nil || report.Witness || p.Away || p.Kind == catalog.KindWitness {
			continue
		}
		if report.Held != nil {
			s.Held = heldText(cat, replicas, report.Held)
		}
		s.Revision = max(s.Revision, report.Revision)
		s.SchemaVersion = max(s.SchemaVersion, report.Schema)
		s.SchemaChange = newerChange(s.SchemaChange, report.Change)
		// The highest reported term is the current one.
		if id, err := txlog.ParseNodeID(report.Leader); err == nil && report.Term >= term {
			primary, term = id, report.Term
		}
	}
	at, known := reports[primary]
	if known {
		s.Primary, s.Revision, s.KeyWindowSeconds, s.TimeAheadMillis = cat.NodeName(primary), at.Revision, at.Keys, at.TimeAhead
		s.SchemaChange, s.Incarnation = at.Change, at.Incarnation
	}
	voters := votersAmong(replicas, reports)
	for _, p := range replicas {
		s.Partitions = append(s.Partitions, mon.partitionStatus(cat, p, reports, primary, voters, s.Revision))
	}
	s.Durability, s.Made = durability(s.Partitions, g.Copies), g.Copies
	if s.Held == "" {
		mon.addFault(cat, &s, slices.Collect(maps.Values(reports)))
	}
	mon.addHealth(cat, &s, at, losersAmong(replicas, reports, voters))
	low, few := mon.LowDisks(cat, g.Name)
	if few {
		s.Full = low
	}
	s.Tolerates = mon.tolerates(&s, replicas, reports, at, low)
	return s
}

// newerChange returns the newer of two reports of a schema change.
func newerChange(a, b *api.SchemaChange) *api.SchemaChange {
	if a == nil || b != nil && (b.Change > a.Change || b.Change == a.Change && b.RowsDone > a.RowsDone) {
		return b
	}
	return a
}

// heldText explains why a diverged group accepts no updates, and what to do.
func heldText(cat *catalog.Catalog, replicas []catalog.Replica, differ []uint64) string {
	var names []string
	for _, p := range replicas {
		if slices.Contains(differ, p.ID) {
			names = append(names, cat.NodeName(p.Node))
		}
	}
	return fmt.Sprintf("the copies on %s differ and no majority agrees, so nothing is changed: bring back nodes that are away, for their copies may settle it; "+
		"or compare the data, and say which copy is right with lockstep group trust %s NODE: the others are then rebuilt from it", strings.Join(names, ", "), replicas[0].Group)
}

// Works reports whether a replica is open and reports. Its node may be suspect, which lasts as long as
// its heartbeats are often late.
func Works(p api.PartitionStatus) bool { return p.Status == "available" || p.Status == "suspect" }

// RoleJoining is the role of a replica that has no vote yet, or of a standby that hasn't caught up.
const RoleJoining = "joining"

func (mon *Monitor) partitionStatus(cat *catalog.Catalog, p catalog.Replica, reports map[txlog.NodeID]ReplicaReport, primary txlog.NodeID, voters []uint64, revision uint64) api.PartitionStatus {
	s := api.PartitionStatus{
		Node: cat.NodeName(p.Node), Role: "subscriber", Status: "unavailable", Kind: p.Kind, Leaving: p.Leaving,
		Votes: slices.Contains(voters, p.ID),
	}
	if p.Replaces != 0 {
		s.Replaces = cat.NodeName(p.Replaces)
	}
	r, ok := reports[p.Node]
	switch {
	case p.Node == primary:
		s.Role = "primary"
	case p.Away:
		s.Reason = "a witness replaces it until its node is back; then it joins again"
	case !s.Votes && p.Kind == catalog.KindStandby && (!ok || r.Follows(p)):
		s.Role = api.KindStandby
	case !s.Votes:
		s.Role = RoleJoining
	case p.Kind == catalog.KindWitness:
		s.Role = "witness"
	}
	switch {
	case !ok:
		s.Revision = mon.ReportedRevision(p.Node, p.Group)
	case r.Diverged != nil:
		s.Status, s.Revision = "diverged", r.Diverged.Revision
		s.Reason, s.Divergence = r.Diverged.Reason, r.Diverged
	default:
		s.Status, s.Revision, s.Divergence = "available", r.Revision, r.Former
		if r.Fault != nil {
			s.Reason = fmt.Sprintf("it is stalled before revision %d, which its version can't execute: %s", r.Fault.Revision, r.Fault.Reason)
		}
	}
	if s.Revision < revision && p.Kind != catalog.KindWitness {
		s.Lag, s.LagMillis = revision-s.Revision, reports[primary].BehindMillis[p.ID]
	}
	if s.Role == RoleJoining && p.Kind != catalog.KindWitness {
		s.Progress = &api.Progress{Revision: s.Revision, Of: max(revision, s.Revision), ReceivedBytes: r.ReceivedBytes}
	}
	mon.addState(&s, p.Group, ok)
	return s
}

// addState adds the supervision state of a replica's node. answers means that the node has recently
// reported the replica.
func (mon *Monitor) addState(s *api.PartitionStatus, group string, answers bool) {
	w, ok := mon.stateOf(group, s.Node)
	if !ok || s.Status == "diverged" {
		return
	}
	switch {
	case w.State == supervision.Unavailable, w.State == supervision.Suspect && s.Status == "available":
		s.Status, s.Reason = string(w.State), w.Text
	case !answers && w.State == supervision.Suspect:
		s.Reason = w.Text
	case !answers:
		s.Reason = "the copy is not open"
	}
}

// addHealth adds the group's health. at is the primary's report, and losers is from losersAmong.
func (mon *Monitor) addHealth(cat *catalog.Catalog, s *api.GroupStatus, at ReplicaReport, losers int) {
	var away []string
	present, voters := losers, losers
	for _, p := range s.Partitions {
		if p.Votes { // joining and replaced replicas don't count
			voters++
			if Works(p) {
				present++
			}
		}
		if p.Status != "available" && (p.Votes || p.Kind != api.KindStandby) {
			away = append(away, fmt.Sprintf("%s is %s", p.Node, p.Status))
		}
	}
	s.Wanted, s.WantedWhy, s.Doubts = at.Wanted, at.WantedWhy, at.Doubts
	s.Quota = at.Quota
	s.TopicTroubles, s.TimerTroubles, s.BrokenRoles = at.TopicTroubles, at.TimerTroubles, at.BrokenRoles
	for _, t := range at.Tasks {
		s.Tasks = append(s.Tasks, api.TaskBrief{Task: t.Task, Holder: cat.HolderName(t.Holder), Epoch: t.Epoch,
			Since: time.UnixMilli(t.Since).UTC(), Reason: t.Reason, Why: t.Why})
	}
	switch {
	case s.Fault != nil:
		s.GroupHealth.Status, s.Reason = api.HealthHeld, "its copies are stalled at a transaction that their version can't execute"
	case s.Held != "":
		s.GroupHealth.Status, s.Reason = api.HealthHeld, "its copies differ and no majority agrees"
	case voters > 0 && 2*present <= voters:
		s.GroupHealth.Status = api.HealthNoQuorum
		s.Reason = fmt.Sprintf("%d of the %d copies that vote are there; %s", present, voters, strings.Join(away, ", "))
	case s.Primary == "" || primaryAway(s):
		s.GroupHealth.Status, s.Reason = api.HealthNoPrimary, strings.Join(away, ", ")
		if len(away) == 0 {
			s.Reason = "its copies answer, and none of them leads"
		}
	case len(away) > 0:
		s.GroupHealth.Status, s.Reason = api.HealthDegraded, strings.Join(away, ", ")
	default:
		s.GroupHealth.Status = api.HealthAvailable
	}
}

// losersAmong counts the replicas that have lost in an operator's choice and still vote, although the catalog
// has their successors.
func losersAmong(replicas []catalog.Replica, reports map[txlog.NodeID]ReplicaReport, voters []uint64) (count int) {
	for _, p := range replicas {
		if r := reports[p.Node]; r.Diverged != nil && !r.Stopped && r.Replica != p.ID && slices.Contains(voters, r.Replica) {
			count++
		}
	}
	return count
}

// primaryAway reports whether the last known primary is unavailable.
func primaryAway(s *api.GroupStatus) bool {
	for _, p := range s.Partitions {
		if p.Node == s.Primary {
			return p.Status == "unavailable"
		}
	}
	return true
}

// durability returns the number of working data replicas as text, or "" if none is missing. Standbys and
// joining replicas count neither as working nor as missing.
func durability(replicas []api.PartitionStatus, made int) string {
	data, have := 0, 0
	for _, p := range replicas {
		switch {
		case p.Kind == catalog.KindWitness || p.Role == RoleJoining || p.Role == api.KindStandby:
			continue
		case p.Votes && Works(p):
			have++
		}
		data++
	}
	switch {
	case have >= max(data, made):
		return ""
	case have == 1:
		return "1 copy"
	}
	return fmt.Sprintf("%d copies", have)
}
