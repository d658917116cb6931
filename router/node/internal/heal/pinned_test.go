package heal

import (
	"testing"
	"time"

	"lockstep/router/settings"
)

func TestBalancingLeavesTheCopyOfAPinnedPrimary(t *testing.T) {
	for pinned, wantsMove := range map[string]bool{"": true, "n1": false} {
		w := newWorld(t, newCompiler(t))
		w.addNode("n1", "")
		w.addNode("n2", "")
		for _, name := range []string{"a", "b", "c"} {
			w.addGroup(name, settings.MovesBalance, []string{"n1"}).Pinned = pinned
		}
		var steps []Step
		for range 10 {
			steps = append(steps, w.round(time.Minute)...)
		}
		if moved := len(steps) > 0; moved != wantsMove {
			t.Errorf("pinned to %q: %v", pinned, steps)
		}
	}
}
