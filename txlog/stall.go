package txlog

import (
	"fmt"
	"sync/atomic"
	"time"
)

// stallWatch reports a write of the log that never ends.
//
// The library's store hangs if its disk becomes full during a write of half a megabyte or more, for
// example of entries for a replica that was away. Its writer then waits for buffers that are never
// returned after an error (record.LogWriter in the library's version of Pebble). The replicas would
// be silent forever, even after there is room again, while the process looks healthy. So the
// process ends and is started again. With a Disk, writes wait for room instead of failing (patient.go).
type stallWatch struct {
	// writes has a counter per worker. It is incremented when a write begins and when it ends, so
	// it is odd during a write.
	writes []atomic.Uint64
	seen   []uint64
	looks  []int // number of checks that found the same write
	disk   Disk  // may be nil
	stop   chan struct{}
	done   chan struct{}
}

func newStallWatch(workers uint64) *stallWatch {
	return &stallWatch{
		writes: make([]atomic.Uint64, workers+1), seen: make([]uint64, workers+1), looks: make([]int, workers+1),
		stop: make(chan struct{}), done: make(chan struct{}),
	}
}

// write registers a write of a worker. The caller calls end after it.
func (w *stallWatch) write(worker uint64) (end func()) {
	if w == nil {
		return func() {}
	}
	n := &w.writes[worker]
	n.Add(1)
	return func() { n.Add(1) }
}

// run checks at every interval, until close is called or a write is stuck. It counts checks instead
// of time, because the whole process, with its disk, may have been paused for a while.
func (w *stallWatch) run(interval time.Duration, stalled func(error)) {
	defer close(w.done)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-w.stop:
			return
		case <-ticker.C:
		}
		if w.check() {
			stalled(fmt.Errorf("the disk has not finished a write of the log for %v: it is full or failing", stallLooks*interval))
			return
		}
	}
}

// check reports whether a write has been unfinished at each of the last stallLooks checks.
func (w *stallWatch) check() (stalled bool) {
	if w.disk != nil && w.disk.Full() {
		clear(w.looks)
		return false
	}
	for i := range w.writes {
		now := w.writes[i].Load()
		if now%2 == 0 || now != w.seen[i] {
			w.seen[i], w.looks[i] = now, 0
			continue
		}
		w.looks[i]++
		stalled = stalled || w.looks[i] >= stallLooks
	}
	return stalled
}

func (w *stallWatch) close() {
	if w == nil {
		return
	}
	close(w.stop)
	<-w.done
}
