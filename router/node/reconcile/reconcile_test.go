package reconcile

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

func TestOnlyACurrentCatalogWipesData(t *testing.T) {
	self := []catalog.Node{{ID: 1}}
	for _, tt := range []struct {
		name   string
		latest *catalog.Catalog
		kept   bool
	}{
		{"no majority", nil, true},
		{"unknown node", &catalog.Catalog{}, true},
		{"existing group", &catalog.Catalog{Nodes: self, Groups: []catalog.Group{{Name: "bank", Shard: 7}}}, true},
		{"deleted group", &catalog.Catalog{Nodes: self}, false},
	} {
		rc := newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{Nodes: self}, latest: tt.latest})
		data := filepath.Join(rc.Dir.Path, datadir.AsideDir, "7-1")
		if err := os.MkdirAll(data, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := rc.wipeRemoved(t.Context()); (err != nil) != (tt.latest == nil) {
			t.Errorf("%s: got error %v", tt.name, err)
		}
		if _, err := os.Stat(data); (err == nil) != tt.kept {
			t.Errorf("%s: got %v, want kept = %t", tt.name, err, tt.kept)
		}
	}
}

func TestAFormerShardStaysClosedAfterARestart(t *testing.T) {
	dir := openDir(t)
	rebuilt := &catalog.Catalog{Groups: []catalog.Group{{Name: "bank", Shard: 8, Origin: &catalog.Origin{Shard: 7}}}}
	if err := newReconciler(t, dir, nil).saveFormers(rebuilt); err != nil {
		t.Fatal(err)
	}
	rc := newReconciler(t, dir, &staleCatalog{local: &catalog.Catalog{
		Version: 1, Nodes: []catalog.Node{{ID: 1}}, Groups: []catalog.Group{{Name: "bank", Shard: 7}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: 1, ID: 1, Kind: catalog.KindData}},
	}})
	if err := rc.startMissing(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := rc.Unready(); len(got) != 1 || !strings.Contains(got[0].Detail, "was rebuilt") {
		t.Errorf("got %+v, want the rebuild as the only reason", got)
	}
}

func TestARebuildThatFailsDoesNotStopTheNext(t *testing.T) {
	cat := &catalog.Catalog{}
	for i, name := range []string{"first", "next"} {
		cat.Groups = append(cat.Groups, catalog.Group{Name: name, Shard: uint64(20 + i), Origin: &catalog.Origin{NodeID: 1, Shard: uint64(10 + i)}})
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: name, Node: 1, ID: 1, FirstID: 1, Kind: catalog.KindData})
	}
	rc := newReconciler(t, openDir(t), &staleCatalog{local: cat})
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
		rc := newReconciler(t, openDir(t), &staleCatalog{local: rebuiltFrom()})
		putState(t, rc.Dir, in, "7-1")
		opens := false
		rc.Self.Config.Overrides.Halt = func(step string) bool { opens = step == "tail of bank"; return true }
		err := rc.rebuildGroups(t.Context())
		if want := in != "elsewhere"; opens != want || rc.Dir.Has(7, 1) != want || errors.Is(err, os.ErrNotExist) == want {
			t.Errorf("a source in %s: it is opened: %t, it is in place: %t, error %v", in, opens, rc.Dir.Has(7, 1), err)
		}
	}
}

// The wipe is the first step to hear of the recovery, and sets a later replica of the old shard aside.
func TestAWipeKeepsTheSourceOfARebuild(t *testing.T) {
	rc := newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{}, latest: rebuiltFrom()})
	rc.Replicas = seeded{logs: txlogtest.Start(t, 1, txlogtest.Options{}).Host(0)}
	putState(t, rc.Dir, datadir.AsideDir, "7-1")
	putState(t, rc.Dir, datadir.GroupsDir, "7-2")
	if err := rc.wipeRemoved(t.Context()); err != nil {
		t.Fatal(err)
	}
	if !rc.Dir.Has(7, 1) || rc.Dir.Has(7, 2) {
		t.Errorf("the source is in place: %t, and so is the other replica: %t", rc.Dir.Has(7, 1), rc.Dir.Has(7, 2))
	}
}

// seeded is an empty set whose seeds are the origins of all groups.
type seeded struct {
	noReplicas
	logs *txlog.Host
}

func (s seeded) Logs() *txlog.Host              { return s.logs }
func (seeded) Diverged(datadir.ReplicaID) bool  { return false }
func (seeded) ForgetEvidence(datadir.ReplicaID) {}
func (seeded) IsSeed(cat *catalog.Catalog, r datadir.ReplicaID) bool {
	return slices.ContainsFunc(cat.Groups, func(g catalog.Group) bool { return g.Origin.Shard == r.Shard && g.Origin.Replica == r.Replica })
}

func newReconciler(t *testing.T, dir *datadir.Dir, cat Catalog) *Reconciler {
	t.Helper()
	rc, err := New(Deps{Self: nodetest.Process(t), Dir: dir, Catalog: cat, Replicas: noReplicas{}, Hooks: noSites{}})
	if err != nil {
		t.Fatal(err)
	}
	return rc
}

// noReplicas is an empty set. It panics if a replica is started.
type noReplicas struct{ Replicas }

func (noReplicas) All() []*replica.Replica     { return nil }
func (noReplicas) Get(string) *replica.Replica { return nil }
func (noReplicas) Logs() *txlog.Host           { return new(txlog.Host) }

// staleCatalog returns local until it catches up with latest. Without latest it has no majority.
type staleCatalog struct {
	Catalog
	local, latest *catalog.Catalog
}

func (c *staleCatalog) Current() *catalog.Catalog { return c.local }

func (c *staleCatalog) CatchUp(context.Context) error {
	if c.latest == nil {
		return errors.New("no majority")
	}
	c.local = c.latest
	return nil
}

func openDir(t *testing.T) *datadir.Dir {
	t.Helper()
	dir, err := datadir.Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	return dir
}

type noSites struct{ Hooks }

func (noSites) Fenced() string { return "" }

type onlyCatalog struct {
	Replicas
	sys *replica.Replica
}

func (r onlyCatalog) System() *replica.Replica { return r.sys }

func TestAClosedCatalogDoesNotMakeTheLoopSpin(t *testing.T) {
	rc := newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{}})
	sys := &replica.Replica{State: nodetest.ClosedState(t, rc.Self)}
	rc.Replicas = onlyCatalog{sys: sys}
	began := time.Now()
	if rc.awaitChange(sys, 0, time.Minute); time.Since(began) < timing.Poll {
		t.Errorf("the next round begins after %v", time.Since(began))
	}
}

// The catalog on disk may lack a group that was created just before the node was killed.
func TestANodeIsNotReadyWithTheCatalogThatItFoundOnDisk(t *testing.T) {
	rc := newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{Version: 1, Nodes: []catalog.Node{{ID: 1}}}})
	if got := rc.Unready(); len(got) != 1 || got[0].Code != "starting" {
		t.Errorf("got %+v, want a node that is starting", got)
	}
	close(rc.opened)
	if got := rc.Unready(); len(got) != 0 {
		t.Errorf("got %+v after it has opened its copies", got)
	}
}
