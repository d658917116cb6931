package reconcile

import "time"

const (
	// reconcileEvery is how often failed steps are retried if the catalog does not change.
	reconcileEvery = 500 * time.Millisecond
	// primaryPatience is how long a newly opened replica without a primary keeps the node unready.
	// A request waits just as long for a primary.
	primaryPatience = 5 * time.Second
	// leaderRoundWait limits one round of LeadCatalog, so that a lost request is retried soon.
	leaderRoundWait = 2 * time.Second
	// voteCheckWait limits a removed node's check whether it still votes. leaveWait is how long it
	// stays if nobody answers, which gives the others time to remove it.
	voteCheckWait = time.Second
	leaveWait     = 5 * time.Second
)
