package site

import (
	"errors"
	"slices"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
)

func TestACompleteCopyIsPreferredUnlessItHasLess(t *testing.T) {
	found := []foundCopy{
		{SetAside: api.SetAside{Node: "n1", Error: "damaged", Incomplete: "damaged"}},
		{SetAside: api.SetAside{Node: "n2", Last: 4}},
		{SetAside: api.SetAside{Node: "n3", Last: 5, Incomplete: "a gap"}},
		{SetAside: api.SetAside{Node: "n4", Last: 5}},
	}
	slices.SortFunc(found, bestFirst)
	if got := found[0].Node + found[1].Node + found[2].Node + found[3].Node; got != "n4n3n2n1" {
		t.Errorf("the order is %s", got)
	}
}

// A fault may pass between the listing and the discard. The copy then has more than the operator saw.
func TestACopyThatHasGrownIsNotDiscarded(t *testing.T) {
	h := &heldCopy{LostCopy: reconcile.LostCopy{Shard: 7}, turn: make(chan struct{}, 1)}
	h.found.Store(&condition{last: 6})
	s, confirmed := &Salvager{Self: &process.Process{}, held: []*heldCopy{h}}, uint64(5)
	_, err := s.answer(t.Context(), salvageQuestion{Shard: 7, SalvageSpec: api.SalvageSpec{Through: &confirmed}, Discard: true})
	if p := (*api.Problem)(nil); !errors.As(err, &p) || p.Code != "changed" {
		t.Errorf("got %v", err)
	}
}

// A later recovery may keep less than the failover did, so the choice is made again each time.
func TestTheLatestCopyThatIsNoSpareStandsForItsShard(t *testing.T) {
	var all []*heldCopy
	for _, last := range []uint64{90, 100, 50} {
		h := &heldCopy{LostCopy: reconcile.LostCopy{Group: "bank", Shard: 7}}
		h.found.Store(&condition{last: last})
		all = append(all, h)
	}
	for _, h := range all {
		h.all = all
	}
	h := all[0]
	for _, c := range []struct{ kept, want uint64 }{{100, 90}, {95, 100}, {80, 90}} {
		h = h.forShard(&catalog.Catalog{
			Groups:     []catalog.Group{{Name: "bank", Incarnation: 1, Origin: &catalog.Origin{Formers: []uint64{7}}}},
			Recoveries: []catalog.Recovery{{Group: "bank", Recovered: api.Recovered{Revision: c.kept}}},
		})
		if got := h.found.Load().last; got != c.want {
			t.Errorf("the cluster keeps %d, and the copy with %d is offered, want %d", c.kept, got, c.want)
		}
	}
	if got := h.forShard(&catalog.Catalog{}).found.Load().last; got != 100 {
		t.Errorf("the group is deleted, and the copy with %d is offered, want 100", got)
	}
}
