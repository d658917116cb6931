package repair

import (
	"slices"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
)

func TestAnAppliedPartIsNotLost(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	in := inquiry{Group: us, Kept: []uint64{10}}
	r := &coordinator.Record{Parts: []coordinator.Part{{Group: us, PreparedAt: 10}, {PreparedAt: 12}, {Group: us, PreparedAt: 11}}}
	for decided, want := range map[participant.Decided][]uint64{
		{Status: participant.Committed, Parts: 2}: nil,
		{Status: participant.Committed, Parts: 1}: {11},
		{Status: participant.Missing}:             {11}, // the receipt has expired
		{Status: participant.Aborted, Parts: 1}:   {10, 11},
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
