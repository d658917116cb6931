package jobs

import "time"

const (
	// longestWait limits the runner's sleep, so that it notices clock changes.
	longestWait = time.Minute
	// recordTime limits the retries to record a run's end; most outages are shorter. recordPause
	// is the time between them.
	recordTime  = 5 * time.Minute
	recordPause = 2 * time.Second
	// startPause is the retry delay if a run's start could not be recorded.
	startPause = 10 * time.Second
	// maxRedone limits how often in a row an interrupted run is repeated. The job itself may be
	// crashing the nodes.
	maxRedone = 3
)
