package clock

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// window is how long the largest distance of a clock is remembered, at least; at most twice
	// that.
	window = 5 * time.Second
	// remembered is how long the clock of a silent node counts. Clocks drift by some milliseconds
	// per hour.
	remembered = time.Hour
	// fresh is the greatest age of the agreed distance when it is used.
	fresh = 100 * time.Millisecond
)

// Clock is a node's view of its cluster's clocks. It is safe for concurrent use.
type Clock struct {
	read func() (wall time.Time, since time.Duration) // reads this node's clocks

	distance atomic.Int64 // distance of the agreed time from the monotonic clock, in nanoseconds
	worked   atomic.Int64 // when it was computed, on the monotonic clock; 0: never

	mu    sync.Mutex
	peers map[uint64]*peer
}

// Reading is a node's view of the time.
type Reading struct {
	Wall   time.Time // its own clock
	Agreed time.Time // the agreed time
	Known  int       // number of clocks that it is computed from
}

// peer is another node's clock.
type peer struct {
	wall   recentMax
	agreed recentMax     // its agreed time
	known  int           // number of clocks that this is computed from
	heard  time.Duration // time of its last heartbeat
}

// recentMax is the largest recent distance of a clock from this node's monotonic clock.
type recentMax struct {
	now, before time.Duration // in this window and the one before
	began       time.Duration // beginning of this window
}

func (l *recentMax) distance() time.Duration { return max(l.now, l.before) }

func (l *recentMax) hear(d, since time.Duration) {
	if since-l.began >= window {
		l.now, l.before, l.began = d, l.now, since
	} else {
		l.now = max(l.now, d)
	}
}

// New returns a clock that knows no other nodes yet. Until it does, its time is that of wall.
func New(wall func() time.Time) *Clock {
	start := time.Now()
	return newClock(func() (time.Time, time.Duration) { return wall(), time.Since(start) })
}

func newClock(read func() (time.Time, time.Duration)) *Clock {
	return &Clock{read: read, peers: map[uint64]*peer{}}
}

// Heard handles another node's view of the time when it sent a heartbeat.
func (c *Clock) Heard(node uint64, r Reading) {
	_, since := c.read()
	wall, agreed := time.Duration(r.Wall.UnixNano())-since, time.Duration(r.Agreed.UnixNano())-since
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[node]
	if p == nil {
		p = &peer{wall: recentMax{wall, wall, since}}
		c.peers[node] = p
	}
	p.wall.hear(wall, since)
	if p.known != r.Known { // it now uses other clocks
		p.agreed = recentMax{agreed, agreed, since}
	}
	p.agreed.hear(agreed, since)
	p.known, p.heard = r.Known, since
}

// Say returns this node's view of the time, for other nodes.
func (c *Clock) Say() Reading {
	agreed := c.Now()
	wall, _ := c.read()
	c.mu.Lock()
	defer c.mu.Unlock()
	return Reading{Wall: wall, Agreed: agreed, Known: 1 + len(c.peers)}
}

// Keep removes all other nodes than the given ones.
func (c *Clock) Keep(nodes []uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for id := range c.peers {
		if !slices.Contains(nodes, id) {
			delete(c.peers, id)
		}
	}
}

// Now returns the agreed time in UTC.
func (c *Clock) Now() time.Time {
	_, since := c.read()
	if at := c.worked.Load(); at == 0 || since-time.Duration(at) >= fresh {
		c.agree()
	}
	return time.Unix(0, c.distance.Load()+int64(since)).UTC()
}

// agree computes the agreed distance again.
func (c *Clock) agree() {
	wall, since := c.read()
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []time.Duration{time.Duration(wall.UnixNano()) - since}
	for id, p := range c.peers {
		if since-p.heard > remembered {
			delete(c.peers, id)
			continue
		}
		all = append(all, p.wall.distance())
	}
	slices.Sort(all)
	agreed, known := all[(len(all)-1)/2], len(all)
	// A node that has just started uses the agreed time of a node that knows more clocks.
	for _, p := range c.peers {
		if p.known > known {
			agreed, known = p.agreed.distance(), p.known
		}
	}
	c.distance.Store(int64(agreed))
	c.worked.Store(int64(max(since, 1)))
}

// Known returns how many clocks the agreed time is computed from, here or on the node that knows
// most.
func (c *Clock) Known() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	known := 1 + len(c.peers)
	for _, p := range c.peers {
		known = max(known, p.known)
	}
	return known
}

// Off returns how far this node's clock is ahead of the agreed time.
func (c *Clock) Off() time.Duration {
	wall, _ := c.read()
	return wall.Sub(c.Now()).Round(time.Millisecond)
}

// PeerOff returns how far another node's clock is ahead of the agreed time. ok is false if that
// isn't known.
func (c *Clock) PeerOff(node uint64) (off time.Duration, ok bool) {
	c.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.peers[node]
	if p == nil {
		return 0, false
	}
	return (p.wall.distance() - time.Duration(c.distance.Load())).Round(time.Millisecond), true
}
