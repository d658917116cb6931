package monitor

import (
	"fmt"
	"strings"

	"lockstep/engine"
	"lockstep/router"
	"lockstep/router/node/catalog"
)

// A copy stands still where its program fails at a transaction (partition.Fault). What is
// done about it depends on the others: where a majority has executed the transaction the
// copy is the one that is wrong, and is built anew; else all wait for another program, or
// for an operator to have the transaction passed over.

// Stall are the replicas with data of a group: those that stand still at a fault, and
// those that have gone beyond it, out of all that vote.
type Stall struct {
	Stalled, Beyond []uint64
	nodes           []string // of those that stand still
	All             int
}

func (mon *Monitor) Stall(cat *catalog.Catalog, group string, f *engine.Fault) (s Stall) {
	for _, p := range cat.Replicas(group) {
		if p.Kind == catalog.KindWitness || p.Leaving || p.Away {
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

// addFault says at which transaction a group's copies stand still, if a majority does.
func (mon *Monitor) addFault(cat *catalog.Catalog, s *router.GroupStatus, reports []ReplicaReport) {
	for i := range reports {
		f := reports[i].Fault
		if f == nil {
			continue
		}
		at := mon.Stall(cat, s.Name, f)
		if 2*len(at.Beyond) > at.All {
			continue
		}
		s.Fault = &router.GroupFault{ID: f.ID, Revision: f.Revision, Reason: f.Reason, Nodes: at.nodes}
		s.Held = fmt.Sprintf("the copies on %s stand still before the transaction %s, which their program can't execute (%s): start one that can, and they go on by themselves; "+
			"or have them pass over it with lockstep group skip %s@%d --reason …", strings.Join(at.nodes, ", "), f.ID, f.Reason, s.Name, f.Revision)
		return
	}
}

// AllStopAt reports whether all replicas of a group fail at the same transaction.
func (mon *Monitor) AllStopAt(group string, f *engine.Fault) bool {
	s := mon.Stall(mon.Catalog.Current(), group, f)
	return len(s.Stalled) == s.All
}
