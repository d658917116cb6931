package reconcile

import (
	"context"
	"errors"
	"path/filepath"
	"testing"

	"lockstep/engine/entry"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/internal/outvote"
)

// primary answers only for the shard that its group has now.
type primary outvote.Timeline

func (p primary) TimelineOfPrimary(_ context.Context, cat *catalog.Catalog, group string, shard uint64) (t outvote.Timeline) {
	if cat.GroupOf(shard) == group {
		t = outvote.Timeline(p)
	}
	return t
}

// afterFailover returns a node that had replica 2 of shard 7, and whose site has rebuilt the bank from revision 20.
// The node gets no new replica, so that only a doubt keeps its data.
func afterFailover(t *testing.T) *Reconciler {
	before := westCatalog(catalog.Sites{Active: "east", Standby: "west"}, catalog.Group{Name: "bank", Shard: 7})
	before.AllReplicas[0].ID = 2
	after := westCatalog(catalog.Sites{Active: "west", Standby: "east", Era: 1},
		catalog.Group{Name: "bank", Incarnation: 1, Origin: &catalog.Origin{Shard: 7, Replica: 9, Formers: []uint64{7}}})
	after.AllReplicas, after.Recoveries = nil, []catalog.Recovery{{Group: "bank", Recovered: api.Recovered{Revision: 20}}}
	after.KeptAtMost = map[uint64]uint64{7: 22}
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: after, latest: after}))
	rc.Hooks = failedOver{}
	if err := rc.follow(before); err != nil {
		t.Fatal(err)
	}
	return rc
}

// tidy takes the steps of a round that may delete data.
func tidy(t *testing.T, rc *Reconciler, p primary) {
	t.Helper()
	rc.Guard = p
	if err := errors.Join(rc.wipeRemoved(t.Context()), rc.settleFormer(t.Context())); err != nil {
		t.Fatal(err)
	}
}

func TestADoubtOutlivesAFailover(t *testing.T) {
	a, b := outvote.Reign{Epoch: 1, First: 1}, outvote.Reign{Epoch: 2, First: 11}
	group := primary{Revision: 1_000_030, Reigns: []outvote.Reign{a, b, {Epoch: 1_000_003}, {Epoch: 1_000_004, First: 1_000_021}}}
	for name, test := range map[string]struct {
		replica, revision uint64
		reigns            int
		equal             uint64 // 0 if it is deleted
	}{
		"outvoted":                        {1, 15, 1, 10},
		"an outvoted duplicate":           {former.DuplicateIDs + 5, 15, 1, 10},
		"behind":                          {1, 20, 2, 0},
		"beyond the plan":                 {1, 21, 2, 20},
		"a member that is beyond it":      {2, 21, 2, 0}, // the source had that in its log
		"a member beyond the source":      {2, 23, 2, 22},
		"a member that has been outvoted": {2, 15, 1, 10},
	} {
		t.Run(name, func(t *testing.T) {
			rc, r := afterFailover(t), datadir.ReplicaID{Shard: 7, Replica: test.replica}
			putState(t, rc.Dir, datadir.AsideDir, datadir.ReplicaName(r.Shard, r.Replica))
			if err := rc.record(former.Doubt(r, outvote.Timeline{Reigns: group.Reigns[:test.reigns], Revision: test.revision})); err != nil {
				t.Fatal(err)
			}
			tidy(t, rc, primary{})
			if !exists(rc.asideDir(r)) || len(rc.ledger().In(former.Lost)) > 0 {
				t.Fatalf("before a primary answers, the data is there: %t, and the list is %+v", exists(rc.asideDir(r)), rc.ledger())
			}
			tidy(t, rc, group)
			list, stays := rc.ledger(), test.equal > 0
			lost, open := list.In(former.Lost), list.In(former.Doubted, former.Spare)
			if exists(rc.asideDir(r)) != stays || (len(lost) == 1) != stays || stays && lost[0].Equal != test.equal || len(open) > 0 {
				t.Errorf("the data is there: %t, and the list is %+v", exists(rc.asideDir(r)), list)
			}
		})
	}
}

