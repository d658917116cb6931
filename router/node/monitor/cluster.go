package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/zones"
	"lockstep/txlog"
)

// Status returns this node's view of the whole cluster.
func (mon *Monitor) Status() api.ClusterStatus {
	cat := mon.Catalog.Current()
	s := api.ClusterStatus{Cluster: mon.Dir.Identity.Cluster, Node: mon.Self.Config.Name, Groups: mon.Groups()}
	states := mon.States(catalog.SystemGroup)
	for _, row := range cat.Nodes {
		s.Nodes = append(s.Nodes, mon.nodeStatus(row, states))
	}
	s.Catalog = mon.withoutOutvoted(cat, mon.CatalogHealth(cat))
	s.Open = !cat.Directory().On && (config.Exposed(mon.Self.Config.HTTPListen) || slices.ContainsFunc(cat.Nodes, func(row catalog.Node) bool { return config.Exposed(row.HTTP) }))
	s.Format = mon.Format()
	for i := range s.Groups {
		s.Groups[i].FailedRuns = mon.failedRuns(s.Groups[i].Name)
	}
	explainDoubts(s.Groups, mon.Self.Clock.Now())
	reports := recentReports(cat, mon.ReportOf)
	s.Mirrors, s.Latency = mirrorsOf(cat, reports), mergeLatency(recentReports(cat, mon.CachedReport))
	ofSites, stopped := mon.Hooks.SiteTroubles(&s)
	ofHealth := withoutEchoes(diagnose(withoutHealth(s, stopped)), cat)
	ofWorkload := workloadTroubles(&s, cat, reports, mon.Self.Clock.Now())
	s.Troubles = slices.Concat(mon.rivalTroubles(cat), ofSites, ofHealth, ofWorkload)
	nameCauses(&s, reports)
	if subjects, ok := mon.Hooks.(subjectHooks); ok {
		subjects.CompleteStatus(&s, cat, reports)
	}
	api.SortTroubles(s.Troubles)
	return s
}

// recentReports returns the reports of the nodes that answer.
func recentReports(cat *catalog.Catalog, reportOf func(txlog.NodeID) (NodeReport, bool)) (all []NodeReport) {
	for _, row := range cat.Nodes {
		if r, ok := reportOf(row.ID); ok {
			all = append(all, r)
		}
	}
	return all
}

// withoutHealth hides the health of stopped groups. The advice to wait for elections or to recover them
// would be wrong.
func withoutHealth(s api.ClusterStatus, stopped []string) *api.ClusterStatus {
	if s.Groups = slices.Clone(s.Groups); slices.Contains(stopped, catalog.SystemGroup) {
		s.Catalog.Status = ""
	}
	for i, g := range s.Groups {
		if slices.Contains(stopped, g.Name) {
			s.Groups[i].GroupHealth.Status = ""
		}
	}
	return &s
}

// failedRuns returns a group's last backup and last verification, if they failed.
func (mon *Monitor) failedRuns(group string) (out []jobs.Run) {
	for _, task := range []string{policy.TaskBackup, policy.TaskVerify} {
		runs, _ := mon.Catalog.Runs(group, task) // status must also answer while the catalog is closed
		if last, ok := jobs.LastFinished(runs); ok && last.Status == jobs.Failed {
			out = append(out, last)
		}
	}
	return out
}

// reasonStopping tells a node that shuts down from one that an operator drains. Both are "draining".
const reasonStopping = "it is stopping"

// reasonRemoval tells a node whose removal waits from one that is only drained.
const reasonRemoval = "it is being removed"

