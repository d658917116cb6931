package outvote

import "testing"

func TestOnlyTimelinesThatPartContradictEachOther(t *testing.T) {
	a, b, other, c := reign(1, 100, 1), reign(2, 200, 11), reign(2, 300, 8), reign(3, 400, 20)
	for name, test := range map[string]struct {
		own, primary Timeline
		contradicts  bool
		shares       uint64
	}{
		"behind":                    {at(10, a), at(30, a, b, c), false, 10},
		"ahead":                     {at(30, a, b, c), at(12, a, b), false, 12},
		"forgotten":                 {at(10, a), at(30, c), false, 0},
		"no answer":                 {at(10, a), Timeline{}, false, 0},
		"before format 8":           {at(15, reign(1, 100, 0)), at(30, reign(1, 100, 0), reign(2, 200, 0)), false, 0},
		"recovered before format 8": {at(15, reign(1, 100, 0)), at(1_000_030, reign(1, 100, 0), reign(1_000_002, 200, 0)), false, 15},
		"one more transaction":      {at(11, a), at(30, a, b), true, 10},
		"an election of its own":    {at(7, a, other), at(30, a, b), true, 7},
		"the primary has no more":   {at(9, a, other), at(10, a), true, 7},
	} {
		if got, shares := test.own.Contradicts(test.primary), test.own.Shares(test.primary); got != test.contradicts || shares != test.shares {
			t.Errorf("%s: got %t and revision %d", name, got, shares)
		}
	}
}

func TestACopyIsASpareOnlyIfItsGroupIsKnownToHaveIt(t *testing.T) {
	a, b, c := reign(1, 100, 1), reign(2, 200, 11), reign(40, 400, 20)
	for name, test := range map[string]struct {
		own, group Timeline
		want       Verdict
	}{
		"behind":                     {at(10, a), at(30, a, b), Spare},
		"empty":                      {Timeline{}, Timeline{}, Spare},
		"the primary lags":           {at(12, a, b), at(11, a, b), Undecided},
		"no answer":                  {at(10, a), Timeline{}, Undecided},
		"no answer, before format 8": {Timeline{Reigns: []Reign{a}, Early: true}, Timeline{}, Spare},
		"one more transaction":       {at(11, a), at(30, a, b), Keep},
		"too many elections":         {at(10, a), at(30, c), Keep},
		"it has halted":              {Timeline{Halted: true}, Timeline{}, Keep},
	} {
		if got := test.own.Judge(test.group); got != test.want {
			t.Errorf("%s: got %d", name, got)
		}
	}
}

func at(revision uint64, reigns ...Reign) Timeline {
	return Timeline{Reigns: reigns, Revision: revision}
}

func reign(epoch uint64, sinceMillis int64, first uint64) Reign {
	return Reign{Epoch: epoch, SinceMillis: sinceMillis, First: first}
}
