package bench

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// gapMeter measures the longest time between two successive commits seen by any client. It is safe
// for concurrent use.
type gapMeter struct {
	origin  time.Time
	last    atomic.Int64 // time of the last commit, in nanoseconds since origin
	longest atomic.Int64 // longest gap that ended since the last reset
	slowest atomic.Int64 // slowest transaction that ended since the last span began, in nanoseconds

	mu     sync.Mutex // protects widest
	widest gap
}

// gap is the time between two successive commits, in nanoseconds since the meter's origin.
type gap struct {
	from, until int64
	// asked is the time when the request with the later commit was sent; 0: unknown.
	asked int64
}

func newGapMeter() *gapMeter { return &gapMeter{origin: time.Now()} }

// now returns the current time in nanoseconds since origin.
func (g *gapMeter) now() int64 { return int64(time.Since(g.origin)) }

// commit records that a client has just received the answer to a request: a commit.
func (g *gapMeter) commit(sent time.Time) { g.note(g.now(), int64(sent.Sub(g.origin))) }

func (g *gapMeter) note(now, asked int64) {
	before := g.last.Swap(now)
	if before == 0 || now-before <= g.longest.Load() {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if now-before > g.longest.Load() {
		g.longest.Store(now - before)
		g.widest = gap{before, now, asked}
	}
}

// reset forgets earlier gaps. A gap that is still open counts from its beginning.
func (g *gapMeter) reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.longest.Store(0)
	g.widest = gap{}
}

// longestGap returns the longest gap since the last reset.
func (g *gapMeter) longestGap() gap {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.widest
}

// since converts a time of another process to nanoseconds since origin, by the wall clock.
func (g *gapMeter) since(t time.Time) int64 { return int64(t.Round(0).Sub(g.origin.Round(0))) }

// gap returns the length of the longest gap since the last reset.
func (g *gapMeter) gap() time.Duration { return time.Duration(g.longest.Load()) }

// lastCommit returns the time of the last commit, in nanoseconds since origin.
func (g *gapMeter) lastCommit() int64 { return g.last.Load() }

// awaitCommit waits for a commit that is later than the given time from now.
func (g *gapMeter) awaitCommit(ctx context.Context, after time.Duration) error {
	at := g.now() + int64(after)
	ctx, cancel := context.WithTimeout(ctx, recoveryTime)
	defer cancel()
	return poll(ctx, "transactions commit", func(context.Context) error {
		if g.lastCommit() <= at {
			return errors.New("nothing has committed")
		}
		return nil
	})
}

// inMillis converts a duration to milliseconds, with whole microseconds.
func inMillis(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
