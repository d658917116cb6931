package partition

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"lockstep/engine/store"
)

// Limits of the tail. The tail has the applied entries that are not flushed, which must
// be executed again after a crash. A node with many groups may begin a due flush some seconds later.
const (
	// tailTime limits the time that applying the tail took, which is about how long a
	// crashed replica would be missing. Flushing at fixed intervals instead would be much
	// more frequent in groups with few transactions, and each flush causes compactions.
	tailTime = time.Second
	// tailAge limits the age of a tail, however small it is, because the log can't be
	// truncated before its end.
	tailAge = 30 * time.Second
)

// tail measures how long recovery from a crash would take.
type tail struct {
	took  atomic.Int64 // time for applying entries since the last flush began, nanoseconds
	since atomic.Int64 // when the first of them was applied, Unix nanoseconds; 0: there is none
}

// add counts a call of Apply.
func (t *tail) add(began time.Time) {
	t.since.CompareAndSwap(0, began.UnixNano())
	t.took.Add(int64(time.Since(began)))
}

func (t *tail) reset() {
	t.took.Store(0)
	t.since.Store(0)
}

// flushed cuts the tail at a flush that the store began itself. What is left is too short to count
// for its time, but it must still be flushed for its age.
func (t *tail) flushed(at int64) {
	if since := t.since.Load(); since != 0 && since < at {
		t.took.Store(0)
		t.since.Store(at)
	}
}

func (t *tail) due(now time.Time) bool {
	since := t.since.Load()
	return since != 0 && (t.took.Load() >= int64(tailTime) || now.Sub(time.Unix(0, since)) >= tailAge)
}

// IsFlushDue reports whether the tail is too old, or executing it again would take too long.
func (p *Partition) IsFlushDue() bool {
	if !p.open.Load() {
		return false
	}
	p.tail.flushed(p.store.FlushBegan())
	return p.tail.due(time.Now())
}

// FlushWhenDue starts a flush if one is due, and does not wait for it.
func (p *Partition) FlushWhenDue() {
	if !p.IsFlushDue() {
		return
	}
	if err := p.Settle(); err != nil {
		return
	}
	p.tail.reset()
	if err := p.store.FlushAsync(); err != nil && !errors.Is(err, store.ErrClosed) {
		p.fatal(fmt.Errorf("flush: %w", err))
	}
}
