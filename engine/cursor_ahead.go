package engine

import (
	"math"

	"lockstep/engine/keyspace"
)

// A scan spends about half of its time in the store. So a long one lets another core fetch the next rows.

const (
	// rowsBeforeReadAhead keeps short reads from fetching rows in vain.
	rowsBeforeReadAhead = 4096
	// pieceBytes take much longer to fetch than another core takes to wake up.
	pieceBytes = 256 << 10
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
		c.it = &aheadIter{Iterator: c.it, source: it, isIdle: c.isIdle, fetched: make(chan any, 1)}
	}
}

// piece has the values of consecutive keys.
type piece struct {
	data   []byte
	ends   []int
	isLast bool
	err    error
}

// aheadIter continues an iterator. It only moves forwards, and has no keys.
type aheadIter struct {
	keyspace.Iterator
	source sifter
	isIdle func() bool

	present piece
	passed  int // values of present, including value
	value   []byte

	next       piece
	isFetching bool     // a goroutine has next and the source
	fetched    chan any // gets its panic, or nil
}

func (a *aheadIter) fetch() {
	p := &a.next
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

// await waits for the goroutine, if there is one, and passes on its panic.
func (a *aheadIter) await() {
	if !a.isFetching {
		return
	}
	a.isFetching = false
	if cause := <-a.fetched; cause != nil {
		panic(cause)
	}
}

func (a *aheadIter) takeNext() {
	if !a.isFetching {
		a.fetch()
	}
	a.await()
	a.present, a.next, a.passed = a.next, a.present, 0
	if a.present.isLast || !a.isIdle() {
		return
	}
	a.isFetching = true
	go func() {
		defer func() { a.fetched <- recover() }()
		a.fetch()
	}()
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

func (a *aheadIter) Close() (err error) {
	defer func() { err = a.Iterator.Close() }()
	a.await()
	return nil
}
