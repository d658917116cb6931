package repair

import "time"

const (
	// skipped is the number of revisions that a recovery skips. The lost ones are among them.
	skipped = 1_000_000
	// driverLag is how many revisions a driver's replica may have been behind when it began an attempt.
	driverLag = 100_000

	// pageBytes ends a page of manifests or of missing parts.
	pageBytes = 4 << 20
	// maxReported limits the missing parts in a heartbeat.
	maxReported = 10
	// maxTakers limits the manifests that are taken in at once. Their operations share log entries.
	maxTakers = 64

	// searchWait limits the search in one group, which reads all its receipts.
	searchWait = 5 * time.Minute
	// The pause after an incomplete search doubles from watchPause to maxSearchPause.
	watchPause     = 500 * time.Millisecond
	maxSearchPause = 30 * time.Second
	// settleWait is how long a deletion waits for transactions to end, and a repair for held rows.
	settleWait  = time.Second
	settlePause = 50 * time.Millisecond
)
