package load

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/bench/check"
)

// answer is the acknowledged outcome of a transaction: its revision and whether it committed. 0:
// not acknowledged yet.
type answer uint64

func answerOf(r reply) answer {
	a := answer(r.revision << 1)
	if r.kind == committed {
		a |= 1
	}
	return a
}

func (a answer) definite() bool   { return a != 0 }
func (a answer) committed() bool  { return a&1 == 1 }
func (a answer) revision() uint64 { return uint64(a >> 1) }

// book contains the answer to every transaction, by worker and number. Only the worker uses its
// page until the worker has ended.
type book [][]answer

// each calls f for every transaction.
func (b book) each(f func(worker, number int, a answer)) {
	for worker, page := range b {
		for number, a := range page {
			f(worker, number, a)
		}
	}
}

// at returns an answer; 0 if no such transaction was sent.
func (b book) at(worker, number int) answer {
	if worker >= len(b) || number >= len(b[worker]) {
		return 0
	}
	return b[worker][number]
}

// size returns the number of transactions.
func (b book) size() (n int) {
	for _, page := range b {
		n += len(page)
	}
	return n
}

// tally counts the answers that clients received. It is safe for concurrent use.
type tally struct {
	committed atomic.Int64 // transactions
	aborted   atomic.Int64
	retries   atomic.Int64 // transactions sent again, counted each time
	doubted   atomic.Int64 // transactions whose outcome was unknown for a time
	resolved  atomic.Int64 // of these, transactions that got a definite answer with the same id

	mu      sync.Mutex
	seen    map[string]int64 // answers that were no outcome, by code
	refused map[string]int64 // aborted transactions, by code
	first   []string         // the first of those that were no outcome, in full
}

// acknowledged returns the number of transactions that have an outcome.
func (t *tally) acknowledged() int64 { return t.committed.Load() + t.aborted.Load() }

// error counts an answer that was no outcome.
func (t *tally) error(code string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.seen == nil {
		t.seen = map[string]int64{}
	}
	t.seen[code]++
}

// problem counts a node's answer that was no outcome, and keeps the first few to show their cause.
func (t *tally) problem(r reply, server string, sent time.Time) {
	t.error(r.code)
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.first) < check.MaxReported {
		t.first = append(t.first, fmt.Sprintf("%s from %s at %s, after %v: %s",
			r.code, server, time.Now().UTC().Format("15:04:05.000"), time.Since(sent).Round(time.Millisecond), r.detail))
	}
}

// abort counts an aborted transaction.
func (t *tally) abort(code string) {
	t.aborted.Add(1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.refused == nil {
		t.refused = map[string]int64{}
	}
	t.refused[code]++
}

// aborts returns the number of aborted transactions by code.
func (t *tally) aborts() map[string]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.refused)
}

// errors returns the number of answers that were no outcome, by code.
func (t *tally) errors() map[string]int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.seen)
}

func (a answer) String() string {
	switch {
	case !a.definite():
		return "nothing"
	case a.committed():
		return fmt.Sprintf("committed at revision %d", a.revision())
	}
	return fmt.Sprintf("aborted at revision %d", a.revision())
}

// done is an acknowledged transaction.
type done struct {
	worker, number int
	answer         answer
}

// ordered returns the acknowledged transactions in the order of their revisions.
func (b book) ordered() []done {
	all := make([]done, 0, b.size())
	b.each(func(worker, number int, a answer) {
		if a.definite() {
			all = append(all, done{worker, number, a})
		}
	})
	slices.SortFunc(all, func(x, y done) int { return cmp.Compare(x.answer.revision(), y.answer.revision()) })
	return all
}
