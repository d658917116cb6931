package site

import (
	"errors"
	"slices"
	"testing"

	"lockstep/router/api"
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
