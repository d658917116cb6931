package salvage

import (
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
)

// timelineFrom returns a timeline whose reigns have ten revisions each. Two histories have different primaries.
func timelineFrom(epoch uint64, reigns int, history int64) outvote.Timeline {
	var t outvote.Timeline
	for range reigns {
		t.Reigns = append(t.Reigns, outvote.Reign{Epoch: epoch, SinceMillis: history, First: 10*epoch + 1})
		epoch++
		t.Revision = 10 * epoch
	}
	return t
}

// rivals returns two timelines that have parted before all that they remember, and have met again.
func rivals() (own, group outvote.Timeline) {
	own, group = timelineFrom(5, engine.AssignmentsKept, 1), timelineFrom(5, engine.AssignmentsKept, 1)
	own.Reigns[0].SinceMillis = 2
	return own, group
}

func TestNothingCountsAsKeptIfCatalogsHavePartedSomewhere(t *testing.T) {
	own, rival := rivals()
	for name, tt := range map[string]struct {
		group    outvote.Timeline
		theirs   map[int64]recovery
		outvoted bool
		kept     uint64
	}{
		"they have parted":                {group: rival},
		"both were recovered":             {group: rival, theirs: map[int64]recovery{2: {revision: 40}}, kept: 40},
		"a plain recovery":                {group: own, kept: 300},
		"the difference may be forgotten": {group: own, outvoted: true},
	} {
		former := &rights{
			Catalog:    &catalog.Catalog{Revision: own.Revision},
			now:        time.Unix(90, 0),
			timeline:   own,
			recoveries: tt.theirs,
			decisions:  map[string]decision{"id": {action: "delete role clerk", revision: 35}},
		}
		present := &rights{
			Catalog:    &catalog.Catalog{},
			timeline:   tt.group,
			recoveries: map[int64]recovery{1: {revision: 300}},
			rows:       map[rowKey]right{{"callers", "revoked"}: {written: 20, made: time.Unix(50, 0)}},
		}
		p := partingOf(former, present, tt.outvoted)
		if p.surelyKept() != tt.kept || p.isUnknown != (tt.kept == 0) {
			t.Errorf("%s: got %+v, want that it has kept %d", name, p, tt.kept)
		}
		if actions := lostActions(former, present, p); (len(actions) == 1) != p.isUnknown {
			t.Errorf("%s: the lost actions are %q", name, actions)
		}
		if lost, _ := lostRevocations(former, present, p); len(lost) != 1 {
			t.Errorf("%s: got %+v, want that the token is revoked again", name, lost)
		}
	}
}

// The present role may be the later decision, so the former one could give rights back.
func TestAnUnknownPartingChangesNoRole(t *testing.T) {
	k := rowKey{"roles", "clerk"}
	former := &rights{Catalog: &catalog.Catalog{}, rows: map[rowKey]right{k: {written: 20, document: "wide"}}}
	present := &rights{Catalog: &catalog.Catalog{}, rows: map[rowKey]right{k: {revision: 200, written: 200, document: "narrow"}}}
	p := parting{kept: 300, seen: 300, isUnknown: true}
	if lost, _ := lostRevocations(former, present, p); len(lost) != 1 || lost[0].steps != nil {
		t.Errorf("got %+v, want only a report", lost)
	}
}

// The former catalog lacks a role. Its audit log tells whether it can have forgotten the role's creation.
func TestAnUnknownPartingDeletesOnlyARoleThatMayBeOld(t *testing.T) {
	for oldestAction, isDeleted := range map[uint64]bool{10: false, 250: true} {
		former := &rights{Catalog: &catalog.Catalog{}, decisions: map[string]decision{"theirs": {action: "put task a", revision: oldestAction}}}
		present := &rights{
			Catalog:   &catalog.Catalog{},
			rows:      map[rowKey]right{{"roles", "clerk"}: {written: 200}},
			decisions: map[string]decision{"ours": {action: "put role clerk", revision: 200}},
		}
		lost, _ := lostRevocations(former, present, parting{kept: 300, seen: 300, isUnknown: true})
		if (len(lost) == 1) != isDeleted {
			t.Errorf("with an audit log from revision %d: got %+v", oldestAction, lost)
		}
	}
}

func TestAnOutvotedCatalogWithAnUnknownPartingRevokesNoLaterToken(t *testing.T) {
	own, rival := rivals()
	former := &rights{Catalog: &catalog.Catalog{Revision: own.Revision}, now: time.Unix(90, 0), timeline: own}
	present := &rights{Catalog: &catalog.Catalog{}, timeline: rival, rows: map[rowKey]right{{"callers", "admin"}: {written: 55, made: time.Unix(50, 0)}}}
	p := partingOf(former, present, true)
	if lost, _ := lostRevocations(former, present, p); len(lost) > 0 || !p.isUnknown {
		t.Errorf("got %+v and %+v, want only a warning", lost, p)
	}
}

func TestTheListHasEverythingIfHistoriesHavePartedSomewhere(t *testing.T) {
	own, rival := rivals()
	for name, tt := range map[string]struct {
		group outvote.Timeline
		want  uint64
	}{
		"they have parted":        {rival, 0},
		"the group has forgotten": {timelineFrom(100, engine.AssignmentsKept, 1), 300},
		"no answer":               {outvote.Timeline{}, 300},
	} {
		h := &heldCopy{}
		h.compared.Store(&comparison{parting: parting{kept: 300, continued: true}}) // in place of a plan
		h.timeline.Store(&own)
		h.partFrom(tt.group, &catalog.Catalog{})
		if kept, _ := h.kept(&catalog.Catalog{}); kept != tt.want {
			t.Errorf("%s: the group has kept %d, want %d", name, kept, tt.want)
		}
		if got := h.partsAtUnknownPlace(); got != (tt.want == 0) {
			t.Errorf("%s: that the place is unknown is %t", name, got)
		}
	}
}

func TestTheSearchForPartsKnowsWhatTimelinesHide(t *testing.T) {
	own, rival := rivals()
	young, full := timelineFrom(3, 5, 1), timelineFrom(5, engine.AssignmentsKept, 1)
	recovered := timelineFrom(5, engine.AssignmentsKept, 1)
	recovered.Reigns[0].First = 0
	for name, tt := range map[string]struct {
		own, group outvote.Timeline
		differed   bool
		equal      uint64
		want       bool
	}{
		"they have parted somewhere":          {own: own, group: rival, want: true},
		"a recovery was long ago":             {own: young, group: timelineFrom(100, engine.AssignmentsKept, 1)},
		"it was outvoted long ago":            {own: young, group: timelineFrom(100, engine.AssignmentsKept, 1), differed: true, want: true},
		"the group has forgotten the parting": {own: young, group: full, differed: true, equal: 40, want: true},
		"the copy has forgotten the parting":  {own: full, group: young, differed: true, equal: 40, want: true},
		"the oldest reign has no revision":    {own: full, group: recovered, differed: true, equal: 50, want: true},
		"both remember the parting":           {own: timelineFrom(3, 20, 1), group: full, differed: true, equal: 50},
		"neither has forgotten anything":      {own: young, group: young, differed: true},
	} {
		h := &heldCopy{}
		h.Differed, h.Equal = tt.differed, tt.equal
		if got := h.mayPartUnseen(tt.own, tt.group); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
