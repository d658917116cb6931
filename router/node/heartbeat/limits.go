package heartbeat

import "time"

// Limits.
const (
	// maxHears limits the members in a heartbeat, as a watch does.
	maxHears = 256
	// maxName limits the name of a node, in bytes.
	maxName = 255
	// maxReport limits a report. It is enough for a thousand groups.
	maxReport = 4 << 20
	// dialWait limits an attempt to reach a peer. dialPause is the pause before the next one, so
	// that an unreachable node costs almost nothing.
	dialWait  = 2 * time.Second
	dialPause = 250 * time.Millisecond
	// quiet is how long a receiver keeps a connection without frames. If the sender still runs, it
	// dials again.
	quiet = 2 * time.Minute
	// reportEvery is how often a report is sent even if it hasn't changed, in case it was missed.
	reportEvery = 10 * time.Second
	// slowest is the longest pause between two ticks.
	slowest = 200 * time.Millisecond
)
