package auth

import "time"

const (
	// maxCallerDays is the longest that a client's token may count, when it has an end.
	maxCallerDays = 3650
	// maxCallerRate is the highest rate that a caller can be held to: more than a node does.
	maxCallerRate = 1_000_000
	// maxCallerUnits is the most that a caller can be held to in bytes, or in units of cost
	// a second: beyond it the other limits of a request count.
	maxCallerUnits = 1_000_000_000_000
	// spentAge is how old an entry may be that is counted for its callers: what a copy
	// executes again after a start, or while it catches up, was counted when it was new.
	spentAge = 10 * time.Second
	// maxRecording is how many administrative actions may wait to be recorded.
	maxRecording = 256
)
