package reconcile

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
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
		rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: &catalog.Catalog{Nodes: self}, latest: tt.latest}))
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

func (noSites) Fenced() string                 { return "" }
func (noSites) LastFailover() datadir.Failover { return datadir.Failover{} }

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

// A repeated removal takes a copy that neither the catalog nor the report has for one that never was.
func TestACopyIsReportedWhileItIsWiped(t *testing.T) {
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 1}}}
	rc := withLogs(t, newReconciler(t, openDir(t), &staleCatalog{local: cat, latest: cat}))
	putState(t, rc.Dir, datadir.GroupsDir, "7-1")
	var during []uint64
	rc.Self.Config.Overrides.Halt = func(string) bool { during, _ = rc.Leftovers(); return false }
	err := rc.wipeRemoved(t.Context())
	if after, _ := rc.Leftovers(); err != nil || len(during) != 1 || len(after) != 0 {
		t.Errorf("the report has %v, and then %v: %v", during, after, err)
	}
}
