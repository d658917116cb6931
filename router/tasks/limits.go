package tasks

import "time"

// Bounds of a task's definition.
const (
	// MaxName limits a task's name, which appears in paths and transactions.
	MaxName = 63
	// MaxPayloadBytes and MaxLabels keep each environment variable below Linux's 128 KiB. Labels
	// take at most 65 KiB in JSON, if every byte is escaped.
	MaxPayloadBytes = 32 << 10
	MaxLabels       = 64
	maxLabelBytes   = 255
	// maxArguments and maxArgumentBytes limit a command line.
	maxArguments     = 64
	maxArgumentBytes = 4 << 10
	maxURLBytes      = 2 << 10
	// maxDuration is the longest time in a definition.
	maxDuration = time.Hour
	// minInterval keeps health checks from dominating a task's work.
	minInterval = 100 * time.Millisecond
	maxFailures = 100
)

// Health checks have the defaults of Kubernetes' probes, with half the interval.
const (
	defaultInterval = 5 * time.Second
	defaultTimeout  = time.Second
	defaultFailures = 3
	// defaultStopTimeout is the time between SIGTERM and SIGKILL.
	defaultStopTimeout = 10 * time.Second
)

// Times configures the machine. Zero fields take the value of DefaultTimes.
type Times struct {
	// FirstPause is the delay before the first restart or webhook retry. It doubles up to
	// LongestPause, and resets once the command has run for Steady.
	FirstPause, LongestPause, Steady time.Duration
	// Lease is how long a command may run without confirmation from a majority. It then has
	// LeaseStop between SIGTERM and SIGKILL.
	Lease, LeaseStop time.Duration
	// TellLoss is how long a "released" call is retried. The next holder's higher epoch implies
	// the release too.
	TellLoss time.Duration
}

// DefaultTimes returns the production values.
func DefaultTimes() Times {
	return Times{
		// Retry soon, because many faults are brief. Cap the pause, so that a fix takes effect
		// quickly.
		FirstPause: time.Second, LongestPause: time.Minute, Steady: time.Minute,
		// The lease outlasts many elections. Together with LeaseStop, it ends by the time that a
		// silent node's task is reassigned.
		Lease: 1500 * time.Millisecond, LeaseStop: 500 * time.Millisecond,
		TellLoss: time.Minute,
	}
}

// Limits of the runner.
const (
	// failing is how many failures in a row count as a problem. One or two may be transient.
	failing = 3
	// failuresKept is how long a node is avoided after a task has failed there. A policy that prefers
	// the node then sends the task back, so this is also the time between such attempts.
	failuresKept = 10 * time.Minute
	// maxReportedFailures, failureLines and failureBytes (per line) limit the failures in a heartbeat.
	maxReportedFailures = 256
	failureLines        = 5
	failureBytes        = 300
	// webhookTime is the timeout of a webhook, the same as GitHub's.
	webhookTime = 10 * time.Second
	// maxAnswerBytes limits how much of an HTTP response is read.
	maxAnswerBytes = 512
	// outputLines and outputBytes limit the output kept for troubleshooting, and lineBytes each
	// line.
	outputLines = 200
	outputBytes = 64 << 10
	lineBytes   = 4 << 10
	// maxOutputs is the number of outputs at which those of former tasks are dropped.
	maxOutputs = 128
	// orderTime limits a write to a keeper's pipe. The pipe holds hours of orders, so it is full
	// only if the keeper is stopped.
	orderTime = 10 * time.Millisecond
	// confirms is the number of majority checks per lease.
	confirms = 4
	// killWait is how long a keeper has to kill its command before it is killed itself.
	killWait = 2 * time.Second
	// maxEvents is the size of the machine's queue. Senders block if it is full.
	maxEvents = 256
)
