package peer

import "time"

const (
	// MaxFrameBytes is the default limit of a frame's payload. A batch of the largest log entries
	// fits, and a faulty peer can't use up a node's memory.
	MaxFrameBytes = 64 << 20

	// HandshakeTimeout limits a handshake. It is far longer than the round trip of a slow link, and
	// short enough to drop silent connections soon.
	HandshakeTimeout = 3 * time.Second

	// WriteTimeout limits one flush. A peer that accepts no bytes for that long counts as lost.
	WriteTimeout = 10 * time.Second

	// UnackedTimeout is how long sent bytes may stay unacknowledged before the system closes the
	// connection. By default that takes a quarter of an hour.
	UnackedTimeout = 10 * time.Second

	// MaxConnections limits accepted connections, including handshakes. A node has a few per peer.
	MaxConnections = 4096

	// MaxHandshakes limits simultaneous handshakes. Above it, each new one ends another.
	MaxHandshakes = 1024

	// farewellTime and farewellBytes limit what is still read from a side that was refused before
	// its first message. It is more than a TLS ClientHello.
	farewellTime  = time.Second
	farewellBytes = 64 << 10

	// displacedPause is how long a node isn't dialled after another one has answered at its address.
	displacedPause = 5 * time.Second
	// strangerPause is shorter, because a node that has lost its folder learns that from these calls.
	strangerPause = 500 * time.Millisecond

	// MaxAddressBytes limits an advertised address: a DNS name (253 bytes) and a port.
	MaxAddressBytes = 300

	// MaxReasonBytes limits the text of a refusal.
	MaxReasonBytes = 500

	// MaxConcurrentCalls limits the questions of one connection that are processed at the same
	// time. Above it the connection isn't read, which slows the callers down.
	MaxConcurrentCalls = 256

	// bufferBytes is the size of a connection's read and write buffers. Several small frames fit
	// into one system call.
	bufferBytes = 64 << 10

	// growBytes is the step in which memory for a payload is allocated.
	growBytes = 1 << 20

	// acceptBackoffMin and acceptBackoffMax limit the pause after a failed accept, for example
	// without file descriptors.
	acceptBackoffMin = 5 * time.Millisecond
	acceptBackoffMax = time.Second

	// keepAliveIdle, keepAliveInterval and keepAliveCount detect a lost peer on an idle connection
	// in about 15 seconds.
	keepAliveIdle     = 10 * time.Second
	keepAliveInterval = 2 * time.Second
	keepAliveCount    = 3
)
