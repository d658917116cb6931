package monitor

import "time"

const (
	// nodeBeat is the heartbeat interval between nodes that share only the catalog. A node is suspect
	// after three missed heartbeats, and unavailable after nine.
	nodeBeat = 200 * time.Millisecond
	// reportMaxAge is how long this node's report is reused.
	reportMaxAge = 20 * time.Millisecond
	// reportedTasks limits a group's tasks in a heartbeat. The others are fetched on request.
	reportedTasks = 64
	// paceEvery is how often a replica's size and speed are measured.
	paceEvery = time.Second
	// entitlementPoll is how often a node asks the next peer for its entitlement.
	entitlementPoll = 500 * time.Millisecond
	// clocksWait is how long a starting node waits for other clocks before it opens its replicas.
	clocksWait = time.Second
	// clocksPause is how often it checks for them.
	clocksPause = 10 * time.Millisecond
)
