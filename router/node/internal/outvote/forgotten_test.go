package outvote

import (
	"testing"

	"lockstep/engine"
)

// history returns what a state remembers after some primaries, which have ten revisions each.
// The primary of the epoch rival is not the group's. Those from the epoch raised on have lineages.
func history(primaries, rival, raised int) Timeline {
	var all []Reign
	var lineage uint64
	for epoch := 1; epoch <= primaries; epoch++ {
		r := reign(uint64(epoch), int64(100*epoch), uint64(10*epoch+1))
		if epoch == rival {
			r.SinceMillis++
		}
		if epoch >= raised {
			lineage = 31*lineage + uint64(all[len(all)-1].SinceMillis)
			r.Lineage = lineage
		}
		all = append(all, r)
	}
	return at(uint64(10*primaries+10), all[max(0, len(all)-engine.AssignmentsKept):]...)
}

const (
	noRival     = 0
	neverRaised = 1000
)

// An outvoted copy has followed some of its group's primaries, and has stopped. It returns after any number of others.
func TestAnOutvotedCopyIsKeptHoweverLongItIsAway(t *testing.T) {
	for _, rival := range []int{2, 50} {
		for followed := range engine.AssignmentsKept / 2 {
			for _, raised := range []int{2, rival + 1, rival + 2, rival + 10, neverRaised} {
				own := history(rival+followed, rival, raised)
				for missed := range 2 * engine.AssignmentsKept {
					group := history(rival+followed+missed, noRival, raised)
					if verdict, shared := own.Judge(group), own.Shares(group); verdict != Keep || shared > uint64(10*rival) {
						t.Fatalf("it parted in epoch %d, followed %d and missed %d, with lineages from %d: got verdict %d and revision %d",
							rival, followed, missed, raised, verdict, shared)
					}
				}
			}
		}
	}
}

func TestAHealthyCopyMayMissSomePrimaries(t *testing.T) {
	for raised, tolerated := range map[int]int{neverRaised: engine.AssignmentsKept / 2, 2: engine.AssignmentsKept - 1} {
		for primaries := 1; primaries < 3*engine.AssignmentsKept; primaries++ {
			own := history(primaries, noRival, raised)
			for missed := range tolerated + 1 {
				group := history(primaries+missed, noRival, raised)
				if verdict, shared := own.Judge(group), own.Shares(group); verdict != Spare || shared != own.Revision {
					t.Fatalf("it had %d primaries and missed %d, with lineages from %d: got verdict %d and revision %d",
						primaries, missed, raised, verdict, shared)
				}
			}
		}
	}
}
