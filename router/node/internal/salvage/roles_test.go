package salvage

import "testing"

// Another former catalog has restored the role, at version 33. Versions then only rise, or else the two would take turns.
func TestTheLaterOfTwoLostVersionsOfARoleCounts(t *testing.T) {
	k := rowKey{"roles", "clerk"}
	restored := right{revision: 60, written: 33, document: "restored"}
	for name, tt := range map[string]struct {
		was       right
		seen      uint64
		isChanged bool
	}{
		"an earlier one":                     {right{written: 25, document: "other"}, 20, false},
		"an earlier one, of another history": {right{written: 25, document: "other"}, 200, false},
		"the same one":                       {right{written: 33, document: "restored"}, 20, false},
		"a later one":                        {right{written: 45, document: "other"}, 20, true},
		"a later one that is equal":          {right{written: 45, document: "restored"}, 20, true},
	} {
		former, present := withAudit(map[rowKey]right{k: tt.was}, nil), withAudit(map[rowKey]right{k: restored}, nil)
		lost, _ := lostRevocations(former, present, parting{kept: 20, seen: tt.seen})
		if isChanged := len(lost) == 1 && lost[0].steps != nil; isChanged != tt.isChanged {
			t.Errorf("%s: got %+v", name, lost)
		}
	}
}

func TestARoleThatNothingDecidesAboutIsReported(t *testing.T) {
	old := right{revision: 10, written: 10, document: "wide"}
	former := withAudit(
		map[rowKey]right{{"roles", "changed"}: {written: 33, document: "narrow"}, {"roles", "equal"}: old},
		map[uint64]string{34: "put role changed", 36: "delete role deleted", 38: "delete role anew"})
	present := withAudit(
		map[rowKey]right{{"roles", "changed"}: old, {"roles", "deleted"}: old, {"roles", "equal"}: old, {"roles", "anew"}: old, {"roles", "new"}: old},
		map[uint64]string{900: "put role anew"})
	lost, overruled := lostRevocations(former, present, parting{isUnknown: true})
	if len(lost) != 2 || lost[0].key != "changed" || lost[1].key != "deleted" || lost[0].steps != nil || lost[1].steps != nil {
		t.Errorf("got %+v, want two reports", lost)
	}
	if overruled["put role anew"] != 900 {
		t.Errorf("it remembers %v, so the new decision would be forgotten with the audit log", overruled)
	}
}

// Another former catalog has taken the repeated record for a new decision.
func TestALostActionNeverOverrulesItself(t *testing.T) {
	former := &rights{decisions: map[string]decision{"same": {action: "put role clerk", revision: 30}}}
	present := &rights{
		decisions:  map[string]decision{"same": {action: "put role clerk", revision: 35}},
		remembered: map[string]uint64{"put role clerk": 35},
	}
	if got := newDecisions(former, present, parting{kept: 20, seen: 20}); len(got) > 0 {
		t.Errorf("got %v", got)
	}
}

func TestAnEqualRoleIsNeverInDoubt(t *testing.T) {
	k := rowKey{"roles", "clerk"}
	former := withAudit(map[rowKey]right{k: {written: 45, document: "same"}}, nil)
	present := withAudit(map[rowKey]right{k: {revision: 60, written: 33, document: "same"}}, nil)
	if lost, _ := lostRevocations(former, present, parting{seen: 50, isUnknown: true}); len(lost) != 1 || lost[0].steps == nil {
		t.Errorf("got %+v, want that only its version rises", lost)
	}
}
