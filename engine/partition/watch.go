package partition

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
)

const (
	// watchPause is the least time between two commits for the sake of watches. A shorter one would
	// write busy rows more often, and a longer one delays their watchers.
	watchPause = 30 * time.Millisecond
	// watchIdle is how soon the dispatcher of an idle replica notices that the last watch has ended.
	watchIdle = time.Second
	// maxStemBytes limits the look-ups for each written key: there is one for each length of a stem.
	maxStemBytes = 64
	// keptCommits limits the memory while a query runs. One that outlasts so many commits runs again.
	keptCommits = 256
)

// watches finds the watches that a commit touches. The commit only lists its keys, and only while
// there are watches. One goroutine, the dispatcher, does the rest.
//
// No change is missed, because a watch begins before its view is opened. The view has all that was in a
// batch by then, and every later commit follows the watch's own in the list.
type watches struct {
	open atomic.Int64
	last atomic.Pointer[written] // the garbage collector frees the commits that everyone has passed

	mu          sync.Mutex
	dispatching bool
	oldest      *written              // from which Arm can follow the list
	byStem      map[string][]*Watch   // a stem is what all keys of a range begin with
	stems       [maxStemBytes + 1]int // how many there are of each length
}

// written has the sorted keys of the rows and index entries of one commit.
type written struct {
	number uint64
	keys   []string
	next   atomic.Pointer[written]
}

func (ws *watches) init() {
	ws.byStem = map[string][]*Watch{}
	ws.last.Store(&written{})
}

// watchedStore is the machine's store, whose commits the watches learn of.
type watchedStore struct {
	machineStore
	watches *watches
}

func (s watchedStore) NewBatch() keyspace.Batch {
	return &watchedBatch{Batch: s.machineStore.NewBatch(), watches: s.watches}
}

// watchedBatch lists the keys of a commit. Ranges of rows are deleted only with a change of the schema.
type watchedBatch struct {
	keyspace.Batch
	watches *watches
	keys    []string
}

func (b *watchedBatch) note(key []byte) {
	if b.watches.open.Load() > 0 && keyspace.OfTable(key) {
		b.keys = append(b.keys, string(key))
	}
}

func (b *watchedBatch) Set(key, value []byte) {
	b.note(key)
	b.Batch.Set(key, value)
}

func (b *watchedBatch) Delete(key []byte) {
	b.note(key)
	b.Batch.Delete(key)
}

// Commit is never called for two batches at once.
func (b *watchedBatch) Commit() error {
	err := b.Batch.Commit()
	if len(b.keys) > 0 {
		slices.Sort(b.keys)
		last := b.watches.last.Load()
		c := &written{number: last.number + 1, keys: b.keys}
		last.next.Store(c)
		b.watches.last.Store(c)
	}
	b.keys = nil
	return err
}

// Watch tells when the results of a view may have changed. It holds no view, and serves one goroutine.
type Watch struct {
	of       *Partition
	compiled *program.Compiled
	since    uint64 // the number of the last commit that the view certainly has
	touched  chan struct{}

	clock       bool
	untilMillis int64
	ranges      []keyRange
	stems       []string
	checked     uint64 // the number of the last commit that was compared with the ranges
}

type keyRange struct{ low, high string }

