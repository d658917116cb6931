package membership

import (
	"context"
	"testing"
	"time"

	"lockstep/engine/outcome"
	"lockstep/router/node/catalog"
	"lockstep/router/node/lastcopy"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// threeVoters returns a group on the nodes 1 to 3. Node 3 is unreachable.
func threeVoters(t *testing.T) (*Membership, *catalog.Catalog, *txlog.Membership) {
	cat, members := &catalog.Catalog{}, &txlog.Membership{}
	for id := txlog.NodeID(1); id <= 3; id++ {
		cat.Nodes = append(cat.Nodes, catalog.Node{ID: id})
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: "bank", Node: id, ID: uint64(id), Kind: catalog.KindData})
		members.Members = append(members.Members, txlog.Member{Replica: uint64(id), Node: id, Voting: true})
	}
	byZone := func(catalog.Group) string { return "zone" }
	return New(Deps{Self: nodetest.Process(t), Monitor: oneDown{down: 3}, SpreadLabel: byZone}), cat, members
}

func TestDifferencesFromTheCatalogAreFound(t *testing.T) {
	for name, change := range map[string]func(*catalog.Replica, *txlog.Member){
		"joining": func(_ *catalog.Replica, m *txlog.Member) { m.Voting = false },
		"leaving": func(r *catalog.Replica, _ *txlog.Member) { r.Leaving = true },
		"away":    func(r *catalog.Replica, _ *txlog.Member) { r.Away = true },
		"rebuilt": func(r *catalog.Replica, _ *txlog.Member) { r.ID = 4 },
		"moving":  func(r *catalog.Replica, _ *txlog.Member) { r.Replaces = 2 },
	} {
		mem, cat, members := threeVoters(t)
		if !mem.matchesCatalog(cat, "bank", members) {
			t.Fatal("an unchanged group does not match")
		}
		change(&cat.AllReplicas[2], &members.Members[2])
		if mem.matchesCatalog(cat, "bank", members) {
			t.Errorf("%s: the group still matches", name)
		}
	}
}

func TestRemovalKeepsARunningMajority(t *testing.T) {
	mem, _, members := threeVoters(t)
	for _, mem.Monitor = range []Monitor{oneDown{down: 3}, oneDown{restarted: 3}, oneDown{stopped: 3}} {
		for id, want := range map[uint64]bool{1: false, 2: false, 3: true} {
			if got := mem.majorityWithout("bank", members, id); got != want {
				t.Errorf("%+v: majority without replica %d: %v, want %v", mem.Monitor, id, got, want)
			}
		}
	}
}

func TestAVoterThatDoesNotRunLeavesFirst(t *testing.T) {
	mem, _, members := threeVoters(t)
	for monitor, want := range map[oneDown]uint64{{}: 2, {down: 3}: 3, {restarted: 3}: 3, {stopped: 3}: 3, {restarted: 2}: 2} {
		mem.Monitor = monitor
		if got := mem.firstToLeave("bank", members.Members[1:]); got.Replica != want {
			t.Errorf("%+v: replica %d leaves first, want %d", monitor, got.Replica, want)
		}
	}
}

func TestAWitnessGoesToAFreeNodeAfterTheDelay(t *testing.T) {
	mem, cat, members := threeVoters(t)
	cat.Nodes = append(cat.Nodes, catalog.Node{ID: 4, State: catalog.StateDraining}, catalog.Node{ID: 5, Dedicated: "shop"}, catalog.Node{ID: 6})
	row := catalog.Group{Name: "bank", LastCopy: lastcopy.Settings{Serve: true, ReplaceAfter: time.Hour}}
	g := &ledGroup{roster: roster{members: *members}}
	if s := lastcopy.Next(mem.lastCopyInput(cat, row, g)); s.Do != lastcopy.Nothing {
		t.Fatalf("a new primary did not wait: %+v", s)
	}
	g.away[3] = g.away[3].Add(-time.Hour)
	if s := lastcopy.Next(mem.lastCopyInput(cat, row, g)); s.Do != lastcopy.Replace || s.Node != 3 || s.On != 6 {
		t.Errorf("got %+v, want node 3 replaced by a witness on node 6", s)
	}
}

// A new era uses the same replica ids again, so the catalog must be able to refuse a step of the old one.
func TestEachStepNamesTheCatalogOfItsPlan(t *testing.T) {
	mem, cat, members := threeVoters(t)
	later, logs := &laterCatalog{}, txlogtest.Start(t, 1, txlogtest.Options{})
	mem.Catalog = later
	c := &replica.Replica{Group: "bank", Log: logs.Group(logs.Leader())}
	cat.AllReplicas[1].Leaving = true
	members.Members, members.Removed = members.Members[:1], []uint64{3}
	for name, step := range map[string]func() error{
		"a replica has left":       func() error { return mem.recordProgress(t.Context(), c, cat, members) },
		"a removed id is replaced": func() error { _, err := mem.addMissing(t.Context(), c, cat, members); return err },
		"a witness is added":       func() error { return mem.applyStep(c, cat, lastcopy.Step{Do: lastcopy.Add, On: 4}) },
	} {
		later.basis = nil
		if err := step(); err != nil || later.basis != cat {
			t.Errorf("%s with the basis %+v: %v", name, later.basis, err)
		}
	}
}

// laterCatalog has changed since any plan. It notes the basis of the last transaction.
type laterCatalog struct {
	Catalog
	basis *catalog.Catalog
}

func (*laterCatalog) Current() *catalog.Catalog { return &catalog.Catalog{} }
func (*laterCatalog) Refresh()                  {}

func (c *laterCatalog) Execute(_ context.Context, basis *catalog.Catalog, _ []byte) (outcome.Outcome, error) {
	c.basis = basis
	return outcome.Outcome{}, nil
}

func (c *laterCatalog) ReplaceReplica(_ context.Context, basis *catalog.Catalog, _ string, _ txlog.NodeID, _ uint64) (uint64, error) {
	c.basis = basis
	return 4, nil
}

type oneDown struct {
	Monitor
	down, restarted, stopped txlog.NodeID
}

func (m oneDown) PeerReport(id txlog.NodeID) (r monitor.NodeReport, answers bool) {
	if id != m.restarted {
		r.Groups = map[string]monitor.ReplicaReport{"bank": {Replica: uint64(id), Stopped: id == m.stopped}}
	}
	return r, id != m.down
}

func (m oneDown) Reachable(id txlog.NodeID) bool { return id != m.down }

func TestAWitnessSpreadsByThePolicysLabel(t *testing.T) {
	mem, cat, members := threeVoters(t)
	mem.SpreadLabel = func(catalog.Group) string { return "host" }
	cat.Nodes = append(cat.Nodes, catalog.Node{ID: 4, Name: "n4"}, catalog.Node{ID: 5, Name: "n5"})
	for i, host := range []string{"a", "b", "c", "a", "d"} {
		cat.Nodes[i].Labels = map[string]string{"host": host}
	}
	row := catalog.Group{Name: "bank", LastCopy: lastcopy.Settings{Serve: true, ReplaceAfter: time.Hour}}
	g := &ledGroup{roster: roster{members: *members}, away: map[txlog.NodeID]time.Time{3: time.Now().Add(-time.Hour)}}
	if s := lastcopy.Next(mem.lastCopyInput(cat, row, g)); s.Do != lastcopy.Replace || s.On != 5 {
		t.Errorf("got %+v, want a witness on node 5, whose host has no vote", s)
	}
}
