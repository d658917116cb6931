package node

import "time"

const (
	// lastTracesWait limits the time for flushing traces at shutdown.
	lastTracesWait = 2 * time.Second
	// voterPatience is how long a voter of the system group may be silent before it is replaced. It
	// should outlast a restart, but end before the next failure.
	voterPatience = time.Minute
	// aloneWait is how long a newcomer may receive nothing from a group's only voter before that voter
	// is reopened.
	aloneWait = 5 * time.Second
)
