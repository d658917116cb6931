package turns

import (
	"slices"
	"sync"
	"time"
)

const (
	// recentTime covers the next attempt of a transaction with the usual deadline.
	recentTime = 10 * time.Second
	// maxRecentBytes limits the keys. With more, so many rows are contested that few of them starve anybody.
	maxRecentBytes = 256 << 10
)

// Recent has the keys at which transactions have just conflicted. Every replica sees those in the log, while
// only one node has their queues. The zero value is ready, and is safe for concurrent use.
type Recent struct {
	mu    sync.Mutex
	last  time.Time
	added map[string]time.Time
	bytes int
}

// Add notes a conflict.
func (r *Recent) Add(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.added == nil || r.bytes > maxRecentBytes {
		r.added, r.bytes = map[string]time.Time{}, 0
	}
	if _, known := r.added[key]; !known {
		r.bytes += len(key)
	}
	r.last = time.Now()
	r.added[key] = r.last
}

// IsEmpty reports whether no key is recent.
func (r *Recent) IsEmpty() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.added != nil && time.Since(r.last) > recentTime {
		r.added = nil
	}
	return r.added == nil
}

// Has reports whether one of the keys is recent.
func (r *Recent) Has(keys []string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.ContainsFunc(keys, func(key string) bool { return time.Since(r.added[key]) <= recentTime })
}
