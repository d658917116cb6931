package txlog

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/peer"
)

// transportFactory makes the library use the peer network.
type transportFactory struct {
	peers      *peer.Network
	service    byte
	deployment uint64
	log        *slog.Logger
	disk       Disk                             // may be nil
	lost       func(NodeID)                     // called if a peer that was connected is gone
	made       func(*transport)                 // called with the result of Create
	witness    func(shard, replica uint64) bool // reports whether a replica on this host is a witness
	dropFenced func([]raftpb.Message) []raftpb.Message
	others     func(shard uint64) map[uint64]NodeID // see registry.others
	nonVoter   func(replicaKey) *Group
	loneBeats  func() []raftpb.Message
	retain     func(shard, from uint64) // keeps the log from an entry on for a follower
	hasVote    func(NodeID) bool
	yields     func(shard, from, to uint64) bool
	withheld   *withholding
	catchUp    *catchUp
	grace      *electionGrace
	heartbeat  time.Duration // interval of heartbeats to busy groups
	idleBeat   time.Duration // interval of heartbeats to idle groups
}

var _ config.TransportFactory = (*transportFactory)(nil)

// Create is called once per host.
func (f *transportFactory) Create(_ config.NodeHostConfig, messages raftio.MessageHandler, chunks raftio.ChunkHandler) raftio.ITransport {
	t := &transport{transportFactory: *f, messages: messages, chunks: chunks, links: map[*link]struct{}{}, began: time.Now()}
	t.reading = make(chan raftpb.Message, readingQueue)
	t.ctx, t.cancel = context.WithCancel(context.Background())
	f.made(t)
	return t
}

// Validate checks what the library calls an address: a target.
func (f *transportFactory) Validate(target string) bool {
	_, ok := parseTarget(target)
	return ok
}

// transport sends messages on one service of the network and snapshots on the next, so that a
// snapshot never delays a message.
type transport struct {
	transportFactory
	messages raftio.MessageHandler
	chunks   raftio.ChunkHandler
	ctx      context.Context
	cancel   context.CancelFunc
	serving  sync.WaitGroup
	began    time.Time
	reading  chan raftpb.Message // heartbeats that confirm reads, see sendBeats

	receiving   sync.RWMutex // held shared while the library takes a chunk
	arrivals    arrivals
	uncommitted sync.Map // by shard; see isStuck

	mu     sync.Mutex
	closed bool
	links  map[*link]struct{}
}

var _ raftio.ITransport = (*transport)(nil)

func (t *transport) Name() string { return "lockstep-peer" }

func (t *transport) Start() error {
	t.peers.Handle(t.service, t.guarded(t.receiveMessages))
	t.peers.Handle(t.service+1, t.guarded(t.receiveChunks))
	if t.begin() {
		go t.sendSigns()
	}
	if t.begin() {
		go t.sendBeats()
	}
	return nil
}

// Close ends all connections and waits until no message is being handed to the library.
func (t *transport) Close() error {
	t.mu.Lock()
	t.closed = true
	links := make([]*link, 0, len(t.links))
	for l := range t.links {
		links = append(links, l)
	}
	t.mu.Unlock()
	t.cancel()
	t.peers.Unhandle(t.service)
	t.peers.Unhandle(t.service + 1)
	for _, l := range links {
		l.Close()
	}
	t.serving.Wait()
	return nil
}

// guarded registers a handler, so that Close can wait for it. It does nothing if the transport is
// closed.
func (t *transport) guarded(handle peer.Handler) peer.Handler {
	return func(from uint64, c *peer.Conn) {
		if !t.begin() {
			return
		}
		defer t.serving.Done()
		stop := context.AfterFunc(t.ctx, func() { _ = c.Close() })
		defer stop()
		handle(from, c)
	}
}

func (t *transport) begin() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.serving.Add(1)
	return true
}

// messagesKept limits the messages whose memory a connection keeps for its next batch.
const messagesKept = 4096

// receiveMessages hands a peer's messages to the library, batch by batch.
func (t *transport) receiveMessages(from uint64, c *peer.Conn) {
	t.heard(NodeID(from))
	source := NodeID(from).target()
	var buf []byte
	var room []raftpb.Message
	for {
		frame, err := c.ReadFrameInto(buf)
		if err != nil {
			return
		}
		if cap(frame) <= maxRaftFrame {
			buf = frame // the library copies what it keeps
		}
		batch, dropped, err := decodeBatch(frame, room)
		dropped += t.dropWitnessEntries(&batch)
		batch.Requests = t.dropForFullDisk(t.dropBeatsForVoters(t.dropFenced(batch.Requests)))
		t.catchUp.received(batch.Requests)
		t.withheld.heard(batch.Requests)
		if err != nil || dropped > 0 {
			t.log.Warn("dropped invalid raft messages from a peer", "peer", NodeID(from), "messages", dropped, "error", err)
		}
		if err != nil {
			return
		}
		batch.SourceAddress = source
		t.grace.hear(NodeID(from), batch.Requests, time.Now())
		t.wakeForReads(NodeID(from), batch.Requests)
		batch.Requests = t.withheld.dropRefusals(batch.Requests, t.retain)
		if len(batch.Requests) > 0 && !t.deliver(batch) {
			return
		}
		for _, m := range batch.Requests {
			if m.Type == raftpb.TimeoutNow && batch.DeploymentId == t.deployment {
				t.timeoutNow(m, time.Millisecond)
			}
		}
		if clear(batch.Requests); cap(batch.Requests) <= messagesKept {
			room = batch.Requests
		}
	}
}

