package former

import (
	"testing"

	"lockstep/router/node/catalog"
)

// An outvoted catalog and the present one have each given shard 7 to a group of their own.
func TestListedDataKeepsTheNameOfItsGroup(t *testing.T) {
	ledger := Ledger{Version: Version{Catalog: 1}, Groups: map[uint64]string{7: "mine"}, Data: map[uint64]uint64{7: 2}}
	theirs := catalog.Group{Name: "theirs", Shard: 8, Origin: &catalog.Origin{Shard: 7, Formers: []uint64{7}}}
	cat := &catalog.Catalog{Incarnation: 1, Nodes: []catalog.Node{{ID: self}}, Groups: []catalog.Group{theirs}}
	next, _ := ledger.Follow(News{View: View{Catalog: cat, Self: self}})
	if c, _ := next.Listed("7"); c.Group != "mine" {
		t.Errorf("the data is listed as %+v", c)
	}
}
