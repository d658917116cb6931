package supervisor

import "time"

const (
	// historyEvery is how often a leader samples its groups.
	historyEvery = time.Second
	// historyOverlap is how far back a new leader records assignments, in case the previous
	// leader missed them.
	historyOverlap = time.Minute
	// historyBytes limits a node's history of one group: several days for a small cluster.
	historyBytes = 16 << 20
	// historyWait limits the wait for another node's history.
	historyWait = 5 * time.Second
	// superviseEvery is how often a leader evaluates the policies. That takes about 30 µs per
	// group.
	superviseEvery = 200 * time.Millisecond
	// superviseIdleEvery replaces it for a group in which nothing has happened for idleAfter.
	superviseIdleEvery = time.Second
	idleAfter          = 3 * time.Second
	// moveWait limits a handover that a policy asks for. The backoff between attempts grows from
	// moveRetry to maxMoveRetry. A replica that lags more than maxTakeOverLag isn't asked to lead.
	moveWait       = 5 * time.Second
	moveRetry      = time.Second
	maxMoveRetry   = 30 * time.Second
	maxTakeOverLag = 2 * time.Second
	// feedSettled is how long all replicas must support row changes in the feed before an older
	// group enables them. Until then the upgrade can be rolled back.
	feedSettled = time.Hour
)
