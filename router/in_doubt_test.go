package router

import (
	"testing"
	"time"
)

func TestADoubtShowsOnlyTheDeadlineOfItsOwner(t *testing.T) {
	end := time.Unix(1000, 0)
	withOwners := map[string]time.Time{"pay": end, DeadlineKey("shop", "pay"): end}
	for _, c := range []struct {
		name, owner string
		deadlines   map[string]time.Time
		want        time.Time
	}{
		{"its own hold", "shop", withOwners, end},
		{"another caller's hold", "till", withOwners, time.Time{}},
		{"a hold from before authentication", "", withOwners, time.Time{}},
		{"an older coordinator", "shop", map[string]time.Time{"pay": end}, end},
	} {
		groups := []GroupStatus{{Name: "bank"}}
		groups[0].InDoubt = []InDoubt{{ID: "pay", Owner: c.owner, Coordinator: "bank"}}
		groups[0].Deadlines = c.deadlines
		ExplainDoubts(groups, end)
		if got := groups[0].InDoubt[0].Expires; !got.Equal(c.want) {
			t.Errorf("%s expires at %v, want %v", c.name, got, c.want)
		}
	}
}
