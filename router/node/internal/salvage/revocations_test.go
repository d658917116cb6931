package salvage

import (
	"testing"
	"time"

	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
)

func TestOnlyATokenThatTheFormerCatalogHasSeenIsRevoked(t *testing.T) {
	type recoveries = map[int64]recovery
	ours := recoveries{1: {revision: 100, made: time.Unix(50, 0)}}
	for name, test := range map[string]struct {
		last, written uint64 // the former catalog's revision, and that of the token's row
		made          int64
		theirs        recoveries
		revoked       bool
	}{
		"made before":                     {last: 110, written: 90, made: 10, revoked: true},
		"made in the rest of the log":     {last: 110, written: 105, made: 20, revoked: true},
		"limited afterwards":              {last: 110, written: 1_000_105, made: 10, revoked: true},
		"made afterwards":                 {last: 110, written: 1_000_105, made: 50},
		"the former went on, cut off":     {last: 2_000_000, written: 1_000_105, made: 55},
		"the former is behind":            {last: 80, written: 90, made: 60},
		"the former was recovered before": {last: 1_000_200, written: 90, made: 10, theirs: recoveries{2: {revision: 80}}},
	} {
		former := &rights{Catalog: &catalog.Catalog{Revision: test.last}, now: time.Unix(60, 0), recoveries: test.theirs}
		present := &rights{
			Catalog:    &catalog.Catalog{},
			recoveries: ours,
			rows:       map[rowKey]right{{"callers", "id"}: {written: test.written, made: time.Unix(test.made, 0)}},
		}
		if lost, _ := lostRevocations(former, present, partingOf(former, present, false)); len(lost) > 0 != test.revoked {
			t.Errorf("%s: got %+v", name, lost)
		}
	}
}

// Both catalogs have used the same revisions, so only its time tells that the former one knew the token.
func TestNewLimitsDoNotSaveATokenThatAnOutvotedCatalogHasRevoked(t *testing.T) {
	shared := outvote.Reign{Epoch: 1, SinceMillis: 1000, First: 1}
	former := &rights{
		Catalog:  &catalog.Catalog{Revision: 30},
		now:      time.Unix(90, 0),
		timeline: outvote.Timeline{Reigns: []outvote.Reign{shared}, Revision: 30},
	}
	present := &rights{
		Catalog:  &catalog.Catalog{},
		timeline: outvote.Timeline{Reigns: []outvote.Reign{shared, {Epoch: 2, SinceMillis: 50_000, First: 21}}, Revision: 40},
		rows: map[rowKey]right{
			{"callers", "limited"}: {written: 25, made: time.Unix(10, 0)},
			{"callers", "new"}:     {written: 21, made: time.Unix(50, 0)},
		},
	}
	if lost, _ := lostRevocations(former, present, partingOf(former, present, true)); len(lost) != 1 || lost[0].key != "limited" {
		t.Errorf("got %+v", lost)
	}
}

// A full audit log drops its oldest entry for each new one, so the former catalog lacks the first ones.
func TestAnActionFromBeforeTheLossIsNoNewDecision(t *testing.T) {
	for revision, revoked := range map[uint64]bool{5: true, 1_000_105: false} {
		former := &rights{Catalog: &catalog.Catalog{Revision: 110}}
		present := &rights{
			Catalog:    &catalog.Catalog{},
			recoveries: map[int64]recovery{1: {revision: 100}},
			rows:       map[rowKey]right{{"roles", "clerk"}: {written: 4}},
			decisions:  map[string]decision{"id": {action: "put role clerk", revision: revision}},
		}
		if lost, _ := lostRevocations(former, present, partingOf(former, present, false)); len(lost) > 0 != revoked {
			t.Errorf("an action at revision %d: got %+v", revision, lost)
		}
	}
}

func TestARememberedActionThatTheFormerCatalogKnowsIsNoNewDecision(t *testing.T) {
	former := &rights{decisions: map[string]decision{"id": {action: "put role clerk", revision: 200}}}
	present := &rights{remembered: map[string]uint64{"put role clerk": 200, "put task a": 210}}
	if got := newDecisions(former, present, parting{kept: 198, seen: 205}); len(got) != 1 || got["put task a"] != 210 {
		t.Errorf("got %v", got)
	}
	if got := newDecisions(former, present, parting{kept: 198, seen: 198}); len(got) != 2 {
		t.Errorf("got %v, although each catalog has its own revision 200", got)
	}
}
