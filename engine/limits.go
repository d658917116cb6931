package engine

// These limits and periods are part of the meaning of the log: all replicas must use the
// same.
const (
	// keyRetentionMillis is how long a client's key is retained by the retention clock,
	// unless the group's settings say otherwise: one day.
	keyRetentionMillis = 24 * 60 * 60 * 1000
	// keyBytes is the disk space for outcomes. If they need more, the oldest are dropped.
	keyBytes = 4 << 30
	// bucketsKept is the number of buckets in the retention period. With more buckets,
	// the retained period varies less, but each new client key costs more look-ups.
	bucketsKept = 8
	// maxClockStepMillis limits how far one entry advances the retention clock, so that a
	// wrong timestamp can't drop anything early.
	maxClockStepMillis = 1000
	// entryCost and entryBytes limit the items of one entry together: in cost units of
	// the language, and in bytes of outcomes, rows and index entries. The remaining items
	// are deferred. The proposer can't foresee these amounts, but they must be limited: a
	// replica that is behind can't be elected, so execution time delays failovers, and an
	// entry that is too large for the store would stop every replica for good. The first
	// item is always executed.
	entryCost  = 2_500_000
	entryBytes = 32 << 20
	// sourceCost is the cost per byte of an inline transaction's source, which some
	// replica may have to compile: about a microsecond.
	sourceCost = 100
	// idleCost is the cost of an item that is not executed.
	idleCost = 50
	// feedMillis and feedBytes limit the age and size of the change feed, by the
	// retention clock. It is dropped in feedSegments pieces.
	feedMillis   = 60 * 60 * 1000
	feedBytes    = 1 << 30
	feedSegments = 16
	// firstLanguage is the language version of new groups in the first format.
	firstLanguage = 1
	// maxSessions is the number of router sessions that are remembered; a window takes 8
	// KiB of memory. A session is also dropped if it was idle for the retention period of
	// keys, and at least for a day.
	maxSessions = 1024
	// backfillRows, backfillBytes and backfillCost limit one backfill of a schema change:
	// rows, bytes of rows read and index entries written, and cost units of the language.
	// Each limit stands for about 4 ms, because other transactions wait and failovers
	// take longer meanwhile.
	backfillRows  = 2000
	backfillBytes = 1 << 20
	backfillCost  = 400_000
	// rowLookCost, entryPutCost and entryGetCost are the cost of a row, of an index entry
	// and of a look-up in a unique index during a backfill; a unit is about 10 ns.
	// entryReadCost replaces entryGetCost once the table has more than filteredRows rows:
	// the filter that avoids most look-ups, some 30 MiB, is then no longer used.
	rowLookCost   = 100
	entryPutCost  = 150
	entryGetCost  = 100
	entryReadCost = 3000
	filteredRows  = 20_000_000
	// violationsKept is the number of rows that violate a schema change and are recorded
	// with their keys: enough to see what is wrong.
	violationsKept = 20
	// endsKept is the number of schema changes whose results are retained, for clients
	// that wait for one at a replica that is behind.
	endsKept = 4
	// maxTasks is the number of tasks of a group that are remembered, all in memory. If
	// there are more, the task that was unassigned for longest is dropped.
	// AssignmentsKept is the number of assignments remembered for each task, which take
	// at most 14 KB.
	maxTasks        = 1024
	AssignmentsKept = 32
	// maxKeyText is the maximum length of a row's key in a violation, in bytes.
	maxKeyText = 256
)

// mustCommitBytes and mustCommitRows limit the changes that accumulate before they are
// committed, in bytes and in rows and index entries. They keep a commit below about 10
// ms, and limit what a scan has to merge with the store. When commits happen changes no
// result. The lower limits apply if small entries arrive one by one (ShouldCommit).
const (
	mustCommitBytes   = 4 << 20
	mustCommitRows    = 8_000
	shouldCommitBytes = 1 << 20
	shouldCommitRows  = 1_500
)

// gapSteps is the number of deleted keys from which on a scan remembers a gap, about 50
// µs of work. maxGaps is the number of gaps that are remembered.
const (
	gapSteps = 256
	maxGaps  = 64
)

// rowCacheBytes is the memory for cached rows of one replica if Options.Memory
// is not set.
const rowCacheBytes = 64 << 20

// speculationItems is the number of items from which on it pays to wake other cores,
// about 40 µs of work. speculationPause limits how many entries are executed without
// speculation after it was mostly useless.
const (
	speculationItems = 16
	speculationPause = 63
)
