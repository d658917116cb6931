package leadership

import "time"

const (
	// handOverWait bounds handing one group over at a stop: many elections.
	handOverWait = 3 * time.Second
	// handOverRound is the longest that a planned handover has transactions wait
	// before it gives them back to the old primary: an election or two in the profile
	// lan, and one where an election takes longer (roundOf). It is tried
	// handOverTries times, with handOverPause between, for what waited to go first.
	handOverRound = 250 * time.Millisecond
	handOverTries = 4
	handOverPause = 100 * time.Millisecond
	// handOverLag is how many revisions the next primary may be behind when it is
	// asked: what a copy under load is behind by at any time. It is waited for up to
	// handOverPatience, and asked every handOverAsk.
	handOverLag      = 10_000
	handOverPatience = 2 * time.Second
	handOverAsk      = 10 * time.Millisecond
	// AssignWait bounds ordering one assignment; primarySettle is how long a new
	// leader's first entry may take before its record is tried again.
	primarySettle = time.Second
	// AnnounceWait bounds telling the next primary why it becomes so, and all nodes that
	// this one stops; what the primary was told counts for announcedFor, in which a
	// handover is over or has failed.
	announcedFor = 10 * time.Second
)
