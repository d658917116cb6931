package timers

import (
	"math"
	"time"

	"lockstep/engine"
)

const (
	// backlogShare is the part of the time that a backlog gets while clients keep the group busy. It
	// costs them about three times that, because the store compacts afterwards. If clients are mostly
	// idle, a backlog gets up to idleShare more. It may save up to savedTime.
	backlogShare = 0.035
	idleShare    = 0.5
	savedTime    = 20 * time.Millisecond
	// activeFor is how long clients count as active after a transaction.
	activeFor = 200 * time.Millisecond
	// freshFor is how fast the right to keep up with new work fades. Without that, calls that were
	// created over hours could all run at once.
	freshFor = time.Second

	// A portion is the number of calls that one step takes from a backlog. It shrinks after a step
	// that took longer than slowStep, because clients wait behind it.
	minPortion, firstPortion, maxPortion = 16, 128, 1024
	slowStep                             = 200 * time.Millisecond
	// rowsPerCall is how many rows can be removed in the time of one call.
	rowsPerCall = 4
	// maxFresh limits the calls that a step adds for new work. It leaves clients room in the orderer.
	maxFresh = 3072

	// burstShare is the part of timers_per_second that may run at once.
	burstShare = 0.1
	// heldRowsPause follows a step that could remove no row.
	heldRowsPause = 250 * time.Millisecond
)

// amount is a quantity of work.
type amount struct{ runs, calls, rows int }

// pace decides how much work a step may do. It reads no clock.
type pace struct {
	observed time.Time
	revision uint64 // the last one seen, plus the operations since then
	arrivals engine.Arrivals

	idle                  float64 // recent share of the samples that found no request of a client
	lastClient            time.Time
	saved                 time.Duration // for the backlog; negative while it must rest
	portion               int
	freshCalls, freshRows float64 // what clients have just created
	tokens                float64 // calls and runs that timers_per_second allows now
	rowsHeldUntil         time.Time
}

// observe takes note of what has happened in the group since the last call.
func (p *pace) observe(now time.Time, revision uint64, arrivals engine.Arrivals, perSecond int) {
	burst := max(burstShare*float64(perSecond), 1)
	if p.observed.IsZero() {
		*p = pace{observed: now, revision: revision, arrivals: arrivals, portion: firstPortion, tokens: burst}
	}
	passed := now.Sub(p.observed)
	if revision > p.revision {
		p.lastClient = now
	}
	kept := math.Exp(-passed.Seconds() / freshFor.Seconds())
	// After a long time without a look, for example as a follower, most arrivals are old.
	recent := min(freshFor.Seconds()/max(passed.Seconds(), 1e-9), 1)
	p.freshCalls = kept*p.freshCalls + recent*float64(max(arrivals.Calls-p.arrivals.Calls, 0))
	p.freshRows = kept*p.freshRows + recent*float64(max(arrivals.Rows-p.arrivals.Rows, 0))
	p.saved = min(p.saved+time.Duration((backlogShare+idleShare*p.idle*p.idle)*float64(passed)), savedTime)
	if !p.hasClients(now) {
		p.saved = savedTime
	}
	p.tokens = min(p.tokens+passed.Seconds()*float64(perSecond), burst)
	p.observed, p.revision, p.arrivals = now, revision, arrivals
}

// sample notes whether a request of a client is in progress between two steps.
func (p *pace) sample(busy bool) {
	const weight = 1.0 / 16
	if p.idle *= 1 - weight; !busy {
		p.idle += weight
	}
}

func (p *pace) hasClients(now time.Time) bool { return now.Sub(p.lastClient) < activeFor }

// allowed returns the most that the next step may do. Each schedule may always make one run, so that
// it stays on time while a backlog rests.
func (p *pace) allowed() amount {
	a := amount{runs: 1, calls: min(int(p.freshCalls), maxFresh), rows: min(int(p.freshRows), maxFresh*rowsPerCall)}
	if p.saved >= 0 {
		a = amount{runs: p.portion, calls: a.calls + p.portion, rows: a.rows + p.portion*rowsPerCall}
	}
	tokens := max(int(p.tokens), 0)
	a.runs, a.calls = min(a.runs, (tokens+1)/2), min(a.calls, tokens)
	if p.observed.Before(p.rowsHeldUntil) {
		a.rows = 0
	}
	return a
}

// callsBeside returns how many of some calls fit beside some runs. One always does, so that
// schedules can't starve calls. The next steps pay for it.
func (p *pace) callsBeside(runs, calls int) int { return min(calls, max(int(p.tokens)-runs, 1)) }

// spend accounts for a step that made some revisions and took some time.
func (p *pace) spend(done amount, revisions int, took time.Duration) {
	p.revision += uint64(revisions)
	p.tokens -= float64(done.runs + done.calls)
	calls, rows := min(float64(done.calls), p.freshCalls), min(float64(done.rows), p.freshRows)
	p.freshCalls, p.freshRows = p.freshCalls-calls, p.freshRows-rows

	// A small step mostly waits for the log, which takes nothing from clients. So it pays only its
	// part of a portion.
	all := float64(done.runs+done.calls) + float64(done.rows)/rowsPerCall
	backlog := all - calls - rows/rowsPerCall
	p.saved -= time.Duration(float64(took) * backlog / max(all, float64(p.portion)))
	switch {
	case 2*backlog < float64(p.portion): // it says little about a portion
	case took > slowStep:
		p.portion = max(p.portion/2, minPortion)
	case took < slowStep/3:
		p.portion = min(p.portion*2, maxPortion)
	}
}
