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
