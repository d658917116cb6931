package dev

import "time"

const (
	// DefaultNodes is the smallest cluster size that survives the loss of a node.
	DefaultNodes = 3
	// DefaultPort is the first node's HTTP port.
	DefaultPort = 7400
	// DefaultGroup is the name of the group that dev creates.
	DefaultGroup = "bank"

	// raftOffset is the distance between a node's HTTP port and its Raft port.
	raftOffset = 100
	// maxNodes keeps the HTTP ports below the Raft ports.
	maxNodes = raftOffset
	// controlTries is how many ports after the nodes' are tried for the control
	// listener.
	controlTries = 50

	// startTime limits the time until a cluster is ready. It usually takes a second or two, but
	// much longer on a busy machine.
	startTime = 2 * time.Minute
	// restartTime limits dev restart. The node may have a long log to replay.
	restartTime = 90 * time.Second
	// fencedTime is how long dev restart waits for a node that is fenced.
	fencedTime = 3 * time.Second
	// stopTime is how long a child may take to stop before it is killed.
	stopTime = 15 * time.Second
	// minorityStopTime replaces stopTime once the majority has stopped. Any work that can still
	// finish then takes milliseconds.
	minorityStopTime = 2 * time.Second
	// pollEvery is the interval between polls.
	pollEvery = 20 * time.Millisecond
	// requestTime limits one poll.
	requestTime = 5 * time.Second

	// firstRespawn and longestRespawn limit the delay before an automatic restart (--restart). It
	// doubles each time, and is reset once the child has run for steadyAfter.
	firstRespawn   = 200 * time.Millisecond
	longestRespawn = 10 * time.Second
	steadyAfter    = 30 * time.Second

	// If a child exits before it is ready, dev shows tailBytes of its log, chosen from the last
	// searchedBytes.
	tailBytes     = 2000
	searchedBytes = 1 << 20
)
