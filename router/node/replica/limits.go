package replica

import "time"

const (
	// wanPipeline is how many entries of a group may be in flight in the wan profile. With 50 ms each
	// way, 16 clients get 1.4 times the throughput of a single entry.
	wanPipeline = 8
	// flushPoll is how often replicas check whether a flush is due.
	flushPoll = 200 * time.Millisecond
	// saveRetry is the pause between attempts to save evidence.
	saveRetry = 100 * time.Millisecond
)

// Schema changes.
const (
	// rehearsedRows is how many rows are checked before a change starts. That takes about 20 ms on
	// the node that was asked, and blocks nobody else.
	rehearsedRows = 20_000
	// changePoll is how often a replica checks during a change whether it has become primary.
	changePoll = 50 * time.Millisecond
	// changeStepWait limits one step.
	changeStepWait = 5 * time.Second
	// changeRetry is the pause after a failed step.
	changeRetry = 50 * time.Millisecond
	// minChangePause and maxChangePause limit the pause between steps. A step is applied in a few
	// milliseconds. If it took longer, it was waiting for other transactions.
	minChangePause = time.Millisecond
	maxChangePause = 20 * time.Millisecond
)
