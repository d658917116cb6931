package verify

import "time"

const (
	// scrubRetry is after how long a scrub without a verdict is tried again.
	scrubRetry = 10 * time.Minute
	// scrubLimit bounds a scrub: a terabyte takes most of a day at the default pace.
	scrubLimit = 24 * time.Hour
	// heldPause and heldScrubPause lie between looks whether a majority of copies
	// that differ agrees by now: soon where it costs nothing.
	heldPause      = 2 * time.Second
	heldScrubPause = 30 * time.Second
	// AskWait bounds one question for digests, askPause lies between; a copy that is
	// silent for silenceLimit is not waited for, nor are those that have not answered
	// stragglers after a majority has.
	askPause     = 100 * time.Millisecond
	silenceLimit = 10 * time.Second
	stragglers   = time.Second
)