func (mon *Monitor) nodeStatus(row catalog.Node, states map[string]supervision.Status) api.NodeStatus {
	s := api.NodeStatus{Name: row.Name, HTTP: row.HTTP, Version: row.Version, Status: string(supervision.Unavailable)}
	s.ClockAheadMillis = mon.clockOf(row.ID)
	s.Labels, s.OS, s.Arch, s.Dedicated = row.Labels, row.OS, row.Arch, row.Dedicated
	if w, ok := states[row.Name]; ok {
		s.Status, s.Code, s.Reason = string(w.State), string(w.Code), w.Text
		s.Since, s.HeartbeatAgeMillis = mon.pulse.board.At(w.Since), w.Age.Milliseconds()
	}
	isDrained := s.Status == string(supervision.Draining) || s.Status == string(supervision.Drained)
	if isDrained && row.Leaving {
		s.Reason = reasonRemoval
	}
	// The watch's Since belongs to its own state. A state that replaces it below is known only as
	// of the last heartbeat.
	heard := time.Now().UTC().Add(-states[row.Name].Age).Truncate(time.Millisecond)
	r, ok := mon.ReportOf(row.ID)
	if !ok {
		// A refused connection drops the report before the watch notices the silence.
		if s.Status == string(supervision.Available) {
			s.Status, s.Reason, s.Since = string(supervision.Suspect), "there is no current report from it", heard
		}
		return s
	}
	s.Version, s.UptimeSeconds, s.Holds, s.Failing = r.Version, r.UptimeSeconds, r.Holds, r.Failing
	if s.TimeZones = r.TimeZones; mon.Catalog.ClusterFormat() < engine.FormatGuards {
		s.TimeZones = zones.EarlyVersion
	}
	s.Failures = r.Failures
	s.Certificate, s.DiskWarning = r.Certificate, r.DiskWarning
	s.CPU, s.MemoryFree, s.DiskFree, s.DiskLow = &r.CPU, &r.MemoryFree, &r.DiskFree, r.DiskLow
	if r.Status == "draining" && s.Status == string(supervision.Available) {
		s.Status, s.Reason, s.Since = r.Status, reasonStopping, heard
	}
	return s
}

// Nodes lists the nodes of the cluster.
func (mon *Monitor) Nodes() []api.NodeDetail {
	cat := mon.Catalog.Current()
	out := make([]api.NodeDetail, 0, len(cat.Nodes))
	for _, row := range cat.Nodes {
		out = append(out, mon.nodeDetail(cat, row))
	}
	return out
}

// NodeDetail describes one node. An unknown name has the status "removed".
func (mon *Monitor) NodeDetail(name string) api.NodeDetail {
	cat := mon.Catalog.Current()
	row, ok := cat.NodeNamed(name)
	if !ok {
		return api.NodeDetail{Name: name, Status: "removed", Primaries: []string{}, Partitions: []string{}}
	}
	return mon.nodeDetail(cat, row)
}

func (mon *Monitor) nodeDetail(cat *catalog.Catalog, row catalog.Node) api.NodeDetail {
	d := api.NodeDetail{
		Name: row.Name, ID: row.ID.String(), Status: "unavailable", HTTP: row.HTTP, Raft: row.Raft,
		Version: row.Version, OS: row.OS, Arch: row.Arch, Labels: row.Labels, Dedicated: row.Dedicated,
		Evacuating: row.Evacuate && row.State == catalog.StateDraining, Removing: row.Leaving,
		Primaries: []string{}, Partitions: []string{}, Catalog: "follower",
	}
	if row.Successor != 0 {
		d.Successor = cat.NodeName(row.Successor)
	}
	r, ok := mon.ReportOf(row.ID)
	if ok {
		d.Status, d.Version = r.Status, r.Version
	}
	if row.State != "" && (ok || row.Leaving) {
		d.Status = row.State
	}
	for _, g := range cat.Groups {
		if _, has := cat.Replica(g.Name, row.ID); has {
			d.Partitions = append(d.Partitions, g.Name)
		}
		if mon.GroupStatus(cat, g).Primary == row.Name {
			d.Primaries = append(d.Primaries, g.Name)
		}
	}
	var latest ReplicaReport // a former leader's last report may still name itself
	for _, other := range cat.Nodes {
		r, ok := mon.ReportOf(other.ID)
		sys := r.Groups[catalog.SystemGroup]
		if ok && sys.Leader != "" && sys.Term >= latest.Term {
			latest = sys
		}
		if !ok || sys.Leader != other.ID.String() {
			continue
		}
		if slices.Contains(sys.Voters, row.Replica) {
			d.Catalog = "voter"
		}
		d.Blocked = append(d.Blocked, r.Blocked[row.ID.String()]...)
	}
	if ok && latest.Leader == d.ID && r.Groups[catalog.SystemGroup].Leader == d.ID {
		d.Catalog = "leader"
	}
	return d
}

