package workload

import "time"

const (
	// maxGroupTasks limits a group's application tasks. It is half of the slots in a log, because a
	// task can have several holders.
	maxGroupTasks = 512

	// reportedFailures limits the failing tasks in a node's report, and maxFailureText the length
	// of each reason.
	reportedFailures = 16
	maxFailureText   = 300
	// CatchUpWait limits the wait for a holder to report its tasks.
	taskStateWait = 500 * time.Millisecond
	// jobTime limits a run of verify or backup. It is enough to scrub a terabyte at the default
	// rate. verifyJobTime limits the wait for lagging or absent replicas.
	jobTime       = 24 * time.Hour
	verifyJobTime = 15 * time.Minute
	// recheckEvery is how often Run checks the assignments without being woken.
	recheckEvery = time.Second
	// pushCheckEvery limits how often a push task without messages opens a view of a busy group.
	pushCheckEvery = 20 * time.Millisecond
	// taskStopWait limits how long a stopping node waits for its tasks.
	taskStopWait = 15 * time.Second
)
