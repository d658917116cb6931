package workload

import "time"

const (
	// reportedFailures is how many of its tasks that fail a node tells of, and
	// maxFailureText how much of why each does.
	reportedFailures = 16
	maxFailureText   = 300
	// CatchUpWait bounds how long reading a task waits to have all that was
	// acknowledged before; taskStateWait how long its holder is asked what it does, and
	// taskAnswerTime is what an answer between nodes may take on its way.
	taskStateWait = 500 * time.Millisecond
	// jobTime bounds a run of verify or backup: a terabyte at the default pace of a scrub;
	// verifyJobTime how long verify waits for copies that are behind or away.
	jobTime       = 24 * time.Hour
	verifyJobTime = 15 * time.Minute
	// taskLook is how often a node looks at what it holds even if nothing woke it.
	taskLook = time.Second
	// taskStopWait bounds how long a node that stops waits for its tasks to end.
	taskStopWait = 15 * time.Second
)
