package order

import (
	"time"

	"lockstep/engine/entry"
)

// Defaults of Config.
const (
	// DefaultPipeline is how many entries are in flight. Transactions that arrive meanwhile gather
	// for the next entry. A second entry would wait for the same disk and only split the
	// transactions: with syncs of 4 ms it costs 16 clients a quarter of their throughput.
	DefaultPipeline = 1
	// DefaultBatchItems limits the transactions of an entry. At 2 µs each they take less than 10 ms
	// to apply, the most that may delay an election.
	DefaultBatchItems = 4096
	// DefaultBatchBytes limits the size of an entry.
	DefaultBatchBytes = 4 << 20
	// DefaultBatchTime limits the time to execute an entry. A copy that is behind in executing
	// can't be elected, and its processor has less time for heartbeats.
	DefaultBatchTime = 50 * time.Millisecond
	// DefaultRequests limits the requests under way from this node's clients. A busy group executes
	// them in well under a second.
	DefaultRequests = 16_384
	// DefaultRequestBytes limits the memory of those requests.
	DefaultRequestBytes = 64 << 20
	// DefaultForeign limits the requests of peers that wait here.
	DefaultForeign = 32_768
	// DefaultForeignBytes limits the memory of those.
	DefaultForeignBytes = 64 << 20
	// DefaultTick is the interval of the clock: the precision of deadlines, and the delay before a
	// refused entry or frame is tried again.
	DefaultTick = 5 * time.Millisecond
	// DefaultStall is how long the log may report nothing about an entry before it is proposed
	// again in the same term. It can be long, because the log rarely loses a proposal silently and
	// a second entry costs a round.
	DefaultStall = 5 * time.Second
	// DefaultSilence is how long a connection with unanswered requests may be silent before it is
	// closed. A ping is sent after a quarter of it.
	DefaultSilence = time.Second
)

const (
	// turnBytes is how much a caller may send in its turn if several have transactions waiting. It
	// is about five small ones, so that a new caller waits little for each of the others. turnDebt
	// is the most that a caller can owe for a large one.
	turnBytes = 1 << 10
	turnDebt  = 64 * turnBytes
	// spareShare: callers with few requests under way may exceed the limits by this share of them.
	spareShare = 8
	// flowsKept is how many callers are remembered that have nothing under way.
	flowsKept = 64
	// itemOverhead is added to the size of each request for its bookkeeping.
	itemOverhead = 128
	// counterSpan is the greatest distance between the numbers of this router's ids under way. It
	// is half of the window that the replicated state remembers (outcome.WindowSize). The other
	// half is for requests that are ordered again under their number after a schema change.
	counterSpan = 1 << 15
	// frameItems and frameBytes limit a frame to a peer. It is large enough to make the fixed cost
	// per frame negligible, and small enough not to delay the next one.
	frameItems = 2048
	frameBytes = 1 << 20
	// framesKept is how many written frames of answers are kept for reuse.
	framesKept = 4
	// missedMillis is how long the log may report nothing about an entry before another one is sent
	// beside it. An entry counts as lost this long after a later one has landed. It is many rounds
	// of a log within one site. A wrong guess costs little, because repeated transactions are
	// recognized by their ids.
	missedMillis = 100
	// gatherTime and gatherRounds (in rounds of the log) limit how long an entry is delayed for the
	// clients of the one before. If processors are scarce, answering clients and reading their next
	// requests takes longer than the round itself. gatherVain limits how many entries aren't
	// delayed after useless delays (62). gatherFirst is how many aren't delayed under a new
	// primary.
	gatherTime   = 10 * time.Millisecond
	gatherRounds = 4
	gatherVain   = 6
	gatherFirst  = 4
	// wheelSlots is the number of ticks that deadlines are sorted into. Later deadlines are checked
	// once per turn of the wheel (20 s at the default tick).
	wheelSlots = 4096
	// idleTicks is the number of ticks without work after which the clock stops.
	idleTicks = 40
	// freeObjects limits the pools of reused objects.
	freeObjects = 8192
	// entriesKept and entriesKeptBytes limit the memory that is kept for reuse by entries. A few
	// are handed over at the same time.
	entriesKept      = 4
	entriesKeptBytes = 1 << 20
	// entryRoomMin is the least memory allocated for an entry, so that it can be reused.
	entryRoomMin = 64 << 10
	// supersededAge is how long a superseded entry is remembered. It may still be applied and
	// answer its requests before its successor does.
	supersededAge = 30 * time.Second
	// maxSuperseded limits the number of those.
	maxSuperseded = 256
	// paceMillis is how often the rate of answers is updated while requests are under way. It is
	// many rounds of the log. After paceStale without answers the rate is out of date. Each update
	// has a weight of one paceShare, because the answers to an entry arrive all at once.
	paceMillis = 100
	paceStale  = 1000
	paceShare  = 8
	// waitMillis is how long requests may wait for their answers under overload. It is long enough
	// for short peaks, and short enough that clients get their answers before they give up. The
	// group counts as overloaded if answers take lateMillis on average, which is many rounds of a
	// log within one site. If nodes are far apart, both are farFactor times as long. A much shorter wait
	// lowers the throughput under overload, and delaying repeated refusals gains nothing.
	waitMillis = 800
	lateMillis = 300
	farFactor  = 4
	// leastEntry is the lowest limit on an entry's transactions, however long earlier entries took.
	// On a busy machine they mostly waited for a processor, and smaller entries would only wait
	// more often.
	leastEntry = 128
	// firstEntry limits the entries of a new primary until it knows how long they take.
	firstEntry = 256
	// leastRoom is how many requests may always be under way.
	leastRoom = 128
	// backlogMillis limits the estimate of a backlog to an hour.
	backlogMillis = 3600 * 1000
	// dialTimeout limits one attempt to connect to the primary.
	dialTimeout = time.Second
	// dialBackoffMin and dialBackoffMax limit the pause after a failed attempt.
	dialBackoffMin = 5 * time.Millisecond
	dialBackoffMax = 200 * time.Millisecond
	// maxTimeoutMillis limits the timeout that a peer may ask for, to an hour.
	maxTimeoutMillis = 3600 * 1000
	// maxItem is the largest encoded transaction or schema change.
	maxItem = entry.MaxItemBytes
	// groupNameBytes limits the name in a connection's first frame.
	groupNameBytes = 255
)
