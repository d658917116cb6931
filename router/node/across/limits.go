package across

import (
	"time"

	"lockstep/engine/across/coordinator"
)

const (
	// flushPause lets decisions gather, so that one item finishes many.
	flushPause = 50 * time.Millisecond
	// sweepEvery is how often a primary looks at open attempts.
	sweepEvery = 250 * time.Millisecond
	// driverGrace is how long a primary leaves an attempt to its driver.
	driverGrace = 750 * time.Millisecond
	// askEvery is the pause between two questions about the same prepared part.
	askEvery = 2 * time.Second
	// maxResolving limits the attempts that a primary continues at the same time.
	maxResolving = 256
	// stepWait limits one piece of background work.
	stepWait = 5 * time.Second

	// patience is how long a call waits for a group that can't be reached. It ends before an
	// attempt's deadline, so that the client learns the reason.
	patience   = 4 * time.Second
	retryPause = 50 * time.Millisecond
)

// lingers has order.Request.Linger by operation. With entries of their own, these would delay the
// next prepare by a round. It is read-only.
var lingers = map[string]time.Duration{
	string(coordinator.Begin(&coordinator.Record{}).Source): 500 * time.Microsecond,
	string(coordinator.Finish(nil).Source):                  10 * time.Millisecond,
}