// CatalogHealth derives the catalog's health from which of its voters answer.
func (mon *Monitor) CatalogHealth(cat *catalog.Catalog) api.CatalogStatus {
	with, g := mon.SystemGroupOf(cat)
	voters, states := mon.VotersOf(with, g), mon.States(catalog.SystemGroup)
	s := api.CatalogStatus{Status: api.HealthAvailable, Incarnation: cat.Incarnation, Recoveries: cat.RecoveriesOf(catalog.Group{Name: catalog.SystemGroup})}
	var away []string
	for _, p := range with.AllReplicas {
		row, _ := cat.Node(p.Node)
		if !slices.Contains(voters, p.ID) {
			continue
		}
		s.Voters = append(s.Voters, row.Name)
		if p.Node != mon.Self.ID && (mon.nodeStatus(row, states).Status == "unavailable" || !mon.Reachable(p.Node)) {
			s.Away = append(s.Away, row.Name)
			at, _ := mon.Peers.Address(uint64(row.ID))
			away = append(away, fmt.Sprintf("%s does not answer at %s", row.Name, at))
		}
	}
	if present := len(s.Voters) - len(s.Away); len(s.Voters) > 0 && 2*present <= len(s.Voters) {
		s.Status = api.HealthNoQuorum
		s.Reason = fmt.Sprintf("%d of the %d nodes that vote on it are there; %s", present, len(s.Voters), strings.Join(away, ", "))
	}
	return s
}

// withoutOutvoted corrects the catalog's health if its majority depends on outvoted replicas. Their nodes
// answer, but only a majority of the others could replace them.
func (mon *Monitor) withoutOutvoted(cat *catalog.Catalog, s api.CatalogStatus) api.CatalogStatus {
	var outvoted []string
	for _, row := range cat.Nodes {
		isCounted := slices.Contains(s.Voters, row.Name) && !slices.Contains(s.Away, row.Name)
		if !isCounted {
			continue
		}
		if report, _ := mon.CachedReport(row.ID); report.CatalogOutvoted {
			outvoted = append(outvoted, row.Name)
		}
	}
	usable := len(s.Voters) - len(s.Away) - len(outvoted)
	if len(outvoted) == 0 || 2*usable > len(s.Voters) {
		return s
	}
	s.Status = api.HealthNoQuorum
	s.Reason = fmt.Sprintf("%d of the %d nodes that vote on it can commit; the copy on %s was outvoted",
		usable, len(s.Voters), api.JoinNames(outvoted, "and"))
	return s
}

// SystemGroupOf presents the system group as an ordinary group with a replica on each node, as
// recovery plans need it.
func (mon *Monitor) SystemGroupOf(cat *catalog.Catalog) (*catalog.Catalog, catalog.Group) {
	with := *cat
	with.AllReplicas = nil
	for _, row := range cat.Nodes {
		p := catalog.Replica{Group: catalog.SystemGroup, Node: row.ID, ID: row.Replica, Kind: catalog.KindData}
		if cat.Passive(row) {
			p.Kind = catalog.KindStandby
		}
		with.AllReplicas = append(with.AllReplicas, p)
	}
	return &with, catalog.Group{Name: catalog.SystemGroup, Shard: mon.Replicas.System().Shard, Incarnation: cat.Incarnation}
}
