package sql

import (
	"time"

	"lockstep/engine/value"
)

// DefaultMaxRows is the default limit on the rows that one statement reads.
const DefaultMaxRows = 100_000_000

// Limits of one statement.
const (
	maxTextBytes = 256 << 10
	maxParams    = 10_000
	// maxValueBytes also limits a row in a sort. It is above the size of a stored value, because
	// the JSON text of one is longer.
	maxValueBytes   = 2 * value.MaxBytes
	maxRowBytes     = 16 << 20 // of the result
	maxPatternBytes = 4096     // of LIKE and GLOB
	// maxRanges limits the ranges for lists of values. Beyond it, fewer and wider ones are read.
	maxRanges = 20_000
	// heapBytes is SQLite's own memory. spillBytes is for sorts, temporary tables and joins.
	heapBytes  = 32 << 20
	spillBytes = 128 << 20
	// hashBytes is for rows that a join keeps in memory. Beyond it, they are read from the store.
	hashBytes = 32 << 20
)

// Costs are in the units of queries, so that the same limits apply to both.
const (
	rowCost  = 10
	seekCost = 100
	// progressCost is for the 1,000 instructions between two calls of SQLite's progress handler.
	progressCost = 1000
	// bytesPerCost makes a statement heavy if it uses much memory.
	bytesPerCost = 4
	// copiedPerCost is the number of bytes of a value that cost one unit to copy.
	copiedPerCost = 64
	// pollEvery is the cost between two calls of Options.Poll.
	pollEvery = 2000
)

// Limits of a Pool.
const (
	maxIdle = 8
	// A connection is closed once it has this many statements or plans, or this age. That
	// limits its memory and renews its estimates of table sizes.
	maxStatements = 64
	maxKeptBytes  = 32 << 10 // of their texts
	maxPlans      = 4096
	maxAge        = time.Minute
	// maxReuseCost closes a connection after a statement that spilled or copied many bytes, because its memory never shrinks.
	maxReuseCost = 100_000
)
