package across

import (
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/router/across/driver"
)

// A driver that dies behind a prepare leaves no record, so its retry meets the mark like a stranger.
func TestAGroupAsksWhileARetryStillWaits(t *testing.T) {
	us := coordinator.Group{Name: "us", Shard: 3}
	r := coordinator.Record{ID: entry.ID{Key: "pay"}, Attempt: "first", Parts: []coordinator.Part{{Group: us}}}
	delay := askDelay(us, r.Encode())
	// One sweep finds the part, and the first one after the delay asks.
	earliest, latest := (delay + sweepEvery - 1).Truncate(sweepEvery), delay.Truncate(sweepEvery)+2*sweepEvery
	if earliest < 2*driver.BeginAfter || latest > driver.HeldWait*3/4 {
		t.Errorf("a group asks after %v to %v, but attempts begin after %v and retries wait for %v", earliest, latest, driver.BeginAfter, driver.HeldWait)
	}
	r.Parts = nil
	if got := askDelay(us, r.Encode()); got != driverGrace {
		t.Errorf("a repair is ended after %v", got)
	}
}
