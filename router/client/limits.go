package client

import "time"

// Limits and defaults.
const (
	// DefaultTimeout limits a call whose context has no deadline. It is also the server's default,
	// so that both give up at the same time.
	DefaultTimeout = 30 * time.Second

	// DefaultAttemptTimeout limits one attempt if there are several servers. A failover takes well
	// under a second, so a server that needs longer than this is stopped, not slow.
	DefaultAttemptTimeout = 5 * time.Second

	// DefaultDialPatience is how long refused connections are repeated if nothing can have been
	// applied. It is longer than a restart of a process.
	DefaultDialPatience = 2 * time.Second

	// shortcutPatience is how long a transaction waits for a remembered primary before it goes to the
	// usual server. The nodes need about as long to replace a frozen primary.
	shortcutPatience = 200 * time.Millisecond
	// firstAvoidance and longestAvoidance limit the time without shortcuts to a server after one has
	// failed. It doubles each time, because the client may be unable to reach that server at all. A nearby
	// server that has failed is asked last for as long.
	firstAvoidance   = 5 * time.Second
	longestAvoidance = 10 * time.Minute
	// maxPrimaries limits the groups whose primary or nearby server is remembered.
	maxPrimaries = 16_384

	// dialTimeout limits one TCP connection. It allows several retransmissions of a SYN.
	dialTimeout = 3 * time.Second
	// expectPatience is for how long a large body waits to be asked for. Servers say so at once.
	expectPatience = 10 * time.Second

	// firstPause and longestPause limit the pause after all servers were tried. It doubles each
	// time, and a random part of up to half is subtracted, so that clients that failed together
	// don't return together.
	firstPause   = 20 * time.Millisecond
	longestPause = time.Second

	// DefaultCertifyAttempts limits the attempts of Certify. Of 64 clients that contend for 10
	// rows and follow the server's advice, one in a thousand needs half as many.
	DefaultCertifyAttempts = 50

	// patientConflicts is the number of conflicts of one Certify after which the whole advised time
	// is waited. Most need no more.
	patientConflicts = 2

	// firstConflictPause limits the pause after a first conflict without advice from the server:
	// about the duration of a transaction.
	firstConflictPause = 5 * time.Millisecond

	// DefaultLease is how long a holder continues without a confirmation from the group's majority.
	// It is many election timeouts, and the same as for a node's commands (router/tasks). The
	// client asks leaseParts times per lease.
	DefaultLease = 1500 * time.Millisecond
	leaseParts   = 3

	// answerGrace is how much longer than the server the client waits, so that the server's answer
	// (504 with an outcome) arrives in time.
	answerGrace = 250 * time.Millisecond

	// verifyGrace is how much longer than its timeout a verification may take, because the digests
	// are computed after the wait.
	verifyGrace = 30 * time.Second

	// feedHeartbeat is the interval of a feed's heartbeats. Its headers may come only with the first.
	feedHeartbeat = 10 * time.Second
	// feedSilence is how long a feed's server may send nothing. It doubles while the feed doesn't move.
	feedSilence        = 3 * feedHeartbeat
	longestFeedSilence = 4 * time.Minute

	// leastProxyBytes is the size below which a proxy's refusal doesn't lead to smaller requests.
	leastProxyBytes = 1 << 10

	// headPatience is how long a stream waits for the head of its answer, which nodes send at once.
	// Then it assumes for bufferedTime that a proxy waits for the end of each request.
	headPatience = 250 * time.Millisecond
	bufferedTime = 10 * time.Second
	// bufferedBytes limits such a request, until the proxy refuses one.
	bufferedBytes = 256 << 10

	// exportRounds is how often all servers are asked to begin a recording.
	exportRounds = 3

	// maxAnswerBytes limits an answer in memory. A page has at most 10,000 rows, and a result at
	// most 1 MiB.
	maxAnswerBytes = 64 << 20

	// maxLineBytes limits one answer in a stream. A result of 1 MiB can become six times larger by
	// escaping.
	maxLineBytes = 8 << 20

	// leastCompressedBytes is the smallest body that is compressed. A smaller one fits into one
	// packet anyway.
	leastCompressedBytes = 1 << 10

	// DefaultWindow is how many lines of a stream may be unanswered. At 120,000 transactions per
	// second that is about 30 ms of work, and a few MB of memory.
	DefaultWindow = 4096

	// DefaultStall is how long a stream waits for an answer before it changes the server.
	DefaultStall = 5 * time.Second

	// chunkBytes is about how much is written at once, to save system calls.
	chunkBytes = 64 << 10

	// heldPause is the pause before temporarily refused lines are sent again.
	heldPause = 50 * time.Millisecond

	// idleConnections is the number of open connections per server, for programs with concurrent
	// calls.
	idleConnections = 256
	// connectionBuffer lets a usual batch, and its answer, pass in one system call.
	connectionBuffer = 16 << 10

	// longestAdvice limits the server's advice when to try again. A time without updates lasts at
	// most a week, so anything longer is an error.
	longestAdvice = 7 * 24 * time.Hour

	// excerptBytes limits the part of an unreadable answer in an error.
	excerptBytes = 200
)
