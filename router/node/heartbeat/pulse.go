package heartbeat

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/policy/supervision"
	"lockstep/router/node/clock"
	"lockstep/txlog/sleep"
)

const (
	// dialWait limits an attempt to reach a peer. dialPause is the pause before the next one, so
	// that an unreachable node costs almost nothing.
	dialWait  = 2 * time.Second
	dialPause = 250 * time.Millisecond
	// quiet is how long a receiver keeps a connection without frames. If the sender still runs, it
	// dials again.
	quiet = 2 * time.Minute
	// reportEvery is how often a report is sent even if it hasn't changed, in case it was missed.
	reportEvery = 10 * time.Second
)

// Conn is a connection of frames between two nodes.
type Conn interface {
	WriteFrame(b []byte) error
	Flush() error
	// ReadFrameInto waits for a frame. It may reuse buf.
	ReadFrameInto(buf []byte) ([]byte, error)
	SetReadDeadline(t time.Time) error
	Close() error
}

// Peer is a node that heartbeats are sent to.
type Peer struct {
	ID    uint64
	Name  string
	Every time.Duration // interval
}

// Config configures a Pulse.
type Config struct {
	// Boot identifies this process. It is never zero.
	Boot uint64
	// Board keeps the state of all nodes.
	Board *Board
	// Dial connects to a peer's Serve.
	Dial func(ctx context.Context, node uint64) (Conn, error)
	// Refused reports whether an error of Dial means that the peer's machine is reachable but
	// nobody listens there.
	Refused func(error) bool
	// Report returns this node's report. It is called before each heartbeat and must be cheap. The
	// result is never changed.
	Report func() []byte
	// Heard receives another node's report, nil if it has not changed. The bytes are valid until it
	// returns.
	Heard func(from uint64, report []byte)
	// Clock returns this node's view of the time. If it is nil or returns zero, heartbeats carry no
	// time, which older versions don't understand. HeardClock receives another node's view.
	Clock      func() clock.Reading
	HeardClock func(from uint64, r clock.Reading)
	// Gone is called if nobody listens at a peer's address.
	Gone func(node uint64)
	// Changed receives each change of a node's state.
	Changed func(Event)
	// Log gets messages about invalid heartbeats. Nil: none are written.
	Log *slog.Logger
}

// Validate returns an error that names the first missing field.
func (c *Config) Validate() error {
	for _, f := range []struct {
		name    string
		missing bool
	}{
		{"Boot", c.Boot == 0}, {"Board", c.Board == nil}, {"Dial", c.Dial == nil}, {"Refused", c.Refused == nil},
		{"Report", c.Report == nil}, {"Heard", c.Heard == nil}, {"Gone", c.Gone == nil}, {"Changed", c.Changed == nil},
	} {
		if f.missing {
			return fmt.Errorf("heartbeat: %s is missing: give it, all fields but Log are needed", f.name)
		}
	}
	return nil
}

// Pulse sends and receives heartbeats.
type Pulse struct {
	cfg      Config
	began    time.Time
	sequence atomic.Uint64

	mu    sync.Mutex
	peers map[uint64]*sender
	over  bool

	work   sync.WaitGroup
	ctx    context.Context
	cancel context.CancelFunc
}

// New starts to watch. SetPeers starts to send.
func New(cfg Config) (*Pulse, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	p := &Pulse{cfg: cfg, began: time.Now(), peers: map[uint64]*sender{}}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.work.Go(p.judge)
	return p, nil
}

// Close stops everything.
func (p *Pulse) Close() {
	p.mu.Lock()
	p.over = true
	p.mu.Unlock()
	p.cancel()
	p.work.Wait()
}

func (p *Pulse) judge() {
	for {
		for _, e := range p.cfg.Board.Tick() {
			p.cfg.Changed(e)
		}
		if !sleep.For(p.ctx, p.cfg.Board.pause()) {
			return
		}
	}
}

// sender sends heartbeats to one peer.
type sender struct {
	peer atomic.Pointer[Peer]
	stop context.CancelFunc
}

