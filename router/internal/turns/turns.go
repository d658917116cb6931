package turns

import (
	"context"
	"slices"
	"sync"
	"time"
)

// Queues has a queue for each key. The zero value is ready, and is safe for concurrent use.
type Queues struct {
	mu    sync.Mutex
	byKey map[string]*queue
}

type queue struct {
	turn  chan struct{} // full while somebody has it; Go serves blocked senders in order
	users int
}

// IsEmpty reports whether no key has a queue.
func (qs *Queues) IsEmpty() bool {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	return len(qs.byKey) == 0
}

// Wanted returns one of the keys that has a queue, or "".
func (qs *Queues) Wanted(keys []string) string {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for _, key := range keys {
		if qs.byKey[key] != nil {
			return key
		}
	}
	return ""
}

// Take waits for the turns at distinct keys. It sorts them, so that no callers wait for each other. The caller
// must have no turn. If Take fails, it has none.
func (qs *Queues) Take(ctx context.Context, keys []string, deadline time.Time) bool {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	slices.Sort(keys)
	for i, key := range keys {
		select {
		case qs.use(key, 1).turn <- struct{}{}:
		case <-ctx.Done():
			qs.use(key, -1)
			qs.Leave(keys[:i])
			return false
		}
	}
	return true
}

// Leave passes on the turns that Take has given.
func (qs *Queues) Leave(keys []string) {
	for _, key := range keys {
		<-qs.use(key, -1).turn
	}
}

// use counts the users of a queue.
func (qs *Queues) use(key string, change int) *queue {
	qs.mu.Lock()
	defer qs.mu.Unlock()
	q := qs.byKey[key]
	if q == nil {
		if qs.byKey == nil {
			qs.byKey = map[string]*queue{}
		}
		q = &queue{turn: make(chan struct{}, 1)}
		qs.byKey[key] = q
	}
	if q.users += change; q.users == 0 {
		delete(qs.byKey, key)
	}
	return q
}
