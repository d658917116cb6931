package txlog

import "time"

const (
	// MaxEntryBytes limits one entry. The orderer ends an entry at 4 MiB, but one more transaction
	// may be in it.
	MaxEntryBytes = 16 << 20

	// MaxInMemoryBytes limits the entries of a group that a replica has received but not applied.
	// Above it proposals return ErrBusy, unless only a replica that is catching up or has no
	// vote has more (catchup.go). There must be room for several of the largest entries.
	MaxInMemoryBytes = 64 << 20

	// MaxInFlight limits a group's proposals without an outcome. The orderer has only a few.
	MaxInFlight = 1024

	// MaxReplicaGroups is how many groups can run on one host with a worker each to apply entries.
	// A replica that has entries to apply can't be elected. So if groups shared a worker, a slow
	// entry of one would delay the failover of another.
	MaxReplicaGroups = 32

	// stepWorkers is the number of workers that write the log and send messages. With a single one,
	// groups share writes, syncs and frames, and nothing else is woken. The number is recorded in
	// the directory when it is first used. formerStepWorkers is that of earlier versions.
	// Holding entries back, so that those of all groups leave together, gains nothing.
	stepWorkers       = 1
	formerStepWorkers = 8

	// logShards is the number of stores that hold the log. With a single one, groups share each
	// sync of the disk. It is also recorded in the directory.
	logShards = 1

	// logMemtableBytes and logMemtables limit the memory of the log store.
	logMemtableBytes = 16 << 20
	logMemtables     = 4

	// logTableBytes is the size of the log store's tables. A large table holds the newest entries of
	// several groups, so its keys span their older entries, and each compaction rewrites those too.
	// Most small tables overlap nothing. They don't slow down reads, so there may be logNewTables
	// of them before their number alone starts a compaction.
	logTableBytes = 1 << 20
	logNewTables  = 500

	// A write of the log counts as stuck if stallLooks checks, one per stallInterval, find it
	// unfinished. Disks sometimes take several seconds.
	stallInterval = 5 * time.Second
	stallLooks    = 4

	// snapshotWorkers and closeWorkers are small because that work is rare, and every worker wakes
	// up regularly.
	snapshotWorkers = 4
	closeWorkers    = 2

	// sendQueueBytes limits the messages that wait for one peer. Further ones are dropped, and Raft
	// sends them again.
	sendQueueBytes = 64 << 20

	// receiveQueueBytes limits the messages that a replica has received and not handled.
	receiveQueueBytes = 64 << 20

	// maxRaftFrame is the size above which a batch of messages is split into several frames. It is
	// far below the network's limit on frames, even if one of the largest entries follows.
	maxRaftFrame = 16 << 20

	// proposalTimeout is when a proposal without an outcome becomes Unknown. The proposer reacts to
	// a change of leader long before that; this only frees memory.
	proposalTimeout = 30 * time.Second

	// readLogBytes is about how much of the log is read at a time: some milliseconds of disk time.
	readLogBytes = 1 << 20

	// libraryReadBytes is what the library requests when it reads its log to send or apply it
	// (MaxEntrySize and MaxApplyEntrySize in its settings). For a follower that is behind, it gets
	// at most behindBytes at once, about a millisecond's work, and behindBytesPerSecond on average,
	// which is what a replica can apply with one processor.
	libraryReadBytes     = 64 << 20
	behindBytes          = 1 << 20
	behindBytesPerSecond = 20 << 20

	// catchUpBytes limits what a replica that is behind may have received and not applied: some
	// seconds' work.
	catchUpBytes = MaxInMemoryBytes / 2
	// resumeBytes: a replica without a vote refuses entries above catchUpBytes, until only this much
	// is left. Each new beginning costs a round trip and entries that are sent twice.
	resumeBytes = catchUpBytes / 2

	// behindAlone: if nothing was committed for this long, reads for a follower aren't limited. It
	// may be the one that is missing for a majority.
	behindAlone = 50 * time.Millisecond

	// retainTime is how long the log is kept after a follower that is behind last needed it.
	// Retentions are updated every retainEvery, and there are at most maxRetentions. At most
	// maxRetainedLogs times Config.LogBytes are kept. A replica that needs more is sent the state
	// again.
	retainTime      = time.Minute
	retainEvery     = time.Second
	maxRetentions   = 1000
	maxRetainedLogs = 8

	// defaultSnapshotEntries and defaultLogBytes are the defaults of the fields
	// of Config. An entry is a whole batch of transactions. At a thousand entries per second the
	// log covers half a minute of a replica's absence; after that it is sent the state.
	defaultSnapshotEntries = 50_000
	defaultLogBytes        = 256 << 20

	// eventQueue limits the events that wait for Config.OnEvent. Further ones are counted and
	// dropped.
	eventQueue = 1024

	// dialWait limits connecting to a peer for Raft messages.
	dialWait = time.Second

	// dialPatience is how long a message waits for a connection that is being dialled: a few round
	// trips within one site. Later messages wait too, so it is far below an election timeout.
	dialPatience = 10 * time.Millisecond

	// redialMin and redialMax limit the pause between attempts to reach a peer.
	redialMin = 10 * time.Millisecond
	redialMax = 500 * time.Millisecond
)

const (
	// graceTicks is how long a proposal may still get a definite outcome after its leader lost the
	// leadership.
	graceTicks = 20

	// changeAttempts limits how often a change of members is repeated because another one came
	// first.
	changeAttempts = 20

	// closeWait limits the wait for a state machine to close.
	closeWait = 10 * time.Second

	// logWait is how long an applied entry may take to reach this replica's own disk.
	logWait = 2 * time.Second

	// compactionWait limits one request for a compaction. A failed request is repeated after
	// compactionRetry, up to compactionTries times: for some hours, while a large state is sent.
	compactionWait  = time.Minute
	compactionRetry = 10 * time.Second
	compactionTries = 200
)

const (
	// copyPatience is how long to wait for a copy that doesn't answer before a witness alone
	// confirms entries that the copy lacks. Pauses of that length are common. If the only other
	// copy were lost during one, the group would stand still until it is back.
	copyPatience = 500 * time.Millisecond

	// keepsUpEntries: a slow copy counts as keeping up again if it lacks at most this many entries.
	keepsUpEntries = 64
	// farBehindEntries is how many entries a member may lack and still count as able to take over
	// (KeepingUp). It is less than a second's worth, and the member has caught up before anybody
	// notices.
	farBehindEntries = 1000

	// maxHeldBack limits the messages to one host that wait for the disk or for copies. Each waits
	// at most holdGraces times as long as copies are waited for, and at least leastHold. Raft sends
	// a dropped message again, and the new one waits again. If messages were dropped before the
	// patience with a copy ends, it would never end.
	maxHeldBack = 4096
	leastHold   = time.Second
	holdGraces  = 3
)

const (
	// campaignShare: each follower gives the one before it this part of an election timeout to win
	// when a leader's process is gone. Hosts notice the loss at different times, and two candidates
	// could split the votes.
	campaignShare = 4

	// timeoutNowTimes is how often a TimeoutNow is delivered: at once, and after 1, 3, 7, 15 and 31
	// ms.
	timeoutNowTimes = 6
)
