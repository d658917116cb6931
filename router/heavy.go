package router

import (
	"context"
	"slices"
	"sync"
	"time"

	"lockstep/router/api"
)

// maxHeavyWaiting limits the queue of heavy queries, because each one pins a snapshot.
const maxHeavyWaiting = 64

// heavyGate limits concurrent heavy queries, so that replicas can always keep applying the log. A
// query becomes heavy when it exceeds a transaction's cost limit. Light queries never wait.
//
// Waiting queries are served round-robin by caller and group, so a caller that sends many mostly
// delays itself.
type heavyGate struct {
	places int

	mu      sync.Mutex
	free    int
	count   int           // waiting queries
	waiting []callerQueue // in round-robin order
	took    time.Duration
}

// callerQueue holds one caller's waiting queries. Closing a channel grants a slot.
type callerQueue struct {
	who   string
	turns []chan struct{}
}

func newHeavyGate(places int) *heavyGate {
	places = max(1, places)
	return &heavyGate{places: places, free: places}
}

// enter waits for a slot until ctx ends.
func (g *heavyGate) enter(ctx context.Context, who string) *api.Problem {
	turn, p := g.queue(who)
	if turn == nil {
		return p
	}
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
	}
	if !g.withdraw(who, turn) {
		g.leave(0) // a slot was granted meanwhile
	}
	return tooLate("the deadline passed while the query waited for other heavy queries")
}

// queue takes a slot, or returns a channel to wait on. A caller with no waiting query may join even
// a full queue.
func (g *heavyGate) queue(who string) (turn chan struct{}, p *api.Problem) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.free > 0 {
		g.free--
		return nil, nil
	}
	i := slices.IndexFunc(g.waiting, func(a callerQueue) bool { return a.who == who })
	if g.count >= maxHeavyWaiting && (i >= 0 || g.count >= 2*maxHeavyWaiting) {
		return nil, &api.Problem{Code: "overloaded", Heavy: true, Detail: "too many heavy queries are waiting on this node: try another node, read less, or use an index (explain=true shows what a query reads)"}
	}
	if i < 0 {
		i = len(g.waiting)
		g.waiting = append(g.waiting, callerQueue{who: who})
	}
	turn = make(chan struct{})
	g.waiting[i].turns = append(g.waiting[i].turns, turn)
	g.count++
	return turn, nil
}

// withdraw removes a waiting query. It returns false if the query already has a slot.
func (g *heavyGate) withdraw(who string, turn chan struct{}) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i, a := range g.waiting {
		if j := slices.Index(a.turns, turn); a.who == who && j >= 0 {
			g.count--
			if g.waiting[i].turns = slices.Delete(a.turns, j, j+1); len(g.waiting[i].turns) == 0 {
				g.waiting = slices.Delete(g.waiting, i, i+1)
			}
			return true
		}
	}
	return false
}

// leave passes a slot to the next query. held is how long the slot was used.
func (g *heavyGate) leave(held time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if held > 0 {
		if g.took == 0 {
			g.took = held
		}
		g.took += (held - g.took) / 8
	}
	if len(g.waiting) == 0 {
		g.free++
		return
	}
	next := g.waiting[0]
	g.count--
	g.waiting = slices.Delete(g.waiting, 0, 1)
	close(next.turns[0])
	if next.turns = next.turns[1:]; len(next.turns) > 0 {
		g.waiting = append(g.waiting, next)
	}
}

// backlog estimates how long the waiting queries will take.
func (g *heavyGate) backlog() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.took * time.Duration(g.count) / time.Duration(g.places)
}
