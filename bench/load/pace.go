package load

import (
	"context"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"lockstep/bench/stats"
)

// pace makes requests begin at a fixed rate, whatever happened to those before: an open loop. The
// latency counts from the intended start, so it includes waiting for a free connection.
type pace struct {
	every  float64        // nanoseconds between two starts
	starts chan time.Time // the starts that are due
	behind []time.Time    // starts for which no connection was free until the end
}

func newPace(perSecond float64, batch int) *pace {
	return &pace{every: float64(batch) * float64(time.Second) / perSecond, starts: make(chan time.Time)}
}

// run hands out starts until the given time.
func (p *pace) run(ctx context.Context, to time.Time) {
	defer close(p.starts)
	end := time.NewTimer(time.Until(to))
	defer end.Stop()
	began := time.Now()
	for n := 0; ; n++ {
		due := began.Add(time.Duration(float64(n) * p.every))
		if !due.Before(to) {
			return
		}
		sleepPrecisely(time.Until(due))
		select {
		case p.starts <- due:
		case <-ctx.Done():
			return
		case <-end.C:
			for ; due.Before(to); n++ {
				p.behind = append(p.behind, due)
				due = began.Add(time.Duration(float64(n+1) * p.every))
			}
			return
		}
	}
}

// next waits for the next start; it returns false at the end. Without a pace, a request may start
// now.
func (p *pace) next() (time.Time, bool) {
	if p == nil {
		return time.Now(), true
	}
	due, ok := <-p.starts
	return due, ok
}

// addBehind adds the requests that were never sent to the latencies, with their time of waiting. It
// returns their number.
func (p *pace) addBehind(m *stats.Meter) int {
	if p == nil {
		return 0
	}
	for _, due := range p.behind {
		m.Observe(due, m.To)
	}
	return len(p.behind)
}

// Refusals makes workers give up a transaction that is rejected temporarily, like a client whose
// user has left. The next transaction replaces it and uses its id. Refusals also records how long
// the answers took, from sending.
type Refusals struct {
	from, to time.Time

	mu      sync.Mutex
	Refused *hdrhistogram.Histogram
	Commits *hdrhistogram.Histogram
}

// took records an answer to a transaction sent at the given time.
func (r *Refusals) took(sent time.Time, committed bool) {
	now := time.Now()
	if now.Before(r.from) || now.After(r.to) {
		return
	}
	h := r.Refused
	if committed {
		h = r.Commits
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = h.RecordValue(max(1, now.Sub(sent).Microseconds())) // the only error is a value above an hour, but attempts end after seconds
}

// NewRefusals records the answers of a period.
func NewRefusals(from, to time.Time) *Refusals {
	return &Refusals{from: from, to: to, Refused: stats.NewHistogram(), Commits: stats.NewHistogram()}
}
