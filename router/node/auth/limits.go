package auth

import "time"

const (
	// maxCallerDays is the longest lifetime of a token that expires.
	maxCallerDays = 3650
	// maxCallerRate is the highest rate or concurrency limit. It is more than a node can serve.
	maxCallerRate = 1_000_000
	// maxCallerUnits is the highest limit on bytes, or on cost per second. Other request limits
	// apply long before it.
	maxCallerUnits = 1_000_000_000_000
	// spentAge is the age after which an entry is no longer charged to its caller. Replayed
	// entries were charged when they were new.
	spentAge = 10 * time.Second
	// maxRecording is how many administrative actions may wait to be recorded.
	maxRecording = 256
)

const (
	// defaultSession is the lifetime of a session if the request names none.
	defaultSession = 10 * time.Minute
	// maxSession is the longest lifetime. A session can't be revoked without its caller's token.
	maxSession = 12 * time.Hour
	// signingTime is how long a node signs with one key. The catalog keeps the key for keyRetention,
	// which leaves hours for differences between clocks.
	signingTime  = 24 * time.Hour
	keyRetention = signingTime + 2*maxSession
	// maxSessionKeys limits the keys in the catalog. Each start of a node can add one.
	maxSessionKeys = 1000
)
