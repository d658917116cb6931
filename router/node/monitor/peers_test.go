package monitor

import (
	"fmt"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
)

// countedHooks counts the calls of Reassess.
type countedHooks struct {
	Hooks
	reassessed int
}

func (h *countedHooks) Reassess() { h.reassessed++ }

func TestStatusFollowsReports(t *testing.T) {
	hooks := &countedHooks{}
	mon := New(Deps{Self: nodetest.Process(t), Dir: &datadir.Dir{}, Hooks: hooks})
	cat := &catalog.Catalog{}
	for id := txlog.NodeID(2); id <= 4; id++ {
		cat.Nodes = append(cat.Nodes, catalog.Node{ID: id, Name: fmt.Sprintf("n%d", id)})
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: "bank", Node: id, ID: uint64(id), Kind: catalog.KindData})
		mon.reports[id] = LastReport{
			at: time.Now().Add(time.Hour), // stays recent on a slow machine
			Report: NodeReport{Groups: map[string]ReplicaReport{
				"bank": {Revision: 7, Leader: txlog.NodeID(2).String(), Term: 1, Voters: []uint64{2, 3, 4}},
			}},
		}
	}
	expect := func(want string) {
		t.Helper()
		s := mon.GroupStatus(cat, catalog.Group{Name: "bank", Copies: 3})
		if s.GroupHealth.Status != want || s.Primary != "n2" || s.Partitions[2].Revision != 7 {
			t.Errorf("got %+v, want %s with primary n2 and n4 at revision 7", s, want)
		}
	}
	expect(api.HealthAvailable)
	mon.markGone(4)
	expect(api.HealthDegraded)
	mon.markGone(3)
	expect(api.HealthNoQuorum)
	if mon.markGone(3); hooks.reassessed != 2 {
		t.Errorf("the supervisor was woken %d times, want once for each node that is gone", hooks.reassessed)
	}
}

func TestEntitlementNeverGoesBack(t *testing.T) {
	mon := New(Deps{Self: nodetest.Process(t), Dir: &datadir.Dir{}})
	want := Entitlement{Replica: 2, Catalog: 1, Shard: catalog.RenewedShard}
	mon.NoteEntitlement(Entitlement{Replica: 5})
	mon.NoteEntitlement(want)
	mon.NoteEntitlement(Entitlement{Replica: 9})                                    // the old catalog
	mon.NoteEntitlement(Entitlement{Replica: 9, Catalog: 1, Shard: want.Shard + 1}) // a separate recovery
	if got := *mon.Entitlement(); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAFormerLeadersReportDoesNotMakeItTheLeader(t *testing.T) {
	mon, a := newAfterFailover(t)
	a.cat.Nodes = []catalog.Node{{ID: 2, Replica: 2}, {ID: 3, Replica: 3}}
	for _, terms := range [][2]uint64{{1, 2}, {4, 3}} {
		for i, row := range a.cat.Nodes {
			sys := ReplicaReport{Leader: row.ID.String(), Term: terms[i], Voters: []uint64{2, 3}}
			mon.noteReport(row.ID, NodeReport{Era: 1, Groups: map[string]ReplicaReport{catalog.SystemGroup: sys}})
		}
		for i, row := range a.cat.Nodes {
			if got, leads := mon.nodeDetail(a.cat, row).Catalog, terms[i] > terms[1-i]; leads && got != "leader" || !leads && got != "voter" {
				t.Errorf("terms %v: node %d is a %s", terms, row.ID, got)
			}
		}
	}
}
