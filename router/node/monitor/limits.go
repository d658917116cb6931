package monitor

import "time"

const (
	// nodeBeat is the heartbeat interval between nodes that share only the catalog. A node is suspect
	// after three missed heartbeats, and unavailable after nine.
	nodeBeat = 200 * time.Millisecond
	// This node's report is reused for reportAgePerGroup for each group in it, because a larger one
	// costs more. That is at least reportMinAge, and at most reportMaxAge: just under the default
	// interval of heartbeats.
	reportAgePerGroup = 2 * time.Millisecond
	reportMinAge      = 20 * time.Millisecond
	reportMaxAge      = 95 * time.Millisecond
	// reportedTasks limits a group's tasks in a heartbeat. The others are fetched on request.
	reportedTasks = 64
	// paceEvery is how often a replica's size and speed are measured.
	paceEvery = time.Second
	// idleSizeEvery is how often the size is measured without new revisions. Only flushes and
	// compactions change it then.
	idleSizeEvery = 10 * time.Second
	// entitlementPoll is how often a node asks the next peer for its entitlement.
	entitlementPoll = 500 * time.Millisecond
	// clocksWait is how long a starting node waits for other clocks before it opens its replicas.
	clocksWait = time.Second
	// clocksPause is how often it checks for them.
	clocksPause = 10 * time.Millisecond
)
