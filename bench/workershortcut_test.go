package bench

import (
	"testing"
	"time"
)

func TestAWorkerFollowsThePrimaryUntilItFails(t *testing.T) {
	all, err := newServers([]string{"127.0.0.1:1", "127.0.0.1:2"}, "g", 1)
	if err != nil {
		t.Fatal(err)
	}
	s := shortcut{on: true}
	for i, step := range []struct {
		named    string
		took     time.Duration
		definite bool
		want     int
	}{
		{"127.0.0.1:3", -time.Hour, true, 0},
		{"127.0.0.1:2", -time.Hour, true, 1},
		{"", -time.Hour, true, 1},
		{"", 0, false, 0},
		{"127.0.0.1:2", 0, true, 0}, // during the pause
	} {
		x := exchange{sent: time.Now().Add(-step.took)}
		x.resp.Header.Set("Lockstep-Primary", step.named)
		if s.learn(all, &x, step.definite); s.or(0) != step.want {
			t.Errorf("step %d: node %d, want %d", i, s.or(0), step.want)
		}
	}
}
