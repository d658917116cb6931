package router

import "time"

// Bounds of one request. Every figure has its reason; none can be raised by a
// client.
const (
	// maxDocumentBytes is the largest transaction or query
	// (interface.md, Errors: too_large).
	maxDocumentBytes = 4 << 20
	// maxSchemaBytes is the largest schema document.
	maxSchemaBytes = 1 << 20
	// maxAdminBytes is the largest document that describes a group.
	maxAdminBytes = 64 << 10
	// lingerTime is how long a refused body is still read, so that the client
	// sees the refusal rather than a broken connection.
	lingerTime = 30 * time.Second
	// drainTime is how long the client may pause meanwhile.
	drainTime = 2 * time.Second
	// standingLook is how often an answer that lasts looks whether its caller may still
	// have it.
	standingLook = time.Second
	// namedCallers have series of their own in what is counted of callers' limits.
	namedCallers = 100
	// maxRequestIDBytes is the longest X-Request-Id that is echoed; a longer one
	// is replaced.
	maxRequestIDBytes = 128
	// maxShownName is how much of an unknown parameter's name a refusal repeats: all of what
	// was misspelt, and not enough of a token to be used.
	maxShownName = 24
	// maxShownOrigin is how much of a web page's origin a refusal repeats.
	maxShownOrigin = 200
	// maxForwardBytes is the largest answer taken from another node.
	maxForwardBytes = 64 << 20
)

// Bounds of what comes before a request.
const (
	// maxGreetings are the TLS handshakes with clients under way at once; of more the
	// oldest is given up.
	maxGreetings = 1024
	// maxRefusing connections beyond the limits get an answer at once; others are just closed.
	maxRefusing = 1024
	// plainAnswerTime bounds telling a client without TLS that it needs it.
	plainAnswerTime = time.Second
	// acceptPauseMin and acceptPauseMax bound the wait after a connection that could not
	// be taken, for want of file descriptors most likely.
	acceptPauseMin = 5 * time.Millisecond
	acceptPauseMax = time.Second
)

// Bounds of what is recorded of administrative requests.
const (
	// MaxActions are kept, the last ones: months of work by hand.
	MaxActions = 10_000
	// auditWait bounds how long a request waits to be recorded before it is done.
	auditWait = 2 * time.Second
	// auditDetailBytes is the most that is recorded of why one was refused.
	auditDetailBytes = 400
)

// Bounds of a read.
const (
	// defaultPageRows is a page's size where no limit is asked for.
	defaultPageRows = 100
	// maxPageRows is the largest page.
	maxPageRows = 1000
	// rowCost and pageCost are what a row costs that is read without a program, and a page
	// beside its rows: about what a query of the same is counted.
	rowCost  = 50
	pageCost = 3000
	// maxConcurrentRounds of read-index may be under way for one group: a round
	// that was lost must not keep others from starting, nor may lost rounds pile
	// up.
	maxConcurrentRounds = 4
	// roundTicks without an answer start another round (architecture.md, Reads).
	roundTicks = 10
	// roundTime ends a round that nobody will answer any more.
	roundTime = 3 * time.Second
	// revisionPatience is how long a read waits for a revision before it asks whether the
	// group has it: mostly the copy is a few milliseconds behind.
	revisionPatience = 200 * time.Millisecond
	// maxConsistencyLag is the longest max_lag_ms that is accepted.
	maxConsistencyLag = time.Hour
)

// maxHeavyWaiting queries wait for a place among the heavy ones that run; each
// keeps its snapshot from being reclaimed meanwhile.
const maxHeavyWaiting = 64

// Bounds of a recording.
const (
	// MaxExportFollow is the longest that a recording may follow what happens.
	MaxExportFollow = 24 * time.Hour
	// exportRate is how many bytes a second a client has to take on the average, and
	// exportPatience how much longer it may take over all: whoever is slower holds
	// the node's disk for too long.
	exportRate     = 1 << 20
	exportPatience = 30 * time.Second
	// restoreDrainTime is for how long the rest of a recording is read that is refused:
	// at the rate above that is not all of a large one, on a usual network it is.
	restoreDrainTime = time.Minute
)