func TestAMemberWaitsUntilTheSourceHasToldWhatItKept(t *testing.T) {
	rc, r := afterFailover(t), datadir.ReplicaID{Shard: 7, Replica: 2}
	reigns := []outvote.Reign{{Epoch: 1, First: 1}, {Epoch: 1_000_003}}
	rc.Catalog.Current().KeptAtMost = nil
	putState(t, rc.Dir, datadir.AsideDir, "7-2")
	if err := rc.record(former.Doubt(r, outvote.Timeline{Reigns: reigns[:1], Revision: 21})); err != nil {
		t.Fatal(err)
	}
	tidy(t, rc, primary{Revision: 1_000_030, Reigns: reigns})
	if !exists(rc.asideDir(r)) || !rc.ledger().Doubts(r) {
		t.Errorf("the data is there: %t, and the list is %+v", exists(rc.asideDir(r)), rc.ledger())
	}
}

// The failover's source was lost, and another node's spare had less.
func TestASpareIsListedAfterALaterRecovery(t *testing.T) {
	rc, r := afterFailover(t), datadir.ReplicaID{Shard: 7, Replica: 2}
	putState(t, rc.Dir, datadir.AsideDir, "7-2")
	if err := rc.follow(rc.Catalog.Current()); err != nil || len(rc.ledger().In(former.Spare)) != 1 {
		t.Fatal(err, rc.ledger())
	}
	rc.Catalog.Current().Groups[0].Origin.Formers = []uint64{7, 20}
	tidy(t, rc, primary{})
	if !exists(rc.asideDir(r)) || len(rc.ledger().In(former.Lost)) != 1 || len(rc.ledger().In(former.Spare)) > 0 {
		t.Errorf("the data is there: %t, and the list is %+v", exists(rc.asideDir(r)), rc.ledger())
	}
}

// Its node was away, so nothing has compared it before the failover.
func TestAFailoverKeepsAnOutvotedCopyThatWasInItsPlace(t *testing.T) {
	rc, r := afterFailover(t), datadir.ReplicaID{Shard: 7, Replica: 2}
	putState(t, rc.Dir, datadir.GroupsDir, "7-2")
	part, err := rc.Replicas.OpenOffline(t.Context(), "bank", filepath.Join(rc.Dir.Path, datadir.GroupsDir, "7-2"), nil)
	if err != nil {
		t.Fatal(err)
	}
	elected := entry.Assign{TimeMillis: 100, Task: policy.TaskPrimary, Holder: 1, Epoch: 1, Reason: entry.ReasonNormal}
	if err := errors.Join(part.Apply([]entry.Raw{{Index: 1, Cmd: entry.Encode(&elected)}}), part.Flush(), part.Close()); err != nil {
		t.Fatal(err)
	}
	tidy(t, rc, primary{Revision: 1_000_030, Reigns: []outvote.Reign{{Epoch: 1, SinceMillis: 200}}})
	if list := rc.ledger(); !exists(rc.asideDir(r)) || len(list.In(former.Lost)) != 1 {
		t.Errorf("the data is there: %t, and the list is %+v", exists(rc.asideDir(r)), list)
	}
}

func TestAnOutvotedSpareIsNoSourceOfARecovery(t *testing.T) {
	rc, r := afterFailover(t), datadir.ReplicaID{Shard: 7, Replica: 2}
	cat := rc.Catalog.Current()
	cat.AllReplicas = []catalog.Replica{{Group: "bank", Node: 1, ID: 1, Kind: catalog.KindData}}
	putState(t, rc.Dir, datadir.AsideDir, "7-2")
	part, err := rc.Replicas.OpenOffline(t.Context(), "bank", rc.asideDir(r), nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(part.Apply([]entry.Raw{{Index: 1}}), part.Flush(), part.Close(), rc.follow(cat)); err != nil {
		t.Fatal(err)
	}
	if found, err := rc.Replaced(t.Context(), "bank"); found == nil {
		t.Fatal("a sound spare is not offered:", err)
	}
	if err := rc.keep(former.Unconfirmed("bank", r, 0), errNotShared); err != nil {
		t.Fatal(err)
	}
	if found, err := rc.Replaced(t.Context(), "bank"); found != nil || err != nil {
		t.Errorf("it is offered: %+v, %v", found, err)
	}
}
