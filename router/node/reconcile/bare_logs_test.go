package reconcile

import (
	"errors"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
)

// noSeeds is a set whose groups have all been rebuilt.
type noSeeds struct{ Replicas }

func (noSeeds) IsSeed(*catalog.Catalog, datadir.ReplicaID) bool { return false }

// No catalog here has a record of the recovery that left the log, like those of earlier releases.
func TestABareLogGoesWithItsGroup(t *testing.T) {
	deleted := &catalog.Catalog{Nodes: []catalog.Node{{ID: 1}}}
	log := datadir.ReplicaID{Shard: 7, Replica: 1}
	listed := []former.Copy{{State: former.Lost, Cause: former.Abandoned, Group: "bank", Of: log}}
	listedSource := []former.Copy{{State: former.Lost, Cause: former.Abandoned, Group: "bank", Of: datadir.ReplicaID{Shard: 7}}}
	for _, tt := range []struct {
		name          string
		local, latest *catalog.Catalog
		copies        []former.Copy
		// hasOtherWork makes the round catch up for another copy's sake.
		hasOtherWork bool
		kept         bool
	}{
		{name: "deleted group", local: deleted, latest: deleted},
		{name: "deleted during the round", local: rebuiltFrom(), latest: deleted, hasOtherWork: true},
		{name: "only its shard is listed", local: deleted, latest: deleted, copies: listedSource},
		{name: "listed log", local: deleted, latest: deleted, copies: listed, kept: true},
		{name: "existing group", local: rebuiltFrom(), latest: rebuiltFrom(), kept: true},
		{name: "catalog is behind", local: deleted, latest: rebuiltFrom(), kept: true},
		{name: "no majority", local: deleted, kept: true},
		{name: "unknown node", local: deleted, latest: &catalog.Catalog{}, kept: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: tt.local, latest: tt.latest}))
			rc.Replicas = noSeeds{rc.Replicas}
			rc.stored.Store(&former.Ledger{Copies: tt.copies})
			if err := rc.Replicas.Logs().Begin(log.Shard, log.Replica, 5, 1); err != nil {
				t.Fatal(err)
			}
			if tt.hasOtherWork {
				putState(t, rc.Dir, datadir.GroupsDir, "9-1")
			}
			if err := rc.wipeRemoved(t.Context()); (err != nil) != (tt.latest == nil) {
				t.Errorf("got error %v", err)
			}
			if kept := rc.Replicas.Logs().HasData(log.Shard, log.Replica); kept != tt.kept {
				t.Errorf("the log is kept: %t, want %t", kept, tt.kept)
			}
		})
	}
}

// differing is a set that has evidence against all of its replicas.
type differing struct{ noSeeds }

func (differing) Diverged(datadir.ReplicaID) bool { return true }

// A recovery lists the log of a copy that awaits its replacement, unless its state has taken that log.
func TestARecoveryListsNoLogThatAQuarantinedStateHas(t *testing.T) {
	r := datadir.ReplicaID{Shard: 7, Replica: 2}
	for _, tt := range []struct {
		name string
		// moved means that the state is in quarantine. noted means that the evidence says that it was moved there.
		outvoted, moved, noted bool
		kept                   bool
	}{
		{name: "outvoted", outvoted: true, moved: true, noted: true},
		{name: "crashed just after the move", outvoted: true, moved: true},
		{name: "discarded since", outvoted: true, noted: true},
		{name: "its state has vanished", outvoted: true, kept: true},
		{name: "it differed, and executed no further", moved: true, noted: true, kept: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: rebuiltFrom(), latest: rebuiltFrom()}))
			rc.Replicas = differing{noSeeds{rc.Replicas}}
			e := &datadir.Evidence{Group: "bank", Shard: r.Shard, Replica: r.Replica, Outvoted: tt.outvoted}
			if tt.noted {
				e.Data = rc.Dir.QuarantineDir(r)
			}
			if err := errors.Join(rc.Dir.SaveEvidence(e), rc.Replicas.Logs().Begin(r.Shard, r.Replica, 5, 1)); err != nil {
				t.Fatal(err)
			}
			if tt.moved {
				putState(t, rc.Dir, "checks", "7-2.data")
			}
			rc.stored.Store(&former.Ledger{Copies: []former.Copy{{State: former.Lost, Cause: former.Abandoned, Group: "bank", Of: r}}})

			if err := rc.wipeRemoved(t.Context()); err != nil {
				t.Fatal(err)
			}
			hasLog, isAside := rc.Replicas.Logs().HasData(r.Shard, r.Replica), exists(rc.asideDir(r))
			if hasLog != tt.kept || isAside != tt.kept {
				t.Errorf("the log is kept: %t, and set aside: %t, want %t", hasLog, isAside, tt.kept)
			}
			if has := exists(rc.Dir.QuarantineDir(r)); has != tt.moved {
				t.Errorf("the quarantined state exists: %t, want %t", has, tt.moved)
			}
		})
	}
}
