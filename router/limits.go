package router

import "time"

// Limits of one request. Clients can't raise them.
const (
	// MaxDocumentBytes is the largest transaction or query.
	MaxDocumentBytes = 4 << 20
	// maxSchemaBytes is the largest schema document.
	maxSchemaBytes = 1 << 20
	// MaxAdminBytes is the largest document of an administrative request.
	MaxAdminBytes = 64 << 10
	// lingerTime is how long a refused body is still read, so that the client
	// sees the refusal rather than a broken connection.
	lingerTime = 30 * time.Second
	// drainTime is how long the client may pause meanwhile.
	drainTime = 2 * time.Second
	// grantCheckInterval is how often a long response rechecks its caller's rights.
	grantCheckInterval = time.Second
	// namedCallers is how many callers get their own series in the limit metrics.
	namedCallers = 100
	// maxRequestIDBytes is the longest X-Request-Id that is echoed; a longer one
	// is replaced.
	maxRequestIDBytes = 128
	// maxShownName is how much of an unknown parameter's name a refusal repeats: enough to see a
	// typo, but too little to leak a token.
	maxShownName = 24
	// maxShownOrigin is how much of a web page's origin a refusal repeats.
	maxShownOrigin = 200
	// maxForwardBytes is the largest answer taken from another node.
	maxForwardBytes = 64 << 20
)

// Limits of files.
const (
	// pieceBytes is the data of one operation of an upload. Transactions wait for it, a few milliseconds.
	pieceBytes = 256 << 10
	// Pieces from pacedPieceBytes on give way to transactions. If these come at busyGroupRate per
	// second or more, the pause after a piece is piecePauseFactor times as long as the piece took.
	pacedPieceBytes  = 64 << 10
	busyGroupRate    = 300
	piecePauseFactor = 3
	maxPiecePause    = 200 * time.Millisecond
	// maxTransfers limits the uploads and downloads of a node. Each needs about 1 MiB.
	maxTransfers = 256
	// maxStepPause limits the pause before a refused step of a transfer is repeated.
	maxStepPause = 200 * time.Millisecond
	// cancelTime limits the attempt to delete an upload that has failed.
	cancelTime = time.Second
	// downloadBytesPerCost is the content for one unit of a caller's cost limit.
	downloadBytesPerCost = 2
	// defaultPageFiles and maxPageFiles are the files in a page of a list.
	defaultPageFiles = 100
	maxPageFiles     = 1000
)

// Limits of compression.
const (
	// checkedAheadBytes of a compressed stream are held back until its checksum has arrived. A few
	// bytes from a client can fill them.
	checkedAheadBytes = 1 << 20
	// minCompressedBytes is the smallest answer that is compressed. A smaller one fits in a packet.
	minCompressedBytes = 1400
	// maxCompressedFeeds and maxCompressedStreams limit the encoders that streams hold, each of up to
	// 1 MiB. Further streams are plain. Feeds count separately, because they stay open while idle.
	maxCompressedFeeds   = 64
	maxCompressedStreams = 32
)

// Limits of new connections.
const (
	// maxHandshakes limits concurrent TLS handshakes. Beyond it, the oldest is dropped.
	maxHandshakes = 1024
	// maxRefusing connections beyond the limits get an answer at once; others are just closed.
	maxRefusing = 1024
	// plainAnswerTime limits the time to tell a plain HTTP client to use TLS.
	plainAnswerTime = time.Second
	// acceptPauseMin and acceptPauseMax bound the backoff after a failed Accept, usually caused by
	// a lack of file descriptors.
	acceptPauseMin = 5 * time.Millisecond
	acceptPauseMax = time.Second
)

// Limits of the audit log.
const (
	// auditWait bounds how long a request waits to be recorded before it is done.
	auditWait = 2 * time.Second
	// auditDetailBytes limits the recorded reason for a refusal.
	auditDetailBytes = 400
)

// Limits of a read.
const (
	// defaultPageRows is the page size if the client sets no limit.
	defaultPageRows = 100
	// MaxPageRows is the largest page.
	MaxPageRows = 1000
	// rowCost and pageCost are charged per row and per page of a direct read. They approximate the
	// cost of an equivalent query.
	rowCost  = 50
	pageCost = 3000
	// maxConcurrentRounds limits a group's read-index rounds in flight. A lost round must not block
	// others, and lost rounds must not pile up.
	maxConcurrentRounds = 4
	// roundTicks is how long a round may be unanswered before another starts.
	roundTicks = 10
	// roundTime is the timeout of a round.
	roundTime = 3 * time.Second
	// revisionPatience is how long a read waits for a revision before it checks that the revision
	// exists. Usually the replica is only milliseconds behind.
	revisionPatience = 200 * time.Millisecond
	// maxConsistencyLag is the longest max_lag_ms that is accepted.
	maxConsistencyLag = time.Hour
)

// maxHeavyWaiting limits the queue of heavy queries, because each one pins a snapshot.
const maxHeavyWaiting = 64

