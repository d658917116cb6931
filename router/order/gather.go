package order

import "time"

// gathering delays the next entry, or the next frame to the primary, for a moment after an entry
// has landed. Clients that wait for an answer often send their next transaction when they get it.
// If the entry left without them, they would wait for its round and then for their own, and clients
// would split into two crowds with half-full entries. It is used only if the pipeline is one entry.
type gathering struct {
	due   int       // the entry leaves when this many are waiting; 0: it isn't delayed
	until time.Time // the entry leaves at this time in any case

	timer *time.Timer // fires at until; nil in tests with their own clock

	held     bool // the entry would have left without the delay
	begun    time.Time
	round    time.Duration // duration of the round of the entry that landed
	answered int           // number of transactions in that entry
	waited   int           // number of others that were waiting then
	others   int           // number of others that arrived during that round

	// The delay is useless if few clients come back, or if others arrive just as fast, as with
	// requests on a fixed schedule. Then some entries aren't delayed, and more of them each time it
	// happens again.
	vain int // delays in a row that were useless
	free int // number of next entries that aren't delayed
}

// begin starts the delay after an entry has landed. waiting is the number of transactions that wait
// for the next entry, others the number that arrived while the entry was in flight.
func (g *gathering) begin(answered, waiting, others int, round time.Duration, now time.Time) {
	if g.free > 0 {
		g.free--
		return
	}
	longest := min(gatherRounds*round, gatherTime)
	if g.held { // nothing was sent since the answers before
		longest = min(longest, g.until.Sub(now))
	}
	*g = gathering{
		due: waiting + (7*answered+7)/8, until: now.Add(longest), timer: g.timer, // a few clients are slower or don't come back
		held: g.held, begun: now, round: round, answered: answered, waited: waiting, others: others, vain: g.vain,
	}
	if g.timer != nil {
		g.timer.Reset(longest)
	}
}

// holds reports whether the next entry must wait for more transactions, and notes that it was
// delayed.
func (g *gathering) holds(waiting int, now func() time.Time) bool {
	holds := waiting < g.due && now().Before(g.until)
	g.held = g.held || holds
	return holds
}

// end learns from the number of transactions that wait when the entry leaves.
func (g *gathering) end(waiting int, now time.Time) {
	g.due = 0
	if !g.held {
		return
	}
	g.held = false
	came, took := waiting-g.waited, now.Sub(g.begun)
	if 2*came >= g.answered && time.Duration(came)*g.round >= 2*time.Duration(g.others)*took {
		g.vain = 0
	} else {
		g.vain = min(g.vain+1, gatherVain)
	}
	g.free = max(1<<g.vain-2, 0) // the first useless delay may have been an accident
}

// pass lets the next few entries leave at once. It is for requests that have already waited for a
// new primary.
func (g *gathering) pass() { g.due, g.held, g.free = 0, false, max(g.free, gatherFirst) }

func (g *gathering) stop() {
	if g.timer != nil {
		g.timer.Stop()
	}
}

// returningOf counts the transactions whose senders may come back after the answer.
func returningOf(refs []ref) (n int) {
	for _, r := range refs {
		if p := r.alive(); p == nil || p.first == nil || p.first.Linger == 0 {
			n++
		}
	}
	return n
}

// endLinger sends a request that has waited in vain for another one.
func (o *Orderer) endLinger() {
	var fx effects
	o.mu.Lock()
	o.kick(&fx)
	o.mu.Unlock()
	o.perform(&fx)
}
