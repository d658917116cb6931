package outvote

import "testing"

// Raft compares only terms and indexes. So an outvoted copy can get its group's later entries, and with them a primary.
func TestHistoriesThatHavePartedNeverShareMore(t *testing.T) {
	before, later := Reign{Epoch: 14, SinceMillis: 1, First: 502}, Reign{Epoch: 18, SinceMillis: 4, First: 783}
	lost, kept := Reign{Epoch: 15, SinceMillis: 2, First: 637}, Reign{Epoch: 15, SinceMillis: 3, First: 637}
	for name, tt := range map[string]struct {
		own, group []Reign
		want       uint64
	}{
		"each had its own primary":         {[]Reign{before, lost, later}, []Reign{before, kept, later}, 636},
		"only one had another primary":     {[]Reign{before, later}, []Reign{before, kept, later}, 636},
		"the common past is forgotten":     {[]Reign{lost, later}, []Reign{kept, later}, 0},
		"one has forgotten the first part": {[]Reign{before, kept, later}, []Reign{kept, later}, 785},
	} {
		own, group := Timeline{Reigns: tt.own, Revision: 785}, Timeline{Reigns: tt.group, Revision: 800}
		if got, reverse := own.Shares(group), group.Shares(own); got != tt.want || reverse != tt.want {
			t.Errorf("%s: they share %d, or %d in reverse, want %d", name, got, reverse, tt.want)
		}
	}
}

func TestOnlyRivalPrimariesShowAPartingAtAnUnknownPlace(t *testing.T) {
	before, later := Reign{Epoch: 14, SinceMillis: 1, First: 502}, Reign{Epoch: 18, SinceMillis: 4, First: 783}
	lost, kept := Reign{Epoch: 15, SinceMillis: 2, First: 637}, Reign{Epoch: 15, SinceMillis: 3, First: 637}
	next, recovered := Reign{Epoch: 16, SinceMillis: 3, First: 700}, Reign{Epoch: 1_000_015, SinceMillis: 5}
	old := func(r Reign) Reign { return Reign{Epoch: r.Epoch, SinceMillis: r.SinceMillis} }
	for name, tt := range map[string]struct {
		own, group []Reign
		want       bool
	}{
		"two primaries in one epoch":        {[]Reign{lost, later}, []Reign{kept, later}, true},
		"a primary that the other skipped":  {[]Reign{lost, later}, []Reign{next, later}, true},
		"no reign in common":                {[]Reign{lost}, []Reign{kept, later}, true},
		"rivals before format 8":            {[]Reign{old(before), old(lost)}, []Reign{old(before), old(kept)}, true},
		"the place is known":                {[]Reign{before, lost}, []Reign{before, kept}, false},
		"one is far behind":                 {[]Reign{before}, []Reign{kept, later}, false},
		"one went on after a recovery":      {[]Reign{lost, later}, []Reign{before, recovered}, false},
		"it went on so before format 8":     {[]Reign{old(before), old(lost)}, []Reign{old(before), old(recovered)}, false},
		"one is behind and before format 8": {[]Reign{old(before)}, []Reign{old(before), old(kept)}, false},
		"no answer":                         {[]Reign{lost}, nil, false},
	} {
		own, group := Timeline{Reigns: tt.own, Revision: 785}, Timeline{Reigns: tt.group, Revision: 800}
		if got, reverse := own.PartsAtUnknownPlace(group), group.PartsAtUnknownPlace(own); got != tt.want || reverse != tt.want {
			t.Errorf("%s: got %t, and %t in reverse", name, got, reverse)
		}
	}
}