// Limits of SQL statements.
const (
	// tableDutyCycle replaces sqlDutyCycle for table streams, so that large exports finish.
	tableDutyCycle = 0.5
	// sqlDutyCycle is the share of the time in which a heavy statement runs while the node is busy
	// with transactions. It pauses after each sqlSlice of work.
	sqlDutyCycle = 0.1
	sqlSlice     = 2 * time.Millisecond
	// sqlPausePerTransaction limits the pauses, so that a few transactions hardly slow it down.
	sqlPausePerTransaction = 2 * time.Millisecond
	// sqlHeavyAfter makes a statement heavy whatever its cost, which omits the work of functions.
	sqlHeavyAfter = 250 * time.Millisecond
	// sqlTurn is how long a stream keeps a heavy slot before it queues again.
	sqlTurn = time.Second
	// These are the sizes of sqlSlots. Nodes with many processors have more.
	shortStatements = 16
	longStatements  = 32
	sqlStreams      = 8
	// maxSQLAnswerBytes limits an answer that isn't streamed, and a piece of one that is.
	maxSQLAnswerBytes = 16 << 20
	// sqlPieceBytes is how much of a stream is computed before it is sent.
	sqlPieceBytes = 64 << 10
	// sqlLastWrite is how long the reader of a canceled stream has to take the reason.
	sqlLastWrite = 2 * time.Second
	// relayWindow limits the pieces on their way between two nodes.
	relayWindow = 8
	// relaySilence is how long the other node of a relay may send nothing.
	relaySilence = 10 * time.Second
)

// Limits of a recording.
const (
	// exportRate is the minimum average download rate in bytes per second, and exportPatience the
	// total extra time. Slower clients would pin disk space for too long.
	exportRate     = 1 << 20
	exportPatience = 30 * time.Second
	// restoreDrainTime is how long the rest of a refused recording is read. That is enough for a
	// large one on a typical network, though not at exportRate.
	restoreDrainTime = time.Minute
)

// feedPatience is how long a change feed's client may stop reading. It blocks nothing meanwhile.
const feedPatience = 2 * time.Minute

// answerBufferBytes is each connection's write buffer. Most responses fit; longer ones take two or
// three writes. It is small because there may be thousands of connections.
const answerBufferBytes = 4 << 10

// Limits of a stream of transactions (application/x-ndjson).
const (
	// maxStreamLines limits a stream's lines in flight. It allows 100,000 lines per second with a
	// round trip of 10 ms.
	maxStreamLines = 1024
	// firstStreamLines is the initial window, while the size of responses is unknown. The window
	// grows by one line per response.
	firstStreamLines = 128
	// minStreamLines is the smallest window, however large the responses are.
	minStreamLines = 8
	// maxStreamBytes limits a stream's buffered lines and responses.
	maxStreamBytes = 8 << 20
	// streamReadBytes is the buffer that lines are read through.
	streamReadBytes = 32 << 10
	// streamFlushBytes is how many bytes of responses trigger a flush.
	streamFlushBytes = 32 << 10
	// streamLinger is how long finished answers wait for the next one, so that
	// answers to lines that were ordered together leave in one write.
	streamLinger = 2 * time.Millisecond
	// forwardLines and forwardLineBytes limit a forwarded batch.
	forwardLines     = 512
	forwardLineBytes = 1 << 20
)

// Limits of retry advice after conflicts.
const (
	// contentionRows is the size of the hash table. Rows that collide share their turns and wait a
	// bit longer.
	contentionRows = 1024
	// contentionMemory sets the step of the moving median: each outcome moves it by
	// 1/contentionMemory.
	contentionMemory = 32
	// shareInterval is how often a router estimates its share of the group's transactions. The
	// estimate is at least 1/maxShare.
	shareInterval = 100 * time.Millisecond
	maxShare      = 8.0
	// minTurn and maxTurn bound the time between two turns on a row.
	minTurn = time.Millisecond
	maxTurn = 250 * time.Millisecond
	// maxAdvice is the longest advised wait. Beyond it, clients are better off competing.
	maxAdvice = time.Second
)

// Timeouts and retries.
const (
	// stopGrace is how long a stopping server waits for a change, such as that of a schema. Small changes finish by
	// then; large ones may take hours.
	stopGrace = 500 * time.Millisecond
	// answerGrace is how long to wait for the orderer after a deadline. The orderer enforces the
	// deadline itself, and may know more than "unknown".
	answerGrace = 250 * time.Millisecond
	// maxReadAttempts limits how many replicas are tried for one read.
	maxReadAttempts = 4
	// readersInterval is how often a slow read checks that its replica is still available. A stopped
	// node is detected within a second or two, and a query may run longer.
	readersInterval = 100 * time.Millisecond
	// busyQueries is how many queries per heavy slot may be open before other replicas are
	// considered. Below that, waiting is faster than forwarding.
	busyQueries = 4
	// localPatience is how long a read waits for the local replica before it tries another.
	localPatience = time.Second
	// retryPauseMin and retryPauseMax bound the backoff of a stream line that finds the queue full.
	retryPauseMin = 2 * time.Millisecond
	retryPauseMax = 100 * time.Millisecond
	// maxTimeout is the longest deadline that a client may ask for.
	maxTimeout = 10 * time.Minute
	// maxStreamTimeout replaces it for a streamed SQL result. It only prevents an overflow.
	maxStreamTimeout = 365 * 24 * time.Hour
)

// Limits of Retry-After. The header has whole seconds; the document adds milliseconds if they are
// more precise.
const (
	// minAdvice is the minimum, because earlier retries only add load.
	minAdvice = 20 * time.Millisecond
	// maxBacklogAdvice is the maximum after a full queue. The queue's length predicts nothing
	// beyond it.
	maxBacklogAdvice = 30 * time.Second
	// laterAdvice is for temporary problems of unknown duration.
	laterAdvice = time.Second
	// divergedAdvice and diskAdvice match the checks of replicas and disk space, which run every
	// few seconds.
	divergedAdvice = 2 * time.Second
	diskAdvice     = 5 * time.Second
)
