package salvage

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
)

func TestTheBestCopyHasTheLatestTerm(t *testing.T) {
	on := func(node string, last, term uint64) foundCopy {
		return foundCopy{SetAside: api.SetAside{Node: node, ID: "2", Last: last}, Term: term}
	}
	unreadable := on("a", 0, 0)
	unreadable.Error = "damaged"
	for name, copies := range map[string][]foundCopy{
		"a deposed primary has more":      {on("a", 12, 3), on("best", 11, 4)},
		"a follower lags":                 {on("a", 10, 4), on("best", 11, 4)},
		"one of an unknown term has more": {on("a", 10, 3), on("best", 11, 0)},
		"one of an unknown term has less": {on("a", 12, 3), on("b", 10, 0), on("best", 11, 4)},
		"one can't be read":               {unreadable, on("b", 12, 3), on("best", 11, 4)},
	} {
		if sortCopies(copies); copies[0].Node != "best" {
			t.Errorf("%s: the first is %+v", name, copies[0])
		}
	}
}

// The source's primary was deposed after revision 100, and its copy had three more.
func TestTheListBeginsWhereTheHistoriesPart(t *testing.T) {
	first := outvote.Reign{Epoch: 1, First: 1}
	group := outvote.Timeline{Reigns: []outvote.Reign{first, {Epoch: 1_000_002, First: 1_000_104}}, Revision: 1_000_104}
	for secondBegins, want := range map[uint64]uint64{101: 100, 150: 103} {
		h := &heldCopy{}
		h.compared.Store(&comparison{parting: parting{kept: 103, continued: true}}) // in place of a plan
		h.timeline.Store(&outvote.Timeline{Reigns: []outvote.Reign{first, {Epoch: 2, First: secondBegins}}, Revision: 200})
		h.partFrom(group, &catalog.Catalog{})
		if kept, _ := h.kept(&catalog.Catalog{}); kept != want {
			t.Errorf("with a second primary from revision %d, the group has kept %d, want %d", secondBegins, kept, want)
		}
	}
}
