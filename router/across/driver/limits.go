package driver

import (
	"time"

	"lockstep/engine/across/coordinator"
)

const (
	// heldWait is how long a transaction tries again after it first met a mark.
	heldWait = time.Second
	// rivalWait is how long a repeated request lets an earlier attempt prepare. It exceeds heldWait.
	rivalWait = 1500 * time.Millisecond
	// prepareWait ends an attempt that the coordinating group would no longer commit.
	prepareWait = coordinator.PrepareMillis * time.Millisecond
	// releaseWait limits the delivery of an abort. A group that misses it asks later.
	releaseWait = time.Second

	// Pauses between tries double from minPause to maxPause.
	minPause = time.Millisecond
	maxPause = 32 * time.Millisecond

	// maxFinishes limits the records that wait for a group's next Flush. Push finds any others.
	maxFinishes = 4096
)
