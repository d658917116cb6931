package outvote

import "testing"

func TestOnlyTimelinesThatPartContradictEachOther(t *testing.T) {
	a, b, other, c := Reign{1, 100, 1}, Reign{2, 200, 11}, Reign{2, 300, 8}, Reign{3, 400, 20}
	at := func(revision uint64, reigns ...Reign) Timeline { return Timeline{reigns, revision} }
	for name, test := range map[string]struct {
		own, primary Timeline
		contradicts  bool
		shares       uint64
	}{
		"behind":                  {at(10, a), at(30, a, b, c), false, 10},
		"ahead":                   {at(30, a, b, c), at(12, a, b), false, 12},
		"forgotten":               {at(10, a), at(30, c), false, 0},
		"no answer":               {at(10, a), Timeline{}, false, 0},
		"before format 8":         {at(15, Reign{1, 100, 0}), at(30, Reign{1, 100, 0}, Reign{2, 200, 0}), false, 0},
		"one more transaction":    {at(11, a), at(30, a, b), true, 10},
		"an election of its own":  {at(7, a, other), at(30, a, b), true, 7},
		"the primary has no more": {at(9, a, other), at(10, a), true, 7},
	} {
		if got, shares := test.own.Contradicts(test.primary), test.own.Shares(test.primary); got != test.contradicts || shares != test.shares {
			t.Errorf("%s: got %t and revision %d", name, got, shares)
		}
	}
}
