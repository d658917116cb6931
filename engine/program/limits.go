package program

import (
	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// The limits of one transaction. They are part of the language version: exceeding one at
// run time is an outcome, which must be the same on every replica.
const (
	// CostLimit is the cost limit of one transaction, in the units of package lang. Most
	// units take about ten nanoseconds, the worst a hundred. So a transaction normally
	// takes at most ten milliseconds, and never more than a fifth of a second. That
	// matters because a replica that is busy applying entries can't take over as primary.
	CostLimit = 1_000_000

	// DefaultQueryBudget is how many times a transaction's limits apply to a query,
	// unless the node is configured otherwise. A query blocks no transactions, and takes
	// a few seconds in the worst case. MaxQueryBudget is the largest value that can be
	// configured.
	DefaultQueryBudget = 20
	MaxQueryBudget     = 1_000

	// MaxStepsRun is the number of steps that one run may execute.
	MaxStepsRun = 100_000
	// MaxRowsRead is the number of rows that one run may read, including those that its
	// writes replace.
	MaxRowsRead = 10_000
	// MaxUnlimited is the number of rows that a scan without a limit may return. If a
	// table has grown, the scan fails instead of filling the memory.
	MaxUnlimited = 1_000
	// MaxScanLimit is the largest limit of a scan.
	MaxScanLimit = 10_000
	// MaxBytesWritten limits the deep size of the rows that one run writes to that of the
	// largest log entry.
	MaxBytesWritten = 4 << 20

	// MaxImportRows is the number of rows in one batch of an import. maxRejectedRows is the
	// number of rejected rows at which a batch ends; they make up its recorded result.
	MaxImportRows   = 5_000
	maxRejectedRows = 500
	maxImportNote   = 8 << 10

	// The cost of steps, without their expressions. A row costs a look-up, and decoding
	// or encoding by its size.
	stepCost      = 4
	readCost      = 40
	writeCost     = 120
	seekCost      = 3_000 // for each scan, without its rows
	nearSeekCost  = 200   // for each scan of a series, from lang.UpkeepVersion on: they share an iterator
	indexRowCost  = 100   // for each row that a scan finds through an index
	scanRowCost   = 10    // for each row that a scan finds in key order
	bytesPerUnit  = 16    // bytes of a row for one unit
	nodeOverhead  = 8     // bytes added for each value, in addition to its text
	maxMessage    = 1024
	hintRows      = 100      // rows that a scan must read before a trace has a hint
	hintFactor    = 10       // and how many times more than it returned
	maxKeyInText  = 128      // bytes of a key in a message
	maxKeptBuffer = 64 << 10 // larger buffers are not kept for reuse
	maxShownNames = 12       // names in an error message
)

// The limits of program texts. Compiling an expression takes about 100 µs, and 10 µs for
// each byte beyond the first few. Type-checking takes about 0.2 µs for each unit of
// lang.Expr.Work. Replicas compile new inline transactions, and whole schemas, while they
// apply them.
const (
	MaxSteps             = 256        // of one program, including nested steps
	MaxNesting           = 16         // of steps inside steps
	MaxParams            = 256        // of one program
	MaxProcedures        = 2_000      // of one schema
	MaxSchemaExpressions = 8_000      // of all procedures of one schema together: about a second
	MaxSchemaText        = 256 << 10  // total size of those in bytes: at most about 3 s
	MaxSchemaWork        = 10_000_000 // for type-checking those: at most about 2 s
	MaxInlineBytes       = 64 << 10   // of an inline transaction's steps, return and types
	MaxInlineExpressions = 512        // of an inline transaction: about 50 ms
	MaxInlineText        = 16 << 10   // total size of those in bytes: at most about 150 ms
	MaxInlineWork        = 1_000_000  // for type-checking those: at most about 200 ms
	MaxCachedInlines     = 1_000      // compiled inline programs in the cache of a schema
	MaxCachedBytes       = 2 << 20    // total size of their texts; a compiled program needs about twenty times as much
	maxInlineProblems    = 8          // problems reported for an inline transaction
	inlineDepth          = 64         // nested containers in the JSON of steps
	inlineNodes          = 20_000     // values in the JSON of steps
)

// The limits of timers, which are also part of the language version.
const (
	MaxSchedules      = 1_000    // in a schema
	MaxCallIDBytes    = 255      // of a delayed call
	MaxCallParamBytes = 64 << 10 // deep size of a timer's params
	MaxAttempts       = 100      // of one call
	MaxRetryMillis    = 60 * 60 * 1000
	minEveryMillis    = 1000
	retryMillis       = 10_000                       // the first pause, unless another is declared
	maxLaterMillis    = 100 * 366 * 24 * 3600 * 1000 // from now
	maxCronBytes      = 256
)

// inlineLimits returns the limits of the canonical text, which includes the type of each
// param.
func inlineLimits() tree.Limits {
	return tree.Limits{Bytes: MaxInlineBytes + MaxParams*(lang.MaxNameBytes+16) + 64, Depth: inlineDepth, Nodes: inlineNodes}
}
