package node

import "time"

const (
	// lastTracesWait bounds sending the last traces at a stop.
	lastTracesWait = 2 * time.Second
	// voterPatience is after how long without an answer another node votes in the system
	// group in place of one: longer than a restart, shorter than the next failure.
	voterPatience = time.Minute
	// aloneWait is how long a newcomer may get nothing from a primary that is the
	// group's only voter, before that one is opened anew.
	aloneWait = 5 * time.Second
)
