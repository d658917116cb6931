package topics

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/topic"
	"lockstep/router"
	"lockstep/router/api"
	"lockstep/txlog/sleep"
)

const (
	// pollRound is how often a waiting request checks whether its node stops or its replica has moved.
	pollRound = 500 * time.Millisecond
	// pollPause is the least time between two looks at an empty consumer of a busy group.
	pollPause = 5 * time.Millisecond
	// maxPeerPolls limits the waits for other nodes, which must leave room for their other calls.
	maxPeerPolls = 64
)

// pollers queues a node's waiting receive requests by consumer. Only the first of each queue
// watches the group, so a message wakes one worker on each node, however many are waiting.
type pollers struct {
	mu       sync.Mutex
	queues   map[pollKey]*pollQueue
	forPeers atomic.Int64 // waits on behalf of nodes without a replica
}

type pollKey struct {
	group string
	topic.Ref
}

type pollQueue struct {
	turn    chan struct{} // holds an element while a request has the turn
	members int
}

// join adds a request to its consumer's queue. The request takes the turn by sending.
func (ps *pollers) join(to pollKey) (turn chan struct{}, leave func()) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	q := ps.queues[to]
	if q == nil {
		q = &pollQueue{turn: make(chan struct{}, 1)}
		ps.queues[to] = q
	}
	q.members++
	return q.turn, func() {
		ps.mu.Lock()
		defer ps.mu.Unlock()
		if q.members--; q.members == 0 {
			delete(ps.queues, to)
		}
	}
}

// poll waits for messages after a try that found none. That try's answer stands if the time is
// over, the client has gone or the node stops.
func (r *receiver) poll(until time.Time) *api.Problem {
	ctx, end := r.LongPoll(until) // a message for a client that has gone would wait out its lease
	defer end()
	turn, leave := r.pollers.join(pollKey{r.Group, r.ref()})
	defer leave()
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
	}
	for ctx.Err() == nil && !r.Stopping() {
		if p := r.FindReplica(); p != nil {
			return p
		}
		await := r.awaitLocal
		if r.Replica() == nil {
			await = r.awaitRemote
		}
		if !await(ctx) || ctx.Err() != nil {
			continue
		}
		r.Deadline = time.Now().Add(r.Timeout)
		if done, p := r.try(); done || p != nil {
			return p
		}
	}
	return router.RevocationCause(ctx)
}

// awaitLocal reports whether another try is worthwhile. It waits for at most pollRound.
func (r *receiver) awaitLocal(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, pollRound)
	defer cancel()
	for ctx.Err() == nil {
		checked := time.Now()
		ready, revision, p := r.ready()
		if ready || p != nil { // the try reports the problem
			return true
		}
		if r.Replica().WaitRevision(ctx, revision+1) != nil {
			return ctx.Err() == nil
		}
		sleep.For(ctx, time.Until(checked.Add(pollPause)))
	}
	return false
}

// headerAwait marks a forwarded receive request that only waits for messages. It leases none,
// because only the first node can see whether the client is still there.
const headerAwait = "Lockstep-Await"

// awaitRemote is awaitLocal on another node.
func (r *receiver) awaitRemote(ctx context.Context) bool {
	h, began := &r.HTTP.Request.Header, time.Now()
	h.Set(headerAwait, "true")
	defer h.Del(headerAwait)
	if status, err := r.Ask(ctx, began.Add(pollRound+r.Timeout)); err != nil || status != fasthttp.StatusNoContent {
		return true
	}
	sleep.For(ctx, time.Until(began.Add(pollRound))) // a busy node answers at once
	return false
}

// awaitForPeer answers awaitRemote, with 204 if there is nothing to receive.
func (r *receiver) awaitForPeer() *api.Problem {
	patience := pollRound
	defer r.pollers.forPeers.Add(-1)
	if r.pollers.forPeers.Add(1) > maxPeerPolls {
		patience = pollPause
	}
	r.Deadline = time.Now().Add(patience)
	ctx, cancel := r.Context()
	defer cancel()
	if !r.awaitLocal(ctx) {
		r.HTTP.SetStatusCode(fasthttp.StatusNoContent)
	}
	return nil
}