// SetPeers replaces the nodes that heartbeats are sent to.
func (p *Pulse) SetPeers(peers []Peer) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.over {
		return
	}
	wanted := map[uint64]bool{}
	for _, peer := range peers {
		wanted[peer.ID] = true
		s := p.peers[peer.ID]
		if s == nil {
			s = &sender{}
			ctx, cancel := context.WithCancel(p.ctx)
			s.stop = cancel
			s.peer.Store(&peer)
			p.peers[peer.ID] = s
			p.work.Go(func() { p.send(ctx, s) })
		}
		s.peer.Store(&peer)
	}
	for id, s := range p.peers {
		if !wanted[id] {
			s.stop()
			delete(p.peers, id)
		}
	}
}

// send sends heartbeats to one peer until it is removed.
func (p *Pulse) send(ctx context.Context, s *sender) {
	tick := time.NewTimer(0)
	defer tick.Stop()
	var to outgoing
	defer to.close()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		peer := *s.peer.Load()
		var pause time.Duration
		// A connection that breaks is dialed again at once. If the peer's process has ended, the refusal
		// lets its tasks move without waiting for their lease.
		if connected := to.conn != nil; !p.beat(ctx, &peer, &to) && !(connected && p.beat(ctx, &peer, &to)) {
			pause = dialPause
		}
		// Intervals begin at the same time for all peers, so that the process wakes and builds its report once.
		every := max(peer.Every, supervision.MinInterval)
		tick.Reset(max(pause, every-time.Since(p.began)%every))
	}
}

// outgoing is the connection to a peer.
type outgoing struct {
	conn   Conn
	report []byte // last sent on this connection
	sent   time.Time
	frame  []byte
}

func (o *outgoing) close() {
	if o.conn != nil {
		_ = o.conn.Close()
		o.conn, o.report = nil, nil
	}
}

// beat sends one heartbeat. If there is no connection, it dials first.
func (p *Pulse) beat(ctx context.Context, peer *Peer, to *outgoing) bool {
	if to.conn == nil {
		dialing, cancel := context.WithTimeout(ctx, dialWait)
		conn, err := p.cfg.Dial(dialing, peer.ID)
		cancel()
		if err != nil {
			p.noteReach(ctx, peer, err)
			return false
		}
		to.conn = conn
		p.cfg.Board.Reached(peer.Name, supervision.ReachTaken)
	}
	b := p.cfg.Board.Beat(peer.Name)
	b.Boot, b.Sequence = p.cfg.Boot, p.sequence.Add(1)
	report := p.cfg.Report()
	send := report
	if now := time.Now(); bytes.Equal(report, to.report) && now.Sub(to.sent) < reportEvery {
		send = nil
	} else {
		to.report, to.sent = report, now
	}
	s := payload{report: send}
	if p.cfg.Clock != nil {
		s.clock = p.cfg.Clock()
	}
	to.frame = appendFrame(to.frame[:0], &b, s)
	err := to.conn.WriteFrame(to.frame)
	if err == nil {
		err = to.conn.Flush()
	}
	if err != nil {
		to.close()
	}
	return err == nil
}

func (p *Pulse) noteReach(ctx context.Context, peer *Peer, err error) {
	switch {
	case ctx.Err() != nil: // the peer was removed, or this node stops
	case p.cfg.Refused(err):
		p.cfg.Board.Reached(peer.Name, supervision.ReachRefused)
		p.cfg.Gone(peer.ID)
	default:
		p.cfg.Board.Reached(peer.Name, supervision.ReachNone)
	}
}

// Serve receives a peer's heartbeats until the connection ends, on the caller's goroutine.
func (p *Pulse) Serve(from uint64, conn Conn) {
	defer conn.Close()
	var buf []byte
	for p.ctx.Err() == nil {
		if conn.SetReadDeadline(time.Now().Add(quiet)) != nil {
			return
		}
		frame, err := conn.ReadFrameInto(buf)
		if err != nil {
			return
		}
		var b supervision.Beat
		s, err := decodeFrame(frame, &b)
		if err != nil {
			p.cfg.Log.Warn("a peer's heartbeat can't be read", "peer", fmt.Sprintf("%016x", from), "error", err)
			return
		}
		p.cfg.Board.Heard(&b)
		if !s.clock.Wall.IsZero() && p.cfg.HeardClock != nil {
			p.cfg.HeardClock(from, s.clock)
		}
		p.cfg.Heard(from, s.report)
		buf = frame[:0]
	}
}
