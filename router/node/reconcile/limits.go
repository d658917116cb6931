package reconcile

import "time"

const (
	// reconcileEvery is how often the node looks at the catalog even if nothing
	// woke it: a step that failed is tried again.
	reconcileEvery = 500 * time.Millisecond
	// primaryPatience is for how long a copy that was opened keeps its node from being ready
	// while it has heard of no primary: as long as a request waits for one.
	primaryPatience = 5 * time.Second
	// tendCatalogWait bounds one round of what the system group's leader does for the
	// cluster: a question to the group that got lost is asked anew soon.
	tendCatalogWait = 2 * time.Second
	// leaveLook is how long a node that was removed asks whether it still has a vote,
	// leaveWait how long it stays where nobody answers: time to take it out.
	leaveLook = time.Second
	leaveWait = 5 * time.Second
)
