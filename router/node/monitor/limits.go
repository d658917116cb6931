package monitor

import "time"

const (
	// nodeBeat is how often nodes send each other a heartbeat that share no group but
	// the catalog; silence of three is noticed, of nine taken for absence. reportKept
	// is for how long what is put together for one heartbeat serves the others.
	nodeBeat   = 200 * time.Millisecond
	reportKept = 20 * time.Millisecond
	// reportedTasks is how many of a group's tasks its primary tells of in heartbeats;
	// the others are asked for.
	reportedTasks = 64
	// paceEvery is how often a copy's size and pace are measured.
	paceEvery = time.Second
	// inquireEvery is how often a node asks a peer, in turn, what the catalog has on it: one
	// that was removed hears it no other way.
	inquireEvery = 500 * time.Millisecond
	// clocksWait is how long a node that starts waits for other nodes' clocks before it
	// opens its copies; clocksPause lies between two looks.
	clocksWait  = time.Second
	clocksPause = 10 * time.Millisecond
)
