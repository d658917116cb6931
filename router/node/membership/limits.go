package membership

import "time"

const (
	// maxSystemVoters is the most replicas of the catalog that vote.
	maxSystemVoters = 5
	// appliedWait limits the wait for replicas to apply a membership change. They are polled every
	// appliedPoll.
	appliedWait = time.Second
	appliedPoll = 5 * time.Millisecond
)
