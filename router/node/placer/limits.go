package placer

import "time"

const (
	// readersEvery is how often a node looks which copies may serve reads; how loaded
	// they are, a router sees for itself.
	readersEvery = 100 * time.Millisecond
	// explainWait bounds how long a group's primary is asked for an explanation.
	explainWait = 3 * time.Second
	// paceKept is how many of its revisions a primary remembers with their times: of a
	// minute under load.
	paceKept = 300
)
