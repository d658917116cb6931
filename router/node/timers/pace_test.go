package timers

import (
	"testing"
	"time"

	"lockstep/engine"
)

// simulate works on an endless backlog for a minute, in which a call takes 50 µs. It returns the
// calls per second.
func simulate(clients, busy bool, inflow float64, perSecond int) float64 {
	var (
		p        pace
		revision uint64
		made     int
		passed   time.Duration
	)
	for start := time.Unix(1, 0); passed < time.Minute; {
		if clients {
			revision++
		}
		p.sample(busy)
		p.observe(start.Add(passed), revision, engine.Arrivals{Calls: int64(inflow * passed.Seconds())}, perSecond)
		calls := p.allowed().calls
		took := time.Duration(calls) * 50 * time.Microsecond
		p.spend(amount{calls: calls}, calls, took)
		revision, made, passed = revision+uint64(calls), made+calls, passed+took
		if clients || calls == 0 {
			passed += stepPause
		}
	}
	return float64(made) / passed.Seconds()
}

func TestPace(t *testing.T) {
	for _, c := range []struct {
		name          string
		clients, busy bool
		inflow        float64
		perSecond     int
		least, most   float64
	}{
		{"no clients", false, false, 0, 1_000_000, 19_900, 20_000},
		{"a small share", true, true, 0, 1_000_000, 500, 750},
		{"a large share beside few clients", true, false, 0, 1_000_000, 6000, 11_000},
		{"an inflow on top", true, true, 8000, 1_000_000, 8000, 8800},
		{"the limit", false, false, 0, 500, 480, 505},
		{"the limit with an inflow", true, true, 8000, 500, 480, 505},
		{"the lowest limit", false, false, 0, 1, 0.9, 1.05},
	} {
		if got := simulate(c.clients, c.busy, c.inflow, c.perSecond); got < c.least || got > c.most+0.01 {
			t.Errorf("%s: %.1f calls per second, want %v to %v", c.name, got, c.least, c.most)
		}
	}
}
