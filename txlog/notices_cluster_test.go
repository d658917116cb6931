package txlog_test

import (
	"testing"
	"time"

	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// Followers of a busy group get its last commit without a further entry, whether they have readers or not.
func TestFollowersOfABusyGroupApplyEverything(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{Profile: txlog.Profile{Name: "busy", Tick: 10 * time.Millisecond, ElectionTicks: 50, HeartbeatTicks: 1}})
	reader := (c.Leader() + 1) % 3
	for round := 1; round <= 3; round++ {
		for range 30 {
			c.Propose("entry")
		}
		if round > 1 {
			c.Group(reader).Hurry()
			if lastIndex(t, c, reader); c.Machine(reader).Len() < 30*round {
				t.Fatalf("a read sees %d of %d entries", c.Machine(reader).Len(), 30*round)
			}
		}
		c.Same(30 * round)
	}
}

// A follower asks for prompt commits, but not for each reader.
func TestHurryAsksRarely(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{})
	var follower *txlog.Group
	c.Eventually("a follower asks", func() bool {
		c.Propose("entry")
		follower = c.Group((c.Leader() + 1) % 3)
		follower.Hurry()
		return follower.Hurried() > 0
	})
	first := follower.Hurried()
	if follower.Hurry(); follower.Hurried() != first && follower.Hurried()-first < 250*time.Millisecond {
		t.Errorf("it asked again after %v", follower.Hurried()-first)
	}
}
