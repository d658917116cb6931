package placer

import "time"

const (
	// readersEvery is how often a node recomputes the readers. The router measures their load
	// itself.
	readersEvery = 100 * time.Millisecond
	// readersRounds is how often they are recomputed after a group's last read.
	readersRounds = 10
	// explainWait limits the wait for an explanation from the primary.
	explainWait = 3 * time.Second
	// revisionSamples is how many samples a primary keeps: one minute's worth under load.
	revisionSamples = 300
)
