package supervisor

import "time"

const (
	// historyEvery is how often a leader looks at what is to be recorded, historyBytes
	// how much of it a node keeps of a group (some days of a small cluster), and
	// historyWait how long another node is asked for its part. historyOverlap is how far
	// back a new leader records assignments, for the one before may not have seen its last.
	historyEvery   = time.Second
	historyOverlap = time.Minute
	historyBytes   = 16 << 20
	historyWait    = 5 * time.Second
	// superviseEvery is how often a leader lays the status of its group's nodes before
	// the policies; some 30 µs a group.
	superviseEvery = 200 * time.Millisecond
	// moveWait bounds one handover that a policy wants; moveRetry and moveRetryMost lie
	// between tries. A copy that is maxTakeOverLag behind is not asked.
	moveWait       = 5 * time.Second
	moveRetry      = time.Second
	moveRetryMost  = 30 * time.Second
	maxTakeOverLag = 2 * time.Second
	// feedSettled is for how long every copy's program must have known how the feed
	// tells of rows before a group from before begins it: until then an upgrade can be
	// taken back.
	feedSettled = time.Hour
)
