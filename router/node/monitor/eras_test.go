package monitor

import (
	"context"
	"encoding/json"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// afterFailover stands in for the other parts of a node in era 1. Each peer answers with peer.
type afterFailover struct {
	Catalog
	Hooks
	Peers
	Replicas

	cat   *catalog.Catalog
	heard uint64 // the latest era
	peer  NodeReport
	open  []*replica.Replica
	later func() // runs while a report is built, after its era was read
}

func newAfterFailover(t *testing.T) (*Monitor, *afterFailover) {
	a := &afterFailover{cat: &catalog.Catalog{Sites: catalog.Sites{Era: 1}}, heard: 1, later: func() {}}
	return New(Deps{Self: nodetest.Process(t), Dir: &datadir.Dir{}, Peers: a, Catalog: a, Replicas: a, Hooks: a}), a
}

func (a *afterFailover) Current() *catalog.Catalog                   { return a.cat }
func (a *afterFailover) CompleteReport(*NodeReport)                  {}
func (a *afterFailover) All() []*replica.Replica                     { return a.open }
func (a *afterFailover) AllRebuilding() map[string]*datadir.Evidence { return nil }

func (a *afterFailover) Witnesses() map[string]uint64 {
	a.later()
	return nil
}

func (a *afterFailover) HeardFailover(f datadir.Failover) uint64 {
	a.heard = max(a.heard, f.Era)
	return a.heard
}

func (a *afterFailover) Call(context.Context, uint64, byte, []byte) ([]byte, error) {
	return json.Marshal(a.peer)
}

// The peer has heard of the failover, but still has the old catalog.
func TestTheOldSiteCannotRemoveANode(t *testing.T) {
	mon, a := newAfterFailover(t)
	a.peer = NodeReport{Failover: datadir.Failover{Era: 1}, You: Entitlement{Removed: true}, Groups: map[string]ReplicaReport{"bank": {Revision: 7}}}
	if mon.AskStatus(2); mon.RemovedSince() != 0 || mon.ReportedRevision(2, "bank") != 0 {
		t.Error("the node believes the old catalog")
	}
	a.peer.Era = 1
	if mon.AskStatus(2); mon.RemovedSince() == 0 || mon.ReportedRevision(2, "bank") != 7 {
		t.Error("the node doesn't believe the new catalog")
	}
}

func TestTheOrderOfARemovedNodeCountsOnlyIfItWasCarriedOut(t *testing.T) {
	mon, a := newAfterFailover(t)
	a.cat.Removed = map[txlog.NodeID]string{2: "n2"}
	a.peer = NodeReport{Era: 1, Failover: datadir.Failover{Era: 2}}
	if mon.AskStatus(2); a.heard != 1 {
		t.Error("an order that only the removed node has stops this one")
	}
	a.peer.Era = 2
	if mon.AskStatus(2); a.heard != 2 {
		t.Error("a completed failover is ignored")
	}
}

func TestAnAnswerIsFromOneEra(t *testing.T) {
	mon, a := newAfterFailover(t)
	a.later = func() {
		a.cat = &catalog.Catalog{Sites: catalog.Sites{Era: 2}, Removed: map[txlog.NodeID]string{2: "n2"}}
	}
	var r NodeReport
	raw, err := mon.AnswerStatus(t.Context(), 2, nil)
	if err != nil || json.Unmarshal(raw, &r) != nil || r.Era == 1 && r.You.Removed {
		t.Errorf("got %s, %v", raw, err)
	}
}

// The replica has no state here, so the monitor must not even look at it.
func TestAReplicaFromBeforeAFailoverIsNotReported(t *testing.T) {
	mon, a := newAfterFailover(t)
	a.cat.Groups, a.open = []catalog.Group{{Name: "bank", Shard: 8}}, []*replica.Replica{{Group: "bank", Shard: 7}}
	if r := mon.OwnReport(); len(r.Groups) > 0 {
		t.Errorf("the report has %+v", r.Groups)
	}
}

func TestARetiringReplicaDoesNotFollow(t *testing.T) {
	r, p := ReplicaReport{Replica: 2, KnownAt: 1}, catalog.Replica{ID: 2}
	before := r.Follows(p)
	if r.Retiring = true; !before || r.Follows(p) {
		t.Errorf("it follows: %t, and then %t", before, r.Follows(p))
	}
}

func TestAStoppedGroupDoesNotHideTheTroublesOfOthers(t *testing.T) {
	lost := api.GroupHealth{Status: api.HealthNoQuorum}
	s := withoutHealth(api.ClusterStatus{Groups: []api.GroupStatus{{Name: "bank", GroupHealth: lost}, {Name: "shop", GroupHealth: lost}}}, []string{"bank"})
	if bank, shop := s.Groups[0].GroupHealth.Status, s.Groups[1].GroupHealth.Status; bank != "" || shop != lost.Status {
		t.Errorf("the bank is %q, and the shop is %q", bank, shop)
	}
}

// Only a peer can tell it which replica of the catalog it must run now.
func TestANodeWithoutACatalogAsksThoseThatItHasHeard(t *testing.T) {
	mon, _ := newAfterFailover(t)
	mon.noteReport(2, NodeReport{})
	if got := mon.peersToPoll(); len(got) != 1 || got[0] != 2 {
		t.Errorf("it asks %v", got)
	}
}
