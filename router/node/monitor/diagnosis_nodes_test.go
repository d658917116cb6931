package monitor

import (
	"testing"

	"lockstep/router/api"
)

func TestASingleClockThatHasJumpedIsNoTrouble(t *testing.T) {
	s := &api.ClusterStatus{Nodes: []api.NodeStatus{{Name: "n1", ClockAheadMillis: new(int64(3_600_000))}, {Name: "n2"}}}
	if got := clockTroubles(s); got != nil {
		t.Errorf("there is no other clock to compare it with, but the troubles are %+v", got)
	}
}
