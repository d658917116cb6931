package reconcile

import (
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/txlog"
)

// failedOver knows of a failover to the west, in which this node took part.
type failedOver struct{ Hooks }

func (failedOver) LastFailover() datadir.Failover {
	return datadir.Failover{Era: 1, Site: "west", Catalog: 1, Shard: catalog.RenewedShard, Nodes: []txlog.NodeID{1}}
}

// westCatalog has this node in the west, with a replica of each group.
func westCatalog(sites catalog.Sites, groups ...catalog.Group) *catalog.Catalog {
	cat := &catalog.Catalog{Sites: sites, Groups: groups, Nodes: []catalog.Node{{ID: 1, Labels: map[string]string{catalog.SiteLabel: "west"}}}}
	for _, g := range groups {
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: g.Name, Node: 1, ID: 1, Kind: catalog.KindData})
	}
	return cat
}

func shardsAfter(t *testing.T, catalogs ...*catalog.Catalog) former.Ledger {
	t.Helper()
	rc := newReconciler(t, openDir(t), nil)
	rc.Hooks = failedOver{}
	for _, cat := range catalogs {
		if err := rc.follow(cat); err != nil {
			t.Fatal(err)
		}
	}
	return rc.ledger()
}

// A site that is cut off ends its standby, and doesn't know that the standby has taken over.
func TestGroupsAreRecordedAfterTheStandbyHasEnded(t *testing.T) {
	list := shardsAfter(t,
		westCatalog(catalog.Sites{Active: "west", Standby: "east"}),
		westCatalog(catalog.Sites{}, catalog.Group{Name: "later", Shard: 7}),
		westCatalog(catalog.Sites{Active: "east", Standby: "west", Era: 1}))
	if len(list.In(former.Lost)) != 1 || list.In(former.Lost)[0].Group != "later" {
		t.Errorf("the list is %+v, want the later group as lost", list)
	}
}

// A node that restarts may work with the catalog that it has on disk, or with a new one that is still empty.
func TestAnOlderCatalogMakesTheListForgetNothing(t *testing.T) {
	sites := catalog.Sites{Active: "west", Standby: "east"}
	latest, older := westCatalog(sites, catalog.Group{Name: "later", Shard: 7}), westCatalog(sites)
	latest.Revision, older.Revision = 9, 8
	unnumbered := westCatalog(sites, latest.Groups...) // as in a list that has no revision
	for _, c := range [][2]*catalog.Catalog{{latest, older}, {unnumbered, {}}} {
		list := shardsAfter(t, c[0], c[1], westCatalog(catalog.Sites{Active: "east", Standby: "west", Era: 1}))
		if len(list.In(former.Lost)) != 1 {
			t.Errorf("after revision %d, the list is %+v, want the later group as lost", c[1].Revision, list)
		}
	}
}

// A spare is deleted without asking, so it must be of the shard that the group was rebuilt from.
func TestOnlyTheShardThatAFailoverKeptIsASpare(t *testing.T) {
	list := shardsAfter(t,
		westCatalog(catalog.Sites{Active: "east", Standby: "west"}, catalog.Group{Name: "bank", Shard: 7}, catalog.Group{Name: "shop", Shard: 8}),
		westCatalog(catalog.Sites{Active: "west", Standby: "east", Era: 1},
			catalog.Group{Name: "bank", Shard: 20, Origin: &catalog.Origin{Shard: 7}}, catalog.Group{Name: "shop", Shard: 21, Origin: &catalog.Origin{Shard: 9}}))
	spare, lost := list.In(former.Spare), list.In(former.Lost)
	if len(spare) != 1 || spare[0].Of.Shard != 7 || len(lost) != 1 || lost[0].Of.Shard != 8 {
		t.Errorf("the list is %+v", list)
	}
}

type renewing struct {
	Catalog
	pending *datadir.Renewal
}

func (c *renewing) PendingRenewal() *datadir.Renewal { return c.pending }
func (c *renewing) EndRenewal()                      { c.pending = nil }

func TestAFailoverEndsAnEarlierRebuildOfTheCatalog(t *testing.T) {
	cat := &renewing{pending: &datadir.Renewal{Catalog: 1, Shard: catalog.RenewedShard + 1}}
	rc := newReconciler(t, openDir(t), cat)
	rc.Hooks, rc.Dir.Identity.Renewal = failedOver{}, cat.pending
	if err := rc.renewCatalog(t.Context()); err != nil || cat.pending != nil || rc.Dir.Identity.Renewal != nil {
		t.Errorf("got %v, and the order is still %+v", err, cat.pending)
	}
}

// The rebuild looks for its source under the node's present identity.
func TestANodeKeepsItsCatalogWhileItRebuildsIt(t *testing.T) {
	rc := newReconciler(t, openDir(t), &renewing{pending: &datadir.Renewal{Catalog: 2}})
	rc.Replicas = nil // nothing may be stopped or started
	if err := rc.rejoinSystem(t.Context()); err != nil {
		t.Error(err)
	}
}

// A deletion and a lost creation look alike in the new catalog. Only its incarnation tells them apart.
func TestOnlyACatalogThatWentBackLosesCopies(t *testing.T) {
	before := westCatalog(catalog.Sites{}, catalog.Group{Name: "new", Shard: 7}, catalog.Group{Name: "moved", Shard: 8})
	after := westCatalog(catalog.Sites{}, before.Groups[1])
	after.AllReplicas, after.Revision = nil, 1
	if list := shardsAfter(t, before, after); len(list.In(former.Lost)) != 0 {
		t.Errorf("after a deletion and a removal, the list is %+v", list)
	}
	after.Incarnation = 1
	if list := shardsAfter(t, before, after).In(former.Lost); len(list) != 2 || list[0].ID() != "7" || list[1].ID() != "8-1" {
		t.Errorf("after a recovery, the list is %+v", list)
	}
}
