package catalog

import (
	"slices"
	"testing"
)

func TestIndexFindsGroupsAndReplicas(t *testing.T) {
	c := &Catalog{
		Nodes:       []Node{{ID: 2, Name: "a"}, {ID: 1, Name: "b"}},
		Groups:      []Group{{Name: "bank", Shard: 2}, {Name: "shop", Shard: 3}},
		AllReplicas: []Replica{{Group: "bank", Node: 1}, {Group: "shop", Node: 1}, {Group: "bank", Node: 2, Leaving: true}},
	}
	c.buildIndex()
	if g, ok := c.Group("shop"); !ok || g.Shard != 3 {
		t.Errorf("shop: %v, %v", g, ok)
	}
	if _, ok := c.Group("none"); ok {
		t.Error("found a group that doesn't exist")
	}
	if _, ok := c.Replica("shop", 2); ok {
		t.Error("found a replica that doesn't exist")
	}
	if got := c.Members("bank"); !slices.Equal(got, c.AllReplicas[:1]) {
		t.Errorf("members: %v", got)
	}
	if got := c.Replicas("bank"); !slices.Equal(got, []Replica{c.AllReplicas[2], c.AllReplicas[0]}) {
		t.Errorf("replicas, after a caller has filtered its result: %v", got)
	}
	changed := *c
	if c.CountOn(1) != 2 || changed.CountOn(1) != 2 {
		t.Errorf("node 1 has %d replicas with the index and %d without, want 2", c.CountOn(1), changed.CountOn(1))
	}
	changed.AllReplicas = nil
	if got := changed.Replicas("bank"); got != nil {
		t.Errorf("a changed copy has the original's replicas: %v", got)
	}
}
