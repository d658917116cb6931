package order

import (
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// Answer is how a request ended.
type Answer struct {
	// Reply is valid if Err is nil. It belongs to the receiver.
	Reply outcome.Reply
	// Err is one of this package's errors.
	Err error
}

// Request is a transaction or an administrative entry to be ordered. From Submit until Done is
// called, it and the bytes that it refers to belong to the Orderer, and it must not be copied.
// Afterwards it may be reused.
type Request struct {
	// Item is the transaction. If it has no id, the Orderer sets one, which can be read in Done.
	Item entry.Item
	// SchemaVersion is the schema version that Item was checked against.
	SchemaVersion uint64

	// Command, if set, is ordered instead of Item. The primary fills in its Origin and TimeMillis.
	// It is safe to propose a command twice: the second time it has no effect, and a Schema with
	// IfMatch and an Assign are refused. So a refusal of those two is reported only if no earlier
	// attempt is in doubt, because that attempt may have succeeded. A Skip is accepted even while
	// the group is held.
	Command entry.Command

	// Deadline is when the request must be answered.
	Deadline time.Time
	// Patience ends the request before its deadline if it has waited this long while no primary
	// could be reached. Zero: it waits until the deadline.
	Patience time.Duration
	// Linger lets the request wait this long for another one, instead of starting an entry itself.
	// Its sender is not expected to come back after the answer (gather.go).
	Linger time.Duration
	// Attempted means that an earlier attempt under the same id may have been proposed, so that no
	// error can be definite. It is up to date when Done is called. After a StaleSchema reply the
	// caller checks the transaction against the new schema and submits it again with the same
	// Item.ID and Attempted.
	Attempted bool
	// Done is called exactly once, perhaps before Submit returns, and often by the goroutine that
	// applies entries. It must not block.
	Done func(Answer)
	// Named, if set, is called when the Orderer has given Item its id. It must not block.
	Named func()
	// Trace, if set, receives the times of the request's stages.
	Trace *Trace

	pend      *pending
	next      *Request // another waiter for the same pending, or the next one to answer
	prevDue   *Request // neighbours in the slot of the wheel
	nextDue   *Request
	slot      int32 // slot of the wheel; -1: none
	dueMillis int64
	alarm     int64 // when the wheel looks at it, milliseconds
	since     int64 // when it was accepted, milliseconds
	size      int
	in        *inbound // the peer that sent it; nil: a client of this node. Done is nil for peers
	number    uint64   // the peer's number of the request
	answer    Answer
}

// pending is a transaction under way, with all requests that wait for it.
type pending struct {
	gen         uint32 // number of uses of this object
	attempt     uint32 // number of attempts in this use
	serial      uint64 // order of arrival
	kind        entry.Kind
	owner       *Request // the request whose bytes item refers to
	item        entry.Item
	raw         []byte // encoded form, if the request isn't a transaction or comes from a peer; item then has only its id
	schema      uint64 // schema version it was checked against
	size        int
	conditional bool // a refusal may be the effect of an earlier attempt
	doubt       int  // number of attempts that may have been proposed and have no outcome
	keyed       bool // it is in Orderer.byID
	own         bool // its number is taken in Orderer.counters

	inFlight   bool   // an attempt is under way
	flow       *flow  // its caller's flow
	queue      *queue // the queue it waits in; nil: none
	prev, next *pending

	first *Request
	tail  *Request
}

// ref is a reference to one attempt of a pending. It becomes stale when either ends.
type ref struct {
	p            *pending
	gen, attempt uint32
}

func (p *pending) ref() ref { return ref{p, p.gen, p.attempt} }

// alive returns the pending if it has not been answered, else nil.
func (r ref) alive() *pending {
	if r.p == nil || r.p.gen != r.gen {
		return nil
	}
	return r.p
}

// current reports whether the attempt is the latest and still under way.
func (r ref) current() bool { return r.p.inFlight && r.p.attempt == r.attempt }

// conditional reports whether a refusal of r may be the effect of an earlier attempt.
func conditional(r *Request) bool {
	switch c := r.Command.(type) {
	case *entry.Schema:
		return c.IfMatch != 0
	case *entry.Assign:
		return true
	}
	return false
}

// rawForm returns the encoded form of an entry that isn't a transaction.
func rawForm(r *Request) (entry.Kind, []byte) {
	if r.Command == nil {
		return entry.KindBatch, nil
	}
	raw := entry.Encode(r.Command)
	return entry.KindOf(raw), raw
}

// called reports whether a transaction names its caller.
func (p *pending) called() bool {
	if p.raw != nil {
		return p.kind == entry.KindBatch && entry.Called(p.raw)
	}
	return p.item.ID.Caller != ""
}

// append appends the encoded form: an item, or a whole entry.
func (p *pending) append(dst []byte) []byte {
	if p.raw != nil {
		return append(dst, p.raw...)
	}
	return entry.AppendItem(dst, &p.item)
}

// takeFrom makes the pending refer to the bytes of r, one of its waiters.
func (p *pending) takeFrom(r *Request) {
	if p.queue != nil {
		p.flow.of.resize(p, r.size)
	}
	p.owner = r
	p.item, p.schema, p.size = r.Item, r.SchemaVersion, r.size
}

// queue is a linked list of pendings. Each pending is in one queue at most.
type queue struct {
	first, last *pending
	count       int
	bytes       int
}

func (q *queue) push(p *pending) {
	p.queue, p.prev, p.next = q, q.last, nil
	if q.last == nil {
		q.first = p
	} else {
		q.last.next = p
	}
	q.last = p
	q.count++
	q.bytes += p.size
}

func (q *queue) pushFront(p *pending) {
	p.queue, p.prev, p.next = q, nil, q.first
	if q.first == nil {
		q.last = p
	} else {
		q.first.prev = p
	}
	q.first = p
	q.count++
	q.bytes += p.size
}

func (q *queue) remove(p *pending) {
	if p.prev == nil {
		q.first = p.next
	} else {
		p.prev.next = p.next
	}
	if p.next == nil {
		q.last = p.prev
	} else {
		p.next.prev = p.prev
	}
	p.queue, p.prev, p.next = nil, nil, nil
	q.count--
	q.bytes -= p.size
}
