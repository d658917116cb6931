package reconcile

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/replica"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

func TestARebuildThatFailsDoesNotStopTheNext(t *testing.T) {
	cat := &catalog.Catalog{}
	for i, name := range []string{"first", "next"} {
		cat.Groups = append(cat.Groups, catalog.Group{Name: name, Shard: uint64(20 + i), Origin: &catalog.Origin{NodeID: 1, Shard: uint64(10 + i)}})
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: name, Node: 1, ID: 1, FirstID: 1, Kind: catalog.KindData})
	}
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: cat}))
	rc.Self.Config.Overrides.Halt = func(string) bool { return true }
	if err := rc.rebuildGroups(t.Context()); err == nil || !strings.Contains(err.Error(), "group first") || !strings.Contains(err.Error(), "group next") {
		t.Errorf("got %v, want an attempt for each group", err)
	}
}

// rebuiltFrom returns a catalog in which this node rebuilds bank from replica 1 of shard 7.
func rebuiltFrom() *catalog.Catalog {
	return &catalog.Catalog{
		Nodes:       []catalog.Node{{ID: 1}},
		Groups:      []catalog.Group{{Name: "bank", Shard: 8, Origin: &catalog.Origin{NodeID: 1, Shard: 7, Replica: 1, Formers: []uint64{7}}}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: 1, ID: 1, FirstID: 1, Kind: catalog.KindData}},
	}
}

// putState makes a folder that stands for a state.
func putState(t *testing.T, dir *datadir.Dir, in, name string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Join(dir.Path, datadir.GroupsDir), 0o700), os.MkdirAll(filepath.Join(dir.Path, in, name, "data"), 0o700)); err != nil {
		t.Fatal(err)
	}
}

// The catalog may get the group in the middle of a round, so the rebuild can't rely on an earlier step.
func TestARebuildNeverStartsWithoutItsSource(t *testing.T) {
	for _, in := range []string{datadir.GroupsDir, datadir.RestoresDir, datadir.AsideDir, "elsewhere"} {
		rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: rebuiltFrom()}))
		putState(t, rc.Dir, in, "7-1")
		opens := false
		rc.Self.Config.Overrides.Halt = func(step string) bool { opens = step == "tail of bank"; return true }
		err := rc.rebuildGroups(t.Context())
		if want := in != "elsewhere"; opens != want || rc.Dir.Has(7, 1) != want || errors.Is(err, os.ErrNotExist) == want {
			t.Errorf("a source in %s: it is opened: %t, it is in place: %t, error %v", in, opens, rc.Dir.Has(7, 1), err)
		}
	}
}

// A later replica of the old shard is set aside before the rebuild has taken its source.
func TestAWipeKeepsTheSourceOfARebuild(t *testing.T) {
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{}, latest: rebuiltFrom()}))
	putState(t, rc.Dir, datadir.AsideDir, "7-1")
	putState(t, rc.Dir, datadir.GroupsDir, "7-2")
	if err := rc.wipeRemoved(t.Context()); err != nil {
		t.Fatal(err)
	}
	if aside, err := rc.Dir.Aside(7); !slices.Equal(aside, []datadir.ReplicaID{{Shard: 7, Replica: 1}, {Shard: 7, Replica: 2}}) {
		t.Errorf("%v are set aside, want both: %v", aside, err)
	}
}

// seeded is an empty set whose seeds are the origins of all groups.
type seeded struct {
	noReplicas
	rc   *Reconciler
	logs *txlog.Host
}

func (s seeded) Logs() *txlog.Host              { return s.logs }
func (seeded) Diverged(datadir.ReplicaID) bool  { return false }
func (seeded) ForgetEvidence(datadir.ReplicaID) {}
func (seeded) IsSeed(cat *catalog.Catalog, r datadir.ReplicaID) bool {
	return slices.ContainsFunc(cat.Groups, func(g catalog.Group) bool {
		return g.Origin != nil && g.Origin.Shard == r.Shard && g.Origin.Replica == r.Replica
	})
}

// withLogs gives a reconciler a real host of logs, which knows none of the shards of these tests.
func withLogs(t *testing.T, rc *Reconciler) *Reconciler {
	t.Helper()
	rc.Replicas = seeded{rc: rc, logs: txlogtest.Start(t, 1, txlogtest.Options{}).Host(0)}
	return rc
}

func (s seeded) OpenOffline(ctx context.Context, group, dir string, diverged func(partition.Finding)) (*partition.Partition, error) {
	return (&replica.Set{Deps: replica.Deps{Self: s.rc.Self}}).OpenOffline(ctx, group, dir, diverged)
}

func TestAnEmptyFolderIsNoSource(t *testing.T) {
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: rebuiltFrom()}))
	if err := os.MkdirAll(filepath.Join(rc.Dir.Path, datadir.GroupsDir, "7-1"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := rc.rebuildGroups(t.Context()); !errors.Is(err, os.ErrNotExist) || rc.Dir.Has(8, 1) {
		t.Errorf("got %v, and the group has a state: %t", err, rc.Dir.Has(8, 1))
	}
}

// Starting such a replica reports the loss.
func TestAStateThatIsLostAfterItsRebuildIsNotRebuiltAgain(t *testing.T) {
	cat := rebuiltFrom()
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: cat}))
	if err := rc.Replicas.Logs().Begin(8, 1, 5, 1); err != nil {
		t.Fatal(err)
	}
	if rc.awaitsRebuild(cat, cat.Groups[0]) {
		t.Error("it waits for a source that was used up")
	}
	if putState(t, rc.Dir, datadir.GroupsDir, "7-1"); !rc.awaitsRebuild(cat, cat.Groups[0]) {
		t.Error("a rebuild that a crash interrupted is not continued")
	}
}

// The wipe is the first step to hear of a failover. Only this site had the group.
func TestAWipeKeepsWhatAFailoverLeftBehind(t *testing.T) {
	for _, in := range []string{datadir.GroupsDir, datadir.AsideDir} {
		after := &catalog.Catalog{Nodes: []catalog.Node{{ID: 1}}}
		after.Sites.Era = 1
		rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{Nodes: after.Nodes}, latest: after}))
		before := rc.Catalog.Current()
		before.Groups, before.AllReplicas = []catalog.Group{{Name: "bank", Shard: 7}}, rebuiltFrom().AllReplicas
		rc.stored.Store(&former.Ledger{Groups: map[uint64]string{}})
		putState(t, rc.Dir, in, "7-1")
		putState(t, rc.Dir, in, "9-1") // no catalog knows it, so the wipe catches up; the lost one may have known it
		if err := rc.wipeRemoved(t.Context()); err != nil {
			t.Fatal(err)
		}
		for shard, want := range map[uint64]int{7: 1, 9: 1} {
			if aside, err := rc.Dir.Aside(shard); len(aside) != want {
				t.Errorf("from %s: %v of shard %d is set aside, want %d replicas: %v", in, aside, shard, want, err)
			}
		}
	}
}