// Watch begins a watch. Call it before View. It must be closed.
func (p *Partition) Watch() *Watch {
	ws := &p.watches
	if ws.open.Add(1); p.serves() {
		_ = p.Settle() // View would do it, and this commit would then wake the watch in vain
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := &Watch{of: p, compiled: p.Compiled(), since: ws.last.Load().number, touched: make(chan struct{}, 1)}
	if !ws.dispatching {
		ws.dispatching, ws.oldest = true, ws.last.Load()
		w.since = ws.oldest.number
		go p.dispatch(ws.oldest)
	}
	return w
}

// Arm is called once, with what the view has read. The channel receives when any of that has been written since.
func (w *Watch) Arm(reads *engine.Reads) <-chan struct{} {
	w.clock, w.untilMillis = reads.Clock, reads.UntilMillis
	reads.Ranges(func(low, high []byte) {
		r := keyRange{string(low), string(high)}
		w.ranges, w.stems = append(w.ranges, r), append(w.stems, r.low[:stemBytes(low, high)])
	})
	slices.Sort(w.stems)
	w.stems = slices.Compact(w.stems)

	ws := &w.of.watches
	ws.mu.Lock()
	for _, stem := range w.stems {
		ws.byStem[stem] = append(ws.byStem[stem], w)
		ws.stems[len(stem)]++
	}
	c, last := ws.oldest, ws.last.Load()
	w.checked = last.number
	ws.mu.Unlock()
	if c == nil || c.number > w.since {
		w.touch()
		return w.touched
	}
	for c != last { // the dispatcher may have passed these
		if c = c.next.Load(); c.number > w.since {
			w.check(c)
		}
	}
	return w.touched
}

func stemBytes(low, high []byte) (n int) {
	if bytes.Equal(keyspace.PrefixEnd(low), high) {
		n = len(low)
	}
	for n < min(len(low), len(high)) && low[n] == high[n] {
		n++
	}
	return min(n, maxStemBytes)
}

func (w *Watch) check(c *written) {
	if slices.ContainsFunc(w.ranges, func(r keyRange) bool {
		at, _ := slices.BinarySearch(c.keys, r.low)
		return at < len(c.keys) && c.keys[at] < r.high
	}) {
		w.touch()
	}
}

func (w *Watch) touch() {
	select {
	case w.touched <- struct{}{}:
	default:
	}
}

// Stale reports whether the results may have changed without a write to what they read: by the time, by a
// new schema, or because the replica has closed. A snapshot from another replica brings a newly compiled schema.
func (w *Watch) Stale() bool {
	now := w.of.published.Load()
	return w.clock || w.untilMillis != 0 && now.NowMillis >= w.untilMillis || now.compiled != w.compiled || !w.of.serves()
}

func (p *Partition) serves() bool { return p.open.Load() && !p.diverged.Load() }

// Close ends the watch.
func (w *Watch) Close() {
	ws := &w.of.watches
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, stem := range w.stems {
		list := ws.byStem[stem]
		at, last := slices.Index(list, w), len(list)-1
		list[at], list[last] = list[last], nil
		if ws.byStem[stem] = list[:last]; last == 0 {
			delete(ws.byStem, stem)
		}
		ws.stems[len(stem)]--
	}
	ws.open.Add(-1)
}

// dispatch wakes the watches for the commits after c, while there are any. It also causes those commits,
// because a replica that nobody reads keeps its changes in memory.
func (p *Partition) dispatch(c *written) {
	for p.watches.continues(p.serves()) {
		index := p.Position().Index
		_ = p.Settle() // the watchers meet the error themselves
		for next := c.next.Load(); next != nil; next = c.next.Load() {
			c = next
			p.watches.wake(c)
		}
		time.Sleep(watchPause)
		ctx, cancel := context.WithTimeout(context.Background(), watchIdle)
		_ = p.WaitIndex(ctx, index+1)
		cancel()
	}
}

func (ws *watches) continues(serves bool) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.dispatching = serves && ws.open.Load() > 0; !ws.dispatching {
		ws.oldest = nil
	}
	return ws.dispatching
}

// wake compares a commit only with the watches that have a stem of one of its keys, and with each of them once.
func (ws *watches) wake(c *written) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for c.number-ws.oldest.number > keptCommits {
		ws.oldest = ws.oldest.next.Load()
	}
	for length, count := range ws.stems {
		stem := ""
		for i := 0; count > 0 && i < len(c.keys); i++ {
			if key := c.keys[i]; len(key) >= length && (i == 0 || key[:length] != stem) {
				stem = key[:length]
				for _, w := range ws.byStem[stem] {
					if w.checked < c.number {
						w.checked = c.number
						w.check(c)
					}
				}
			}
		}
	}
}
