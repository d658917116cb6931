package salvage

import (
	"context"
	"errors"
	"slices"
	"testing"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/replica"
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

// holding returns a salvager with copies of one shard of the group bank, latest first.
func holding(t *testing.T, found ...condition) *Salvager {
	var all []*heldCopy
	turn := make(chan struct{}, 1)
	for i := range found {
		h := &heldCopy{LostCopy: reconcile.LostCopy{Group: "bank", Shard: 7, Replica: uint64(len(found) - i), Dir: "aside"}, turn: turn}
		h.found.Store(&found[i])
		all = append(all, h)
	}
	for _, h := range all {
		h.all = all
	}
	return &Salvager{Self: nodetest.Process(t), held: all[:1]}
}

// A fault may pass between the listing and the discard. A copy then has more than the operator saw.
func TestACopyThatHasGrownIsNotDiscarded(t *testing.T) {
	s, confirmed := holding(t, condition{last: 5}, condition{last: 6}), uint64(5)
	_, err := s.answer(t.Context(), question{Shard: 7, Replica: 2, SalvageSpec: api.SalvageSpec{Through: &confirmed}, Discard: true})
	if p := (*api.Problem)(nil); !errors.As(err, &p) || p.Code != "changed" {
		t.Errorf("got %v", err)
	}
}

// dropping records the shard that is deleted.
type dropping struct {
	*reconcile.Reconciler
	shard uint64
}

func (d *dropping) DropLost(_ context.Context, shard uint64) error {
	d.shard = shard
	return nil
}

// The list hides a spare, so nobody can confirm its revision.
func TestASpareDoesNotStopADiscard(t *testing.T) {
	s, dropped := holding(t, condition{broken: "damaged"}, condition{last: 100}), &dropping{}
	s.Reconciler = dropped
	s.examine(t.Context(), keeping{revision: 100}.Current(), nil)
	_, err := s.answer(t.Context(), question{Shard: 7, Replica: 2, SalvageSpec: api.SalvageSpec{Through: new(uint64)}, Discard: true})
	if err != nil || dropped.shard != 7 {
		t.Errorf("got %v, and shard %d is deleted", err, dropped.shard)
	}
}

// keeping is a catalog whose bank was rebuilt from a revision of shard 7. With 0, it lacks the group.
type keeping struct {
	Catalog
	revision uint64
}

func (k keeping) Current() *catalog.Catalog {
	if k.revision == 0 {
		return &catalog.Catalog{}
	}
	return &catalog.Catalog{
		Groups:     []catalog.Group{{Name: "bank", Incarnation: 1, Origin: &catalog.Origin{Formers: []uint64{7}}}},
		Recoveries: []catalog.Recovery{{Group: "bank", Recovered: api.Recovered{Revision: k.revision}}},
	}
}

// A later recovery may keep less than the failover did, so the spares are found again each time.
func TestEachCopyThatMayHaveMoreThanTheClusterIsListed(t *testing.T) {
	const damaged = 0
	for _, test := range []struct {
		s    *Salvager
		want [][]uint64 // if the cluster keeps 100, then 95, then 80, and then nothing
	}{
		{holding(t, condition{last: 90}, condition{last: 100}, condition{last: 50}), [][]uint64{{90}, {100}, {90, 100}, {90, 100, 50}}},
		{
			holding(t, condition{broken: "damaged"}, condition{last: 100}),
			[][]uint64{{damaged}, {damaged, 100}, {damaged, 100}, {damaged, 100}},
		},
	} {
		for i, kept := range []uint64{100, 95, 80, 0} {
			test.s.Catalog = keeping{revision: kept}
			test.s.examine(t.Context(), test.s.Catalog.Current(), nil)
			a, err := test.s.answer(t.Context(), question{})
			var got []uint64
			for _, c := range a.Copies {
				got = append(got, c.Last)
			}
			if err != nil || !slices.Equal(got, test.want[i]) {
				t.Errorf("the cluster keeps %d, and the list has %v (%v), want %v", kept, got, err, test.want[i])
			}
		}
	}
}

// unreadable opens every state as one without a view.
type unreadable struct {
	keeping
	*replica.Set
	part *partition.Partition
}

func (unreadable) CatchUp(context.Context) error { return nil }

func (u unreadable) OpenOffline(context.Context, string, string, func(partition.Finding)) (*partition.Partition, error) {
	return u.part, nil
}

func TestAFormerCatalogWhoseRightsCannotBeReadIsKeptUntilItIsDiscarded(t *testing.T) {
	s, dropped := holding(t, condition{last: 5}), &dropping{}
	u := unreadable{part: nodetest.ClosedState(t, s.Self)}
	s.Catalog, s.Replicas, s.Reconciler, s.held[0].Group = u, u, dropped, catalog.SystemGroup
	s.examine(t.Context(), u.Current(), nil)
	if dropped.shard != 0 {
		t.Fatal("it is deleted without asking")
	}
	if _, err := s.answer(t.Context(), question{Shard: 7, Replica: 1, Discard: true}); err != nil || dropped.shard != 7 {
		t.Errorf("got %v, and shard %d is deleted", err, dropped.shard)
	}
}

func TestStatusIgnoresSetAsideDataThatIsDeletedByItself(t *testing.T) {
	s := holding(t, condition{last: 5}, condition{last: 6})
	s.held[0].spare.Store(true)
	var r monitor.NodeReport
	s.AddToReport(&r)
	if r.SetAside != 1 {
		t.Errorf("%d copies are reported", r.SetAside)
	}
}
