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

func TestTheCatalogsLeaderSaysSoInTheNewestTerm(t *testing.T) {
	type says struct {
		leader txlog.NodeID
		term   uint64
	}
	for _, c := range []struct {
		own, other says // of the nodes 2 and 3
		leads      bool // node 2
	}{
		{says{2, 4}, says{3, 3}, true},
		{says{2, 1}, says{3, 2}, false},
		{says{2, 1}, says{4, 2}, false}, // only a follower knows of its successor
		{says{0, 1}, says{2, 1}, false}, // it has stepped down, and a follower without a vote never notices
	} {
		mon, a := newAfterFailover(t)
		a.cat.Nodes = []catalog.Node{{ID: 2, Replica: 2}, {ID: 3, Replica: 3}}
		for id, s := range map[txlog.NodeID]says{2: c.own, 3: c.other} {
			sys := ReplicaReport{Term: s.term, Voters: []uint64{2, 3}}
			if s.leader != 0 {
				sys.Leader = s.leader.String()
			}
			mon.noteReport(id, NodeReport{Era: 1, Groups: map[string]ReplicaReport{catalog.SystemGroup: sys}})
		}
		if got := mon.nodeDetail(a.cat, a.cat.Nodes[0]).Catalog; (got == "leader") != c.leads {
			t.Errorf("%+v: node 2 is a %s", c, got)
		}
	}
}