// feedPatience is how long a reader of a change feed may leave what it was sent. Nothing
// waits for it meanwhile.
const feedPatience = 2 * time.Minute

// answerBufferBytes is what each connection keeps to write answers through: most have room in
// it, and what is longer takes two writes or three. Thousands of connections make it matter.
const answerBufferBytes = 4 << 10

// Bounds of a stream of transactions (application/x-ndjson).
const (
	// maxStreamLines of one stream are under way at once: enough to fill entries
	// over a round trip of 10 ms at 100,000 a second.
	maxStreamLines = 1024
	// firstStreamLines may be under way before the first answer shows how large
	// answers are; the window then grows by a line an answer.
	firstStreamLines = 128
	// minStreamLines stay under way however large answers are.
	minStreamLines = 8
	// maxStreamBytes of lines and of answers not yet taken are held for one stream.
	maxStreamBytes = 8 << 20
	// streamReadBytes is the buffer that lines are read through.
	streamReadBytes = 32 << 10
	// streamFlushBytes of answers are sent together at most.
	streamFlushBytes = 32 << 10
	// streamLinger is how long finished answers wait for the next one, so that
	// answers to lines that were ordered together leave in one write.
	streamLinger = 2 * time.Millisecond
	// forwardLines and forwardLineBytes bound what a node without a copy sends on
	// at a time.
	forwardLines     = 512
	forwardLineBytes = 1 << 20
)

// Bounds of what is advised under contention.
const (
	// contentionRows are told apart by hash; two that share a place share their
	// turns, which costs them some waiting.
	contentionRows = 1024
	// contentionMemory is the part of the moving median of how long a transaction
	// takes by which one outcome moves it.
	contentionMemory = 32
	// contentionLook is how often a router's share of the group's transactions
	// is estimated anew, and maxShare how small it is taken to be at most.
	contentionLook = 100 * time.Millisecond
	maxShare       = 8.0
	// minTurn and maxTurn bound the time between two turns on a row.
	minTurn = time.Millisecond
	maxTurn = 250 * time.Millisecond
	// maxAdvice is the longest wait that is advised: beyond it clients do better
	// to compete.
	maxAdvice = time.Second
)

// Bounds of waiting.
const (
	// schemaGrace is how long a server that stops waits for a schema change: one that
	// looks at few rows holds by then, another may take hours.
	schemaGrace = 500 * time.Millisecond
	// answerGrace is how long after its deadline an ordered transaction's answer
	// is still waited for: whoever orders it keeps the deadline itself, and knows
	// more than "unknown".
	answerGrace = 250 * time.Millisecond
	// maxReadAttempts is how many copies are asked for one read at most.
	maxReadAttempts = 4
	// readersLook is how often a read that is late looks whether the copy that it waits
	// for is still taken for one that can serve: a node that stops is known to be away
	// within a second or two, and a query may run for longer.
	readersLook = 100 * time.Millisecond
	// busyQueries is how many queries for each place of a heavy one are open here
	// before others than this node's copy are thought of: fewer are done sooner than
	// a hop.
	busyQueries = 4
	// localPatience is how long a read waits for this node's copy before another
	// node's is asked.
	localPatience = time.Second
	// retryPauseMin and retryPauseMax bound the pause before a line of a stream
	// that met a full queue is offered again.
	retryPauseMin = 2 * time.Millisecond
	retryPauseMax = 100 * time.Millisecond
	// maxTimeout is the longest deadline that a client may ask for.
	maxTimeout = 10 * time.Minute
)

// Bounds of what Retry-After advises; the header has whole seconds, the document
// milliseconds where they say more.
const (
	// minAdvice is the least: sooner a client only adds to what there is.
	minAdvice = 20 * time.Millisecond
	// maxBacklogAdvice is the most after a queue that was full: by then its length
	// says nothing any more.
	maxBacklogAdvice = 30 * time.Second
	// laterAdvice is for what passes nobody knows when.
	laterAdvice = time.Second
	// divergedAdvice and diskAdvice are for what ends when copies were compared
	// anew, or a disk has room: whoever waits for that looks every few seconds.
	divergedAdvice = 2 * time.Second
	diskAdvice     = 5 * time.Second
)
