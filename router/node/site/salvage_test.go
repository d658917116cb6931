package site

import (
	"slices"
	"testing"

	"lockstep/router/api"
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
