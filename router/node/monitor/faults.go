package monitor

import (
	"fmt"
	"strings"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// A replica stalls if it can't execute a transaction (partition.Fault). If a majority has executed
// it, the replica is wrong and is rebuilt. Otherwise all wait for another version, or for an
// operator to skip the transaction.

// Stall lists the data replicas that are stalled at a fault and those beyond it. All counts the
// data replicas that should vote.
type Stall struct {
	Stalled, Beyond []uint64
	nodes           []string // the nodes of Stalled
	All             int
}

// Stall sorts a group's replicas by their reported position relative to a fault.
func (mon *Monitor) Stall(cat *catalog.Catalog, group string, f *engine.Fault) (s Stall) {
	for _, p := range cat.VotingReplicas(group) {
		if p.Leaving {
			continue
		}
		s.All++
		r, ok := mon.ReportOf(p.Node)
		report, open := r.Groups[group]
		switch {
		case !ok || !open || report.Diverged != nil:
		case report.Fault != nil && report.Fault.Index == f.Index && report.Fault.Item == f.Item:
			s.Stalled, s.nodes = append(s.Stalled, p.ID), append(s.nodes, cat.NodeName(p.Node))
		case report.Fault == nil && report.Revision >= f.Revision:
			s.Beyond = append(s.Beyond, p.ID)
		}
	}
	return s
}

// addFault adds the transaction at which replicas are stalled, unless a majority has executed it.
func (mon *Monitor) addFault(cat *catalog.Catalog, s *api.GroupStatus, reports []ReplicaReport) {
	for i := range reports {
		f := reports[i].Fault
		if f == nil {
			continue
		}
		at := mon.Stall(cat, s.Name, f)
		if 2*len(at.Beyond) > at.All {
			continue
		}
		s.Fault = &api.GroupFault{ID: f.ID, Revision: f.Revision, Reason: f.Reason, Nodes: at.nodes}
		s.Held = fmt.Sprintf("the copies on %s are stalled before the transaction %s, which their version can't execute (%s): start one that can, and they continue by themselves; "+
			"or skip it with lockstep group skip %s@%d --reason …", strings.Join(at.nodes, ", "), f.ID, f.Reason, s.Name, f.Revision)
		return
	}
}

// AllStopAt reports whether all replicas of a group fail at the same transaction.
func (mon *Monitor) AllStopAt(group string, f *engine.Fault) bool {
	s := mon.Stall(mon.Catalog.Current(), group, f)
	return len(s.Stalled) == s.All
}
