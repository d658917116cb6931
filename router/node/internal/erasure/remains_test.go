package erasure

import (
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

func TestForksAreListedIfTheyHaveAnEarlierState(t *testing.T) {
	cat := &catalog.Catalog{}
	fork := func(name, source string, revision uint64, noHistory, exists bool) {
		from := api.Recovered{Backup: prose.RecordingOf + source, Revision: revision, NoHistory: noHistory}
		cat.Recoveries = append(cat.Recoveries, catalog.Recovery{Group: name, Recovered: from})
		if exists {
			cat.Groups = append(cat.Groups, catalog.Group{Name: name})
		}
	}
	fork("grandchild", "deleted", 99, true, true)
	fork("deleted", "clinic", 5, false, false)
	fork("bare-early", "clinic", 9, true, true)
	fork("bare-late", "clinic", 10, true, true)
	fork("with-past", "clinic", 19, false, true)
	fork("after", "clinic", 20, false, true)
	fork("of-clean", "after", 30, false, true)
	fork("unrelated", "shop", 1, false, true)
	fork("clinic", "clinic", 1, false, true)
	got := forksOf(cat, "clinic", engine.Erasure{Mark: 10, ReadyRevision: 20})
	if want := []string{"grandchild", "bare-early", "with-past"}; !slices.Equal(got.existing, want) {
		t.Errorf("got %v, want %v", got.existing, want)
	}
}

func TestTooManyPlacesAreNotDroppedSilently(t *testing.T) {
	unnamed := place{Kind: api.RemainsUnnamed}
	if got := limited(make([]place, maxPlaces), true); slices.Contains(got, unnamed) {
		t.Error("all places fit, but the list says otherwise")
	}
	if got := limited(make([]place, maxPlaces+5), true); len(got) != maxPlaces+1 || got[maxPlaces] != unnamed {
		t.Errorf("too many places became %v", got)
	}
	if got := limited(nil, false); !slices.Equal(got, []place{unnamed}) {
		t.Errorf("an incomplete search became %v", got)
	}
}

func TestAnErasureRemembersNoStatement(t *testing.T) {
	run := placeOf(engine.LeftUnfinishedRuns, "delete from people where name = 'Ann'")
	remembered, err := placesOf(engine.Erasure{Places: beginning{Places: []place{run}}.encode()}, nil)
	if err != nil || !slices.Equal(remembered, []place{{Kind: engine.LeftUnfinishedRuns}}) {
		t.Fatalf("it remembers %+v, %v", remembered, err)
	}
	finished := []api.Remainder{{Kind: engine.LeftFinishedRuns, Name: "a statement"}}
	if got := addPlaces(finished, remembered); len(got) != 1 {
		t.Errorf("the run is listed twice: %+v", got)
	}
	if got := addPlaces(nil, remembered); len(got) != 1 || got[0].Do == "" {
		t.Errorf("a run that has ended is listed as %+v", got)
	}
}

func TestARevisionFindsTheFirstErasureThatCoversIt(t *testing.T) {
	all := engine.Erasures{Done: engine.Erasure{Mark: 10}, Ready: engine.Erasure{Mark: 20}, Waiting: []engine.Erasure{{Mark: 30}, {Mark: 40}}}
	for revision, want := range map[uint64]uint64{0: 40, 1: 10, 10: 10, 11: 20, 30: 30, 31: 40, 41: 0} {
		if got := covering(all, revision).Mark; got != want {
			t.Errorf("revision %d: the mark %d, want %d", revision, got, want)
		}
	}
}
