package monitor

import (
	"slices"

	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// tolerates is how many members of a group, whichever they are, can fail right now while
// updates go on; router.TakesNoUpdates where none are taken. Nobody relies on a member of
// which that is not known: one counts only if it answers, keeps up, and has applied the last
// change of members.
func (mon *Monitor) tolerates(s *router.GroupStatus, copies []catalog.Replica, reports map[txlog.NodeID]ReplicaReport, at ReplicaReport, low []string) int {
	switch {
	case s.GroupHealth.Status != router.HealthAvailable && s.GroupHealth.Status != router.HealthDegraded, len(s.Full) > 0:
		return router.TakesNoUpdates
	case at.VotersAt == 0 || at.Altering || at.KnownAt != at.VotersAt:
		return 0
	}
	voters := make([]voter, len(at.Voters))
	for i, p := range copies {
		k := slices.Index(at.Voters, p.ID)
		if k < 0 {
			continue
		}
		r, v := reports[p.Node], &voters[k]
		v.witness = p.Kind == catalog.KindWitness
		v.sound = s.Partitions[i].Status == "available" && r.Replica == p.ID && slices.Contains(at.KeepingUp, p.ID)
		if host, ok := mon.CachedReport(p.Node); !ok || host.Status != "available" {
			v.sound = false // it is stopping
		}
		if !v.witness && (r.KnownAt != at.VotersAt || r.Fault != nil || r.Receiving || s.Partitions[i].Lag > timing.ReadyLag || slices.Contains(low, s.Partitions[i].Node)) {
			v.sound = false
		}
	}
	return spare(voters)
}

// voter is a member that votes; sound: it could take its part at once if others failed.
type voter struct{ witness, sound bool }

// spare is how many voters, whichever they are, may fail so that a majority is left. Where
// there are witnesses, an update may be on those copies alone that keep up: one of them must
// be left too.
func spare(voters []voter) int {
	sound, copies, witnesses := 0, 0, 0
	for _, v := range voters {
		if v.witness {
			witnesses++
		}
		if v.sound {
			sound++
			if !v.witness {
				copies++
			}
		}
	}
	most := sound - len(voters)/2 - 1
	if witnesses > 0 {
		most = min(most, copies-1)
	}
	return max(most, 0)
}

// CatalogVoters are the replicas that vote in the system group, as its leader says; nil
// where nobody says that it leads it.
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

// VotersOf are the replicas of a group that vote, as far as is known here.
func (mon *Monitor) VotersOf(cat *catalog.Catalog, g catalog.Group) []uint64 {
	copies, reports := cat.Replicas(g.Name), map[txlog.NodeID]ReplicaReport{}
	for _, p := range copies {
		r, ok := mon.ReportOf(p.Node)
		if report, open := r.Groups[g.Name]; ok && open {
			reports[p.Node] = report
		}
	}
	return votersAmong(copies, reports)
}

// votersAmong are those of a group's replicas that vote: as its primary says; where it
// has none, as the copy says whose log knows best of the members. One that was asked for
// and has not joined is none of them: a majority that is made up with such copies would
// let the last ones with data be removed.
func votersAmong(copies []catalog.Replica, reports map[txlog.NodeID]ReplicaReport) (voters []uint64) {
	var term, version uint64
	var known []uint64
	for _, p := range copies {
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
	for _, p := range copies {
		r, open := reports[p.Node]
		votes := slices.Contains(known, p.ID)
		switch {
		case p.Kind == catalog.KindWitness: // copies do not tell of them
			votes = !open || r.Witness
		case version == 0: // who answers has not joined: the others have the group
			votes = !open && !p.Away
		}
		if votes {
			voters = append(voters, p.ID)
		}
	}
	return voters
}

// ReportedVoters are the replicas that vote, as a primary said lately; nil where none
// did.
func (mon *Monitor) ReportedVoters(cat *catalog.Catalog, g catalog.Group) []uint64 {
	var voters []uint64
	var term uint64
	for _, p := range cat.Replicas(g.Name) {
		if r, ok := mon.ReportOf(p.Node); ok && r.Groups[g.Name].Voters != nil && r.Groups[g.Name].Term >= term {
			voters, term = r.Groups[g.Name].Voters, r.Groups[g.Name].Term
		}
	}
	return voters
}
