package bench

import "time"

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

// spanMeter measures one period of a worker pool.
type spanMeter struct {
	pool    *workerPool
	began   time.Time
	commits int64
	errors  map[string]int64
}

// span begins a period. There can be only one at a time.
func (p *workerPool) span() *spanMeter {
	p.gaps.reset()
	p.gaps.slowest.Store(0)
	return &spanMeter{pool: p, began: time.Now(), commits: p.tally.committed.Load(), errors: p.tally.errors()}
}

// end returns what clients saw in the period.
func (m *spanMeter) end() *Span {
	took := time.Since(m.began).Seconds()
	g := m.pool.gaps
	gap := max(g.gap(), time.Duration(g.now()-g.lastCommit()))
	s := &Span{
		Seconds: took, PerSecond: float64(m.pool.tally.committed.Load()-m.commits) / took,
		Gap: inMillis(gap), Slowest: inMillis(time.Duration(g.slowest.Load())),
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

// took records the duration of a transaction that has just got its outcome.
func (g *gapMeter) took(d time.Duration) {
	for {
		slowest := g.slowest.Load()
		if int64(d) <= slowest || g.slowest.CompareAndSwap(slowest, int64(d)) {
			return
		}
	}
}

// begin makes an open gap count from now.
func (g *gapMeter) begin() {
	if now := g.now(); g.last.Load() != 0 {
		g.last.Store(now)
	}
	g.reset()
}
