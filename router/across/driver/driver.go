package driver

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/router/order"
	"lockstep/txlog/sleep"
)

const (
	// rivalWait is how long a repeated request lets an earlier attempt prepare. It exceeds HeldWait.
	rivalWait = 1500 * time.Millisecond
	// Pauses between tries double from minPause to maxPause.
	minPause = time.Millisecond
	maxPause = 32 * time.Millisecond
)

// Transaction is a request for a transaction across groups.
type Transaction struct {
	Coordinator string
	ID          entry.ID // must have a key
	Fingerprint entry.Fingerprint
	Who         access.Who
	Hold        time.Duration // 0: commit at once
	Parts       []Part
	// Admit may refuse an attempt before any group stores something. An id that has a record is still answered. It is optional.
	Admit func(context.Context) error
}

// needs reports whether any part uses the result of part i.
func (tx *Transaction) needs(i int) bool {
	return slices.ContainsFunc(tx.Parts, func(p Part) bool { return slices.Contains(p.Needs, i) })
}

// Part is one part of a Transaction.
type Part struct {
	Group, As string
	// Needs lists the earlier parts whose results Document uses.
	Needs []int
	// Document returns the part as an ordinary transaction, given results as JSON by part. A
	// *program.Abort is recorded as the part's. Calls for one transaction never overlap.
	Document func(results [][]byte) ([]byte, error)
	// Barrier marks the whole group instead of running a document. The caller checks the right.
	Barrier bool
}

// Driver runs the protocol. It is safe for concurrent use.
type Driver struct {
	groups Groups
	due    chan struct{}

	mu        sync.Mutex
	delivered map[finishQueue][]*coordinator.Record // until Flush
}

// New returns a Driver. Its owner calls Flush, Push and Resolve.
func New(groups Groups) *Driver {
	return &Driver{groups: groups, due: make(chan struct{}, 1), delivered: map[finishQueue][]*coordinator.Record{}}
}

var (
	// errAgain means that nothing was decided, and that another try may succeed.
	errAgain = errors.New("the transaction's record has changed")
	// errTaken means that another attempt of the same document came first.
	errTaken = errors.New("another attempt has the id")
)

// Run executes a transaction once per id. The record is committed, prepared or aborted.
func (d *Driver) Run(ctx context.Context, tx *Transaction) (*coordinator.Record, error) {
	ctx = d.groups.Pin(ctx)
	home, err := d.groups.Find(ctx, tx.Coordinator)
	if err != nil {
		return nil, err
	}
	rq := &request{Driver: d, tx: tx, home: home}
	for ; ; rq.attempts++ {
		r, err := rq.try(ctx)
		if errors.Is(err, errTaken) {
			r, err = rq.join(ctx)
		}
		if !errors.Is(err, errAgain) {
			return r, err
		}
		if !pause(ctx, rq.attempts) {
			return nil, rq.timedOut()
		}
	}
}

// request is the state of one call of Run.
type request struct {
	*Driver
	tx        *Transaction
	home      coordinator.Group
	attempts  int    // that have ended
	revision  uint64 // the highest seen of the coordinating group
	held      error  // the last mark that a part met
	heldSince time.Time
}

// timedOut returns the error for a request that ran out of time without any effect.
func (rq *request) timedOut() error {
	if rq.held != nil {
		return rq.held
	}
	return order.ErrDeadline
}

// earlier returns the record of an earlier request with the same id and document, or nil.
func (rq *request) earlier(ctx context.Context) (*coordinator.Record, Position, error) {
	r, pos, err := rq.groups.Lookup(ctx, rq.home, rq.tx.ID)
	if r == nil && err == nil && rq.tx.ID.Caller != "" { // it may predate authentication
		r, pos, err = rq.groups.Lookup(ctx, rq.home, entry.ID{Key: rq.tx.ID.Key})
	}
	if r != nil && !r.Fingerprint.Matches(rq.tx.Fingerprint) {
		r = nil
	}
	return r, pos, err
}

// join answers a repeated request. It ends an attempt whose driver seems to be lost.
func (rq *request) join(ctx context.Context) (*coordinator.Record, error) {
	for n := 0; ; n++ {
		r, pos, err := rq.earlier(ctx)
		switch {
		case err != nil:
		case r == nil:
			return nil, errAgain
		case access.ClaimsDiffer(r.Sender().Claims, rq.tx.Who.User().ClaimsDigest()):
			return nil, ErrKeyReused
		case r.Status == coordinator.Preparing && pos.NowMillis-r.SinceMillis > rivalWait.Milliseconds():
			err = rq.abort(ctx, r, pos, coordinator.Abort)
		default:
			if r, err = rq.advance(ctx, r, pos); err == nil && r.Status != coordinator.Preparing {
				return r, nil
			}
		}
		if err != nil && !errors.Is(err, errAgain) || !pause(ctx, n) {
			return nil, unknown(err)
		}
	}
}

// pause waits for a random time that grows with the tries. It returns false if the context ends.
func pause(ctx context.Context, tries int) bool {
	limit := min(minPause<<min(tries, 16), maxPause)
	return sleep.For(ctx, limit/2+rand.N(limit/2))
}

// together calls f for 0 to n-1 concurrently and waits for all calls. The last one usually starts
// first, which lets a begin share an entry with the prepare in its group.
func together(n int, f func(i int)) {
	var wg sync.WaitGroup
	for i := range n - 1 {
		wg.Go(func() { f(i) })
	}
	if n > 0 {
		f(n - 1)
	}
	wg.Wait()
}
