package leadership

import "time"

const (
	// handOverWait limits the handover of one group at shutdown. It allows for many elections.
	handOverWait = 3 * time.Second
	// handOverRound limits how long one attempt pauses transactions: one or two elections in the
	// lan profile. Slower profiles get more (attemptTimeout). There are handOverTries attempts,
	// handOverPause apart so that waiting transactions can run.
	handOverRound = 250 * time.Millisecond
	handOverTries = 4
	handOverPause = 100 * time.Millisecond
	// handOverLag is how many revisions the successor may lag, which is the normal lag under load.
	// The primary polls it every handOverAsk, for up to handOverPatience.
	handOverLag      = 10_000
	handOverPatience = 2 * time.Second
	handOverAsk      = 10 * time.Millisecond
	// primarySettle is how long a new leader waits for its first entry before it records itself
	// again.
	primarySettle = time.Second
	// announcedFor is how long an announcement is valid. By then the handover has finished or
	// failed.
	announcedFor = 10 * time.Second
)
