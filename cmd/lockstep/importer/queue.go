package importer

import (
	"context"
	"hash/crc64"
	"strings"
	"sync"
	"time"

	"lockstep/router/client"
)

const (
	// flushAfter is how long the records of a slow source wait for a full batch.
	flushAfter = 200 * time.Millisecond
	// The queue holds the batch in flight and the next one, with their text.
	queueRecords = 2 * client.MaxImportRows
	queueBytes   = 8 * client.MaxImportBytes
)

// item is a record with the hash of the source up to and including it.
type item struct {
	Record
	hash uint64
}

// queue holds the records that were read but not committed. It has one producer and one consumer.
type queue struct {
	ready, room chan struct{}
	seed        uint64 // the hash of the records before its source
	patient     bool   // peek waits for a full batch

	mu     sync.Mutex
	items  []item
	bytes  int
	wanted int   // how many items the consumer waits for
	end    error // what follows the items; nil while the source continues
}

func newQueue() *queue {
	return &queue{ready: make(chan struct{}, 1), room: make(chan struct{}, 1)}
}

func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (q *queue) full() bool { return len(q.items) >= queueRecords || q.bytes >= queueBytes }

// fill reads the source until it ends or ctx does.
func (q *queue) fill(ctx context.Context, s Source) {
	table := crc64.MakeTable(crc64.ECMA)
	hash := crc64.Update(q.seed, table, []byte(strings.Join(s.Columns(), ",")))
	for ctx.Err() == nil {
		r, err := s.Next()
		if err != nil {
			q.mu.Lock()
			q.end = err
			q.mu.Unlock()
			wake(q.ready)
			return
		}
		hashed := r.Row
		if r.Rejected != nil {
			r.Rejected.Line, hashed = r.Line, r.Text
		}
		if r.Original != nil {
			hashed, r.Original = r.Original, nil // the queue doesn't count its bytes
		}
		hash = crc64.Update(hash, table, hashed)
		q.add(ctx, item{r, hash})
	}
}

func (q *queue) add(ctx context.Context, it item) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.items = append(q.items, it)
	q.bytes += len(it.Row) + len(it.Text)
	if len(q.items) == q.wanted {
		wake(q.ready)
	}
	for q.full() && ctx.Err() == nil {
		q.mu.Unlock()
		wake(q.ready)
		select {
		case <-q.room:
		case <-ctx.Done():
		}
		q.mu.Lock()
	}
}

// peek appends the first n items to dst, or fewer if the source is slow. If no more will follow them,
// end says why.
func (q *queue) peek(ctx context.Context, dst []item, n int) (items []item, end error) {
	flush := time.After(flushAfter)
	if q.patient {
		flush = nil
	}
	for wanted := n; ctx.Err() == nil; {
		q.mu.Lock()
		if q.wanted = wanted; len(q.items) >= wanted || q.full() || q.end != nil {
			if len(q.items) <= n {
				n, end = len(q.items), q.end
			}
			dst = append(dst, q.items[:n]...)
			q.mu.Unlock()
			return dst, end
		}
		q.mu.Unlock()
		select {
		case <-q.ready:
		case <-flush:
			wanted = 1
		case <-ctx.Done():
		}
	}
	return dst, ctx.Err()
}

// drop removes the first n items.
func (q *queue) drop(n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i := range q.items[:n] {
		q.bytes -= len(q.items[i].Row) + len(q.items[i].Text)
	}
	left := copy(q.items, q.items[n:])
	clear(q.items[left:])
	q.items = q.items[:left]
	wake(q.room)
}