// dropWitnessEntries drops messages with entries for a witness (index and term only) if their
// receiver isn't one. A replica with data would take them for entries that change nothing.
func (t *transport) dropWitnessEntries(batch *raftpb.MessageBatch) (dropped int) {
	all := len(batch.Requests)
	batch.Requests = slices.DeleteFunc(batch.Requests, func(m raftpb.Message) bool {
		return metadataOnly(m.Entries) && !t.witness(m.ShardID, m.To)
	})
	return all - len(batch.Requests)
}

// deliver hands a batch to the library. If the library panics, only the connection ends.
func (t *transport) deliver(batch raftpb.MessageBatch) (ok bool) {
	defer func() {
		if r := recover(); r != nil {
			t.log.Error("the raft library refused messages from a peer", "reason", r)
		}
	}()
	t.messages(batch)
	return true
}

// GetConnection returns a connection for messages. It never fails. After an error the library would
// not try the peer again for up to a second, but a restarted peer must be reached at once. See
// link.
func (t *transport) GetConnection(_ context.Context, target string) (raftio.IConnection, error) {
	node, ok := parseTarget(target)
	if !ok {
		return nil, errUnknownReplica
	}
	l := &link{transport: t, node: node, more: make(chan struct{}, 1), behind: map[replicaKey]int{}, beats: map[replicaKey]beat{}, notices: map[replicaKey]*notices{}}
	l.gathering.asked = make(chan struct{}, 1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, peer.ErrClosed
	}
	t.links[l] = struct{}{}
	return l, nil
}

// heard lets links to a node dial again at once. The node has just dialled us, so it is running.
func (t *transport) heard(node NodeID) {
	var links []*link
	t.mu.Lock()
	for l := range t.links {
		if l.node == node {
			links = append(links, l)
		}
	}
	t.mu.Unlock() // link.dial holds the link's lock when it takes this one
	for _, l := range links {
		l.mu.Lock()
		l.wait, l.next = 0, time.Time{}
		l.mu.Unlock()
	}
}

// GetSnapshotConnection dials a connection for one snapshot.
func (t *transport) GetSnapshotConnection(ctx context.Context, target string) (raftio.ISnapshotConnection, error) {
	node, ok := parseTarget(target)
	if !ok {
		return nil, errUnknownReplica
	}
	c, err := t.peers.Dial(ctx, uint64(node), t.service+1)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(t.ctx, func() { _ = c.Close() })
	return &stream{transport: t, conn: c, stop: stop}, nil
}

// link sends messages to one peer. Without a connection it drops them, which Raft allows, and dials
// in the background.
type link struct {
	hasty     bool // it drops messages instead of waiting for a dial, because its sender serves other nodes too
	transport *transport
	node      NodeID
	buf       []byte // used by SendMessageBatch only

	mu      sync.Mutex
	conn    *peer.Conn
	dialing chan struct{} // closed when dialling has ended; nil if nobody dials
	reached bool          // there was a connection since the peer was last gone
	closed  bool
	wait    time.Duration
	next    time.Time // earliest time to dial again

	held      []heldBack         // messages that wait, see withholding
	behind    map[replicaKey]int // number of messages in held or being sent, by receiver
	releasing bool
	more      chan struct{}

	// Only SendMessageBatch uses these.
	beats     map[replicaKey]beat
	notices   map[replicaKey]*notices
	gathering gathering
}

