package replica

import (
	"testing"

	"lockstep/engine"
)

func TestRetentionFollowsTheGroupsTimeAfterAClockHasJumped(t *testing.T) {
	const stamp, ahead = 1000, 1 << 40
	for _, c := range []struct{ now, due, want int64 }{
		{stamp, stamp + 5, stamp + 5}, {stamp + ahead, stamp + ahead + 5, stamp + 5}, {stamp + ahead, stamp, 1}, {stamp + ahead, 0, 0},
	} {
		if got := filesDueAt(engine.Position{StampMillis: stamp, NowMillis: c.now, FilesDueMillis: c.due}); got != c.want {
			t.Errorf("%+v gives %d", c, got)
		}
	}
}
