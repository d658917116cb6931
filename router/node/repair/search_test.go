package repair

import (
	"slices"
	"testing"

	"lockstep/engine/across"
	"lockstep/engine/part"
)

func TestAnAppliedPartIsNotLost(t *testing.T) {
	us := across.Group{Name: "us", Shard: 3}
	in := inquiry{Group: us, Kept: []uint64{10}}
	r := &across.Record{Parts: []across.Part{{Group: us, PreparedAt: 10}, {PreparedAt: 12}, {Group: us, PreparedAt: 11}}}
	for decided, want := range map[part.Decided][]uint64{
		{Status: part.Committed, Parts: 2}: nil,
		{Status: part.Committed, Parts: 1}: {11},
		{Status: part.Missing}:             {11}, // the receipt has expired
		{Status: part.Aborted, Parts: 1}:   {10, 11},
	} {
		var lost []uint64
		for _, p := range in.lostParts(r, decided) {
			lost = append(lost, p.PreparedAt)
		}
		if !slices.Equal(lost, want) {
			t.Errorf("after %+v, lost are %v, want %v", decided, lost, want)
		}
	}
}