// SendMessageBatch is called by one goroutine of the library for each link. It writes and flushes
// at once. Messages that arrive meanwhile are in the next batch.
func (l *link) SendMessageBatch(batch raftpb.MessageBatch) error {
	conn := l.connection()
	if conn == nil {
		return nil
	}
	batch.Requests = l.transport.dropFenced(batch.Requests)
	l.transport.catchUp.sent(batch.Requests)
	if pause := l.pauseAfter(batch.Requests, time.Now()); pause > 0 {
		defer l.gather(pause)
	}
	batch.Requests = l.dropNotices(l.dropIdleHeartbeats(batch.Requests), time.Now())
	l.withhold(&batch)
	if len(batch.Requests) == 0 {
		return nil
	}
	err := splitBatch(batch, func(part raftpb.MessageBatch) error {
		l.buf = slices.Grow(l.buf[:0], part.SizeUpperLimit())[:part.SizeUpperLimit()]
		n, err := part.MarshalTo(l.buf)
		if err != nil {
			return err
		}
		return conn.Send(l.buf[:n])
	})
	if cap(l.buf) > maxRaftFrame {
		l.buf = nil
	}
	if err != nil {
		l.transport.log.Debug("raft messages to a peer were lost", "peer", l.node, "error", err)
		_ = conn.Close() // its reader notices
	}
	return nil
}

// connection returns the connection, nil if there is none. It waits a moment for one that is being
// dialled. Followers don't talk to each other until one requests the other's vote, and that first
// message should not be lost.
func (l *link) connection() *peer.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conn == nil && l.dialing == nil && !l.closed && !time.Now().Before(l.next) && l.transport.begin() {
		l.dialing = make(chan struct{})
		go l.run()
	}
	if dialing := l.dialing; l.conn == nil && dialing != nil && !l.hasty {
		l.mu.Unlock()
		wait := time.NewTimer(dialPatience)
		select {
		case <-dialing:
		case <-wait.C:
		}
		wait.Stop()
		l.mu.Lock()
	}
	return l.conn
}

// run dials and then waits for the end of the connection, to notice it at once and not by a lost
// message. Then it dials again at once: if the peer refuses, its process is gone.
func (l *link) run() {
	defer l.transport.serving.Done()
	for {
		conn := l.dial()
		if conn == nil {
			return
		}
		_, _ = conn.ReadFrame() // peers send nothing back, so this returns when the connection ends
		_ = conn.Close()
		l.transport.withheld.disconnected() // one more repeat for others is harmless
		l.mu.Lock()
		l.conn = nil
		again := !l.closed
		if again {
			l.dialing = make(chan struct{})
		}
		l.mu.Unlock()
		if !again {
			return
		}
	}
}

// dial connects the link and returns the connection, nil if it fails.
func (l *link) dial() *peer.Conn {
	ctx, cancel := context.WithTimeout(l.transport.ctx, dialWait)
	conn, err := l.transport.peers.Dial(ctx, uint64(l.node), l.transport.service)
	cancel()
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.dialing)
	l.dialing = nil
	if err != nil {
		l.wait = min(max(2*l.wait, redialMin), redialMax)
		l.next = time.Now().Add(l.wait)
		if l.reached && processGone(err) && !l.closed {
			l.reached = false
			l.transport.lost(l.node)
		}
		l.transport.log.Debug("a peer cannot be reached", "peer", l.node, "error", err)
		return nil
	}
	if l.closed {
		_ = conn.Close()
		return nil
	}
	l.conn, l.wait, l.reached = conn, 0, true
	return conn
}

// Close closes the link.
func (l *link) Close() {
	l.mu.Lock()
	l.closed = true
	conn := l.conn
	l.mu.Unlock()
	if conn != nil {
		_ = conn.Close()
	}
	l.transport.mu.Lock()
	delete(l.transport.links, l)
	l.transport.mu.Unlock()
}

// stream sends one snapshot. The receiver answers each chunk. A few chunks may be unanswered.
type stream struct {
	transport *transport
	conn      *peer.Conn
	stop      func() bool
	open      int // unanswered chunks
	buf       []byte
}

// streamWindow is how many chunks of 2 MiB may be unanswered.
const streamWindow = 8

var errChunkRefused = errors.New("the receiver refused a piece of the snapshot")

func (s *stream) SendChunk(chunk raftpb.Chunk) error {
	s.transport.withheld.sentChunk(&chunk)
	s.transport.yield(&chunk)
	s.buf = slices.Grow(s.buf[:0], chunk.Size())[:chunk.Size()]
	n, err := chunk.MarshalTo(s.buf)
	if err != nil {
		return err
	}
	if err := s.conn.Send(s.buf[:n]); err != nil {
		return err
	}
	s.open++
	room := streamWindow
	if chunk.IsLastChunk() {
		room = 0
	}
	for s.open > room {
		_ = s.conn.SetReadDeadline(time.Now().Add(chunkWait))
		answer, err := s.conn.ReadFrame()
		if err != nil {
			return err
		}
		if len(answer) != 1 || answer[0] != chunkTaken {
			return errChunkRefused
		}
		s.open--
	}
	return nil
}

func (s *stream) Close() {
	s.stop()
	_ = s.conn.Close()
}

// chunkWait limits the wait for the answer to a chunk. The receiver writes it to disk first.
const chunkWait = 30 * time.Second
