package load

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/internal/harness"
	"lockstep/bench/stats"
)

const (
	// SettleTime is the time between a recovery and the next fault, so that their gaps stay
	// separate.
	SettleTime = time.Second
	// RecoveryTime is how long there may be no commits after a fault before the run fails.
	RecoveryTime = 60 * time.Second
	// GapTime is how long after a fault its gap is measured.
	GapTime = 1500 * time.Millisecond
)

// GapMeter measures the longest time between two successive commits seen by any client. It is safe
// for concurrent use.
type GapMeter struct {
	origin  time.Time
	last    atomic.Int64 // time of the last commit, in nanoseconds since origin
	length  atomic.Int64 // longest gap that ended since the last reset
	slowest atomic.Int64 // slowest transaction that ended since the last span began, in nanoseconds

	mu     sync.Mutex // protects widest
	widest Gap
}

// Gap is the time between two successive commits, in nanoseconds since the meter's origin.
type Gap struct {
	From, Until int64
	// Asked is the time when the request with the later commit was sent; 0: unknown.
	Asked int64
}

// NewGapMeter returns a meter whose origin is now.
func NewGapMeter() *GapMeter { return &GapMeter{origin: time.Now()} }

// Now returns the current time in nanoseconds since origin.
func (g *GapMeter) Now() int64 { return int64(time.Since(g.origin)) }

// Commit records that a client has just received the answer to a request: a commit.
func (g *GapMeter) Commit(sent time.Time) { g.note(g.Now(), int64(sent.Sub(g.origin))) }

func (g *GapMeter) note(now, asked int64) {
	before := g.last.Swap(now)
	if before == 0 || now-before <= g.length.Load() {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if now-before > g.length.Load() {
		g.length.Store(now - before)
		g.widest = Gap{before, now, asked}
	}
}

// Reset forgets earlier gaps. A gap that is still open counts from its beginning.
func (g *GapMeter) Reset() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.length.Store(0)
	g.widest = Gap{}
}

// LongestGap returns the longest gap since the last reset.
func (g *GapMeter) LongestGap() Gap {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.widest
}

// Since converts a time of another process to nanoseconds since origin, by the wall clock.
func (g *GapMeter) Since(t time.Time) int64 { return int64(t.Round(0).Sub(g.origin.Round(0))) }

// Longest returns the length of the longest gap since the last reset.
func (g *GapMeter) Longest() time.Duration { return time.Duration(g.length.Load()) }

// LastCommit returns the time of the last commit, in nanoseconds since origin.
func (g *GapMeter) LastCommit() int64 { return g.last.Load() }

// AwaitCommit waits for a commit that is later than the given time from now.
func (g *GapMeter) AwaitCommit(ctx context.Context, after time.Duration) error {
	at := g.Now() + int64(after)
	return harness.Await(ctx, RecoveryTime, "transactions commit", func(context.Context) error {
		if g.LastCommit() <= at {
			return errors.New("nothing has committed")
		}
		return nil
	})
}

// took records the duration of a transaction that has just got its outcome.
func (g *GapMeter) took(d time.Duration) {
	for {
		slowest := g.slowest.Load()
		if int64(d) <= slowest || g.slowest.CompareAndSwap(slowest, int64(d)) {
			return
		}
	}
}

// Restart makes an open gap count from now.
func (g *GapMeter) Restart() {
	if now := g.Now(); g.last.Load() != 0 {
		g.last.Store(now)
	}
	g.Reset()
}

// Span is what clients saw in a period.
type Span struct {
	Seconds   float64 `json:"seconds"`
	PerSecond float64 `json:"tx_per_second"` // committed
	// Gap is the longest time between two successive commits seen by any client. A gap that is open
	// at the beginning counts from its start, one that is open at the end counts up to there.
	Gap float64 `json:"gap_ms"`
	// Slowest is the longest time from a transaction's first attempt to its outcome.
	Slowest float64          `json:"slowest_ms"`
	Errors  map[string]int64 `json:"errors,omitempty"` // answers that were no outcome, by code
}

// SpanMeter measures one period of a worker pool.
type SpanMeter struct {
	pool    *Pool
	Began   time.Time
	commits int64
	errors  map[string]int64
}

// Span begins a period. There can be only one at a time.
func (p *Pool) Span() *SpanMeter {
	p.Gaps.Reset()
	p.Gaps.slowest.Store(0)
	return &SpanMeter{pool: p, Began: time.Now(), commits: p.tally.committed.Load(), errors: p.tally.errors()}
}

// End returns what clients saw in the period.
func (m *SpanMeter) End() *Span {
	took := time.Since(m.Began).Seconds()
	g := m.pool.Gaps
	gap := max(g.Longest(), time.Duration(g.Now()-g.LastCommit()))
	s := &Span{
		Seconds: took, PerSecond: float64(m.pool.tally.committed.Load()-m.commits) / took,
		Gap: stats.Millis(gap), Slowest: stats.Millis(time.Duration(g.slowest.Load())),
	}
	for code, n := range m.pool.tally.errors() {
		if n -= m.errors[code]; n > 0 {
			if s.Errors == nil {
				s.Errors = map[string]int64{}
			}
			s.Errors[code] = n
		}
	}
	return s
}
