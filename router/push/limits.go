package push

import "time"

const (
	maxHeaders     = 32
	maxHeaderBytes = 8 << 10
	// maxResponseBytes is how much of a response is read, so that its connection can be reused.
	maxResponseBytes = 64 << 10
	maxReasonBytes   = 300

	// maxRequests limits the concurrent requests of one worker. Up to maxHanging that hang don't
	// count. Scouts have as many places again, so a worker never has more than 256 requests.
	maxRequests = 64
	maxHanging  = 128

	// A request hangs if it takes slowness times as long as a later success, and at least minPatience.
	slowness    = 4
	minPatience = time.Second

	// The delay of a failed message doubles from firstDelay to maxDelay. A receiver may ask for up to
	// maxRetryAfter.
	firstDelay    = time.Second
	maxDelay      = 5 * time.Minute
	maxRetryAfter = time.Hour

	// After failing failures in a row, a worker pauses between requests. While the receiver is
	// unavailable, the pause doubles from firstPause to maxPause.
	failing    = 3
	firstPause = 100 * time.Millisecond
	maxPause   = 10 * time.Second

	// The time between scouts grows by a quarter from firstScoutPause to maxPause. So a dozen bad
	// messages are passed in ten seconds, and an outage of a minute costs about 20 first attempts.
	firstScoutPause = 200 * time.Millisecond

	// queueWait limits a change to the group, and queuePause follows one that failed.
	queueWait  = 30 * time.Second
	queuePause = 500 * time.Millisecond

	// leaseMargin leaves time to record the result of a slow request.
	leaseMargin = 2 * time.Second

	// failuresKept is how long a task avoids a node on which it failed.
	failuresKept = 10 * time.Minute
)
