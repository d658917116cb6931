package monitor

import (
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// tolerates returns how many arbitrary members of a group can fail now without stopping updates, or
// api.TakesNoUpdates. A member counts only if it answers, keeps up, and has applied the last
// membership change.
func (mon *Monitor) tolerates(s *api.GroupStatus, replicas []catalog.Replica, reports map[txlog.NodeID]ReplicaReport, at ReplicaReport, low []string) int {
	switch {
	case s.GroupHealth.Status != api.HealthAvailable && s.GroupHealth.Status != api.HealthDegraded, len(s.Full) > 0:
		return api.TakesNoUpdates
	case at.VotersAt == 0 || at.Altering || at.KnownAt != at.VotersAt:
		return 0
	}
	voters := make([]voter, len(at.Voters))
	for i, p := range replicas {
		k := slices.Index(at.Voters, p.ID)
		if k < 0 {
			continue
		}
		r, v := reports[p.Node], &voters[k]
		v.witness = p.Kind == catalog.KindWitness
		v.healthy = s.Partitions[i].Status == "available" && r.Replica == p.ID && slices.Contains(at.KeepingUp, p.ID)
		if host, ok := mon.CachedReport(p.Node); !ok || host.Status != "available" {
			v.healthy = false // it is stopping
		}
		if !v.witness && (r.KnownAt != at.VotersAt || r.Fault != nil || r.Receiving || s.Partitions[i].Lag > timing.ReadyLag || slices.Contains(low, s.Partitions[i].Node)) {
			v.healthy = false
		}
	}
	return spare(voters)
}

// voter is a voting member. It is healthy if it could step in at once when others fail.
type voter struct{ witness, healthy bool }

// spare returns how many arbitrary voters can fail and still leave a majority. With witnesses, an
// update may exist only on the data replicas that keep up, so one of those must remain too.
func spare(voters []voter) int {
	healthy, replicas, witnesses := 0, 0, 0
	for _, v := range voters {
		if v.witness {
			witnesses++
		}
		if v.healthy {
			healthy++
			if !v.witness {
				replicas++
			}
		}
	}
	most := healthy - len(voters)/2 - 1
	if witnesses > 0 {
		most = min(most, replicas-1)
	}
	return max(most, 0)
}

// CatalogVoters returns the system group's voters as its leader reports them, or nil if no leader
// does.
func (mon *Monitor) CatalogVoters() (voters []uint64) {
	var term uint64
	for _, row := range mon.Catalog.Current().Nodes {
		r, ok := mon.ReportOf(row.ID)
		if sys := r.Groups[catalog.SystemGroup]; ok && sys.Voters != nil && sys.Term >= term {
			voters, term = sys.Voters, sys.Term
		}
	}
	return voters
}

// VotersOf returns the ids of a group's voting replicas, as far as this node knows.
func (mon *Monitor) VotersOf(cat *catalog.Catalog, g catalog.Group) []uint64 {
	replicas, reports := cat.Replicas(g.Name), map[txlog.NodeID]ReplicaReport{}
	for _, p := range replicas {
		if report, ok := mon.groupReport(p.Node, g.Name); ok {
			reports[p.Node] = report
		}
	}
	return votersAmong(replicas, reports)
}

// votersAmong returns the voters that the primary reports. Without a primary, it uses the replica
// with the newest membership. Replicas that have not joined never count: a majority that included
// them would allow removing the last replicas with data.
func votersAmong(replicas []catalog.Replica, reports map[txlog.NodeID]ReplicaReport) (voters []uint64) {
	var term, version uint64
	var known []uint64
	for _, p := range replicas {
		r := reports[p.Node]
		if r.Voters != nil && r.Term >= term {
			voters, term = r.Voters, r.Term
		}
		if r.KnownAt > version {
			known, version = r.Known, r.KnownAt
		}
	}
	if voters != nil {
		return voters
	}
	for _, p := range replicas {
		r, open := reports[p.Node]
		votes := slices.Contains(known, p.ID)
		switch {
		case p.Kind == catalog.KindWitness: // Known omits witnesses
			votes = !open || r.Witness
		case version == 0: // those that answer have not joined, so the silent ones have the group
			votes = !open && !p.Away && p.Kind != catalog.KindStandby
		}
		if votes {
			voters = append(voters, p.ID)
		}
	}
	return voters
}

// ReportedVoters returns the voters that a primary recently reported, or nil.
func (mon *Monitor) ReportedVoters(cat *catalog.Catalog, g catalog.Group) []uint64 {
	var voters []uint64
	var term uint64
	for _, p := range cat.Replicas(g.Name) {
		if r, ok := mon.groupReport(p.Node, g.Name); ok && r.Voters != nil && r.Term >= term {
			voters, term = r.Voters, r.Term
		}
	}
	return voters
}

// ReportedRemoved reports whether a primary's members lack a local replica. Members that are older
// than the replica's own don't count.
func (mon *Monitor) ReportedRemoved(c *replica.Replica) bool {
	_, knownAt := c.Log.KnownVoters()
	return slices.ContainsFunc(mon.Catalog.Current().Replicas(c.Group), func(p catalog.Replica) bool {
		r, ok := mon.groupReport(p.Node, c.Group)
		return ok && r.Incarnation == c.State.Position().Incarnation && r.lacks(c.Log.Replica(), knownAt)
	})
}

// lacks reports whether this is a primary's report whose members, of at least this version, omit a replica.
func (r *ReplicaReport) lacks(replica, version uint64) bool {
	return r.Voters != nil && r.VotersAt >= version && !slices.Contains(r.Voters, replica) && !slices.Contains(r.NonVoters, replica)
}

// StandsBy reports whether a replica is a member without a vote, and has caught up. Only the primary
// knows the members: a demoted replica that was just removed still looks like a standby to itself.
func (mon *Monitor) StandsBy(cat *catalog.Catalog, p catalog.Replica) bool {
	own, ok := mon.groupReport(p.Node, p.Group)
	if !ok || !own.Follows(p) {
		return false
	}
	var latest ReplicaReport
	for _, other := range cat.Replicas(p.Group) {
		if r, ok := mon.groupReport(other.Node, p.Group); ok && r.Voters != nil && r.Term >= latest.Term {
			latest = r
		}
	}
	return slices.Contains(latest.NonVoters, p.ID)
}
