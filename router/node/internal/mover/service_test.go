package mover

import (
	"testing"
	"time"

	"lockstep/router/api"
)

func TestDecisionsComeSoonerWhileCopiesAreReplaced(t *testing.T) {
	for _, c := range []struct {
		cause, status string
		want          time.Duration
	}{
		{api.CauseHeal, api.MoveNext, 90 * time.Millisecond},
		{api.CauseHeal, api.MoveRunning, 90 * time.Millisecond},
		{api.CauseHeal, api.MoveBlocked, 600 * time.Millisecond},
		{api.CauseBalance, api.MoveRunning, 600 * time.Millisecond},
	} {
		l := lead{took: 30 * time.Millisecond, moves: []api.Move{{Cause: c.cause, Status: c.status}}}
		if got := l.pause(); got != c.want {
			t.Errorf("%s, %s: the pause is %s, want %s", c.cause, c.status, got, c.want)
		}
	}
}
