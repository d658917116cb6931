package engine

import (
	"math"
	"sync"

	"lockstep/engine/keyspace"
)

// A scan spends about half of its time in the store. So a long one lets another core fetch the next rows.

const (
	// rowsBeforeReadAhead keeps short reads from fetching rows in vain.
	rowsBeforeReadAhead = 4096
	// maxOrdered pieces take several milliseconds. A virtual machine may need one to wake up a core.
	maxOrdered = 16
	pieceBytes = 128 << 10
)

// ReadAhead lets the cursor use a second core for a long scan, while isIdle says that nobody needs it.
func (c *Cursor) ReadAhead(isIdle func() bool) { c.isIdle = isIdle }

// countScanned begins to read ahead, if the scan is long and needs only the values of its rows.
func (c *Cursor) countScanned(rows int) {
	c.scanned += rows
	if c.scanned < rowsBeforeReadAhead || c.isIdle == nil {
		return
	}
	c.scanned = math.MinInt // until the next range
	it, sifts := c.it.(sifter)
	if sifts && !c.desc && c.index == nil && c.visible == nil && c.view.draft == nil {
		c.it = newAheadIter(c.it, it, c.isIdle)
	}
}

// piece has the values of consecutive keys.
type piece struct {
	data   []byte
	ends   []int
	isLast bool
	err    error
	panic  any
}

// aheadIter continues an iterator. It only moves forwards, and has no keys.
type aheadIter struct {
	keyspace.Iterator
	source sifter
	isIdle func() bool

	present *piece
	passed  int // values of present, including value
	value   []byte

	// A goroutine has the source while pieces are ordered. It ends when it finds no order.
	ordered         int
	orders, fetched chan *piece
	mu              sync.Mutex
	isWorking       bool
}

func newAheadIter(it keyspace.Iterator, source sifter, isIdle func() bool) *aheadIter {
	a := &aheadIter{Iterator: it, source: source, isIdle: isIdle, present: new(piece)}
	a.orders, a.fetched = make(chan *piece, maxOrdered), make(chan *piece, maxOrdered)
	return a
}

func (a *aheadIter) fetch(p *piece) {
	defer func() { p.panic = recover() }()
	p.data, p.ends = p.data[:0], p.ends[:0]
	_, more := a.source.NextBut(math.MaxInt, func(value []byte) bool {
		p.data = append(p.data, value...)
		p.ends = append(p.ends, len(p.data))
		return len(p.data) < pieceBytes
	})
	p.isLast, p.err = !more, a.Iterator.Err()
	if p.err != nil {
		p.ends = nil
	}
}

func (a *aheadIter) order(p *piece) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.ordered++
	a.orders <- p
	if !a.isWorking {
		a.isWorking = true
		go a.work()
	}
}

func (a *aheadIter) work() {
	for p := a.nextOrder(); p != nil; p = a.nextOrder() {
		a.fetch(p)
		a.fetched <- p
	}
}

func (a *aheadIter) nextOrder() *piece {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isWorking = len(a.orders) > 0
	if !a.isWorking {
		return nil
	}
	return <-a.orders
}

// takeNext orders one more piece each time, so a read that ends early has fetched little in vain.
func (a *aheadIter) takeNext() {
	used := a.present
	if a.isIdle() {
		hasLargeRows := len(used.data) > 2*pieceBytes
		if a.ordered == 0 || !hasLargeRows {
			a.order(used)
		}
		if a.ordered < maxOrdered && !hasLargeRows {
			a.order(new(piece))
		}
	}
	if a.ordered > 0 {
		a.ordered--
		a.present = <-a.fetched
	} else {
		a.fetch(used)
	}
	a.passed = 0
	if a.present.panic != nil {
		panic(a.present.panic)
	}
}

func (a *aheadIter) Next() bool {
	for a.passed == len(a.present.ends) {
		if a.present.isLast {
			return false
		}
		a.takeNext()
	}
	start := 0
	if a.passed > 0 {
		start = a.present.ends[a.passed-1]
	}
	a.value = a.present.data[start:a.present.ends[a.passed]]
	a.passed++
	return true
}

func (a *aheadIter) NextBut(most int, unwanted func(value []byte) bool) (passed int, ok bool) {
	for ; a.Next(); passed++ {
		if passed == most || !unwanted(a.value) {
			return passed, true
		}
	}
	return passed, false
}

func (a *aheadIter) Value() []byte { return a.value }

func (a *aheadIter) Err() error { return a.present.err }

func (a *aheadIter) Close() error {
	a.mu.Lock()
	for ; len(a.orders) > 0; a.ordered-- {
		<-a.orders
	}
	a.mu.Unlock()
	for ; a.ordered > 0; a.ordered-- {
		<-a.fetched
	}
	return a.Iterator.Close()
}
