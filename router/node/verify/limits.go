package verify

import "time"

const (
	// scrubRetry is the delay before a scrub without a verdict is retried.
	scrubRetry = 10 * time.Minute
	// scrubLimit bounds a scrub: a terabyte takes most of a day at the default pace.
	scrubLimit = 24 * time.Hour
	// heldPause and heldScrubPause are the intervals between checks while no majority agrees.
	// Running digests are cheap, so they are compared more often.
	heldPause      = 2 * time.Second
	heldScrubPause = 30 * time.Second
	// askPause is the interval between requests for digests. The primary gives up on a replica that
	// is silent for silenceLimit, or stragglerWait after a majority agrees.
	askPause      = 100 * time.Millisecond
	silenceLimit  = 10 * time.Second
	stragglerWait = time.Second
)
