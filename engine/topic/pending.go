package topic

import (
	"cmp"

	"lockstep/engine/record"
)

// state is the state of a pending message. The numbers are stored.
type state int

const (
	unsaved state = iota // it has no record yet
	blocked
	delayed
	ready
	leased
)

// pending is a message that a consumer's cursor has passed, and that is neither acknowledged nor dead.
type pending struct {
	offset uint64
	state  state
	// dueMillis is the end of its lease by log.leaseClock, or else of its delay by tx.now.
	dueMillis int64
	key       string // empty if no other message has to wait for it
	successor uint64 // offset of the next message with its key, plus one; 0: none
	copied    bool   // the consumer has the message, because the topic had deleted it
	size      int    // of the message

	acknowledged bool // by a part, while it was blocked; it goes when its turn comes

	followers sizes // if it is a span (span.go)
	wasCut    bool  // the next message was in its span when it was found; not stored

	attempts, failures int
	delivery
}

// delivery describes the last time that a message was given to a worker.
type delivery struct {
	revision, incarnation uint64
	failed                bool   // it has been counted as a failure
	returned              bool   // the worker has given it back
	reason                string // why, if the message is about to be dead
}

func (p *pending) fields(c *record.Codec) {
	record.Numbers(c, &p.state)
	record.Numbers(c, &p.dueMillis)
	record.Numbers(c, &p.successor, &p.revision, &p.incarnation)
	record.Numbers(c, &p.attempts, &p.failures, &p.size)
	record.Flags(c, &p.copied, &p.failed, &p.returned, &p.acknowledged)
	record.Texts(c, &p.key, &p.reason)
	if len(p.followers) > 0 || c.More() { // other records end here
		p.followers.fields(c)
	}
}

func (c *consumer) find(offset uint64) (*pending, bool) { return c.findSpan(offset, 1) }

// load reads a message that must be pending.
func (c *consumer) load(offset uint64) *pending {
	p, ok := c.find(offset)
	c.tx.expect(ok, c.prefix)
	return p
}

func (c *consumer) store(p *pending) { c.tx.put(c.pending.key(place{offset: p.offset}), p) }

func (c *consumer) copyKey(offset uint64) []byte {
	return numbered(subkey(c.prefix, areaCopy, ""), offset)
}

// message reads a message from the topic or the consumer's copies. A pending one is always found.
func (c *consumer) message(offset uint64) (m Message, ok bool) {
	if c.log.first <= offset && offset < c.log.next {
		return c.log.message(offset), true
	}
	ok = c.tx.get(c.copyKey(offset), &m)
	return m, ok
}

// queueOf returns the queue for a message's state, nil if there is none, and its place there.
func (c *consumer) queueOf(p *pending) (*queue, place) {
	switch p.state {
	case delayed:
		return &c.delayed, place{p.dueMillis, p.offset}
	case leased:
		return &c.leased, place{p.dueMillis, p.offset}
	case ready:
		return &c.ready, place{offset: p.offset}
	}
	return nil, place{}
}

// move stores a message in a new state.
func (c *consumer) move(p *pending, to state, dueMillis int64) {
	if q, at := c.queueOf(p); q != nil {
		q.remove(at)
	}
	from := p.state
	p.state, p.dueMillis = to, dueMillis
	if q, at := c.queueOf(p); q != nil {
		q.add(at, new(number))
	}
	if from == unsaved {
		c.pending.add(place{offset: p.offset}, p)
	} else {
		c.store(p)
	}
}

// offer makes a message available from a time on.
func (c *consumer) offer(p *pending, atMillis int64) {
	if atMillis > c.tx.NowMillis {
		c.move(p, delayed, atMillis)
	} else {
		c.move(p, ready, 0)
	}
}

// newPending returns the unsaved record of a message, and copies the message if the topic lacks it.
func (c *consumer) newPending(m *Message) *pending {
	p := &pending{offset: m.Offset, size: m.size(), copied: m.Offset < c.log.first}
	if p.copied {
		c.tx.put(c.copyKey(m.Offset), m)
	}
	if c.Mode == Shared {
		p.key = m.Key
	}
	return p
}

// admit lines a message up behind the others with its key. If it need not wait, its state is
// still unsaved, so that leasing it takes no extra writes.
func (c *consumer) admit(m *Message) *pending {
	p := c.newPending(m)
	if p.key != "" {
		c.lineUp(p, m.dueMillis())
	}
	if p.state == unsaved && m.dueMillis() > c.tx.NowMillis {
		c.move(p, delayed, m.dueMillis())
	}
	return p
}

// finish forgets a message and unblocks the next one with its key.
func (c *consumer) finish(p *pending) {
	if q, at := c.queueOf(p); q != nil {
		q.remove(at)
	}
	c.pending.remove(place{offset: p.offset})
	c.forgetSpan(p)
	if p.copied {
		c.tx.delete(c.copyKey(p.offset))
	}
	if p.key != "" {
		c.leaveLine(p)
	}
}

// fail ends a delivery without success. The message is offered again at a time, or is dead.
func (c *consumer) fail(p *pending, atMillis int64, reason string) {
	if p.state == leased {
		if !p.failed && p.revision > c.tx.FullUntil {
			p.failures++
		}
		p.failed, c.lastError = true, reason
		c.releaseAfter(p.offset)
	}
	switch {
	case c.Attempts == 0 || p.failures < c.Attempts:
		c.offer(p, atMillis)
	case c.tx.spent(): // copying messages is costly, so leave it to housekeeping
		p.reason = reason
		c.move(p, leased, c.log.leaseClock())
	default:
		m, ok := c.message(p.offset)
		c.tx.expect(ok, c.prefix)
		c.finish(p)
		c.bury(m, p.attempts, reason)
	}
}

// releaseAfter takes back the rest of an ordered consumer's batch. That is no failure of these
// messages, or one bad message would take its whole batch to the dead letters.
func (c *consumer) releaseAfter(offset uint64) {
	if c.Mode != Ordered {
		return
	}
	for _, at := range c.leased.front(MaxBatch) {
		if at.offset > offset {
			c.move(c.load(at.offset), ready, 0)
		}
	}
}

func (c *consumer) expire(p *pending) {
	switch {
	case p.state != leased: // releaseAfter has taken it
	case c.awaitsDecision(p):
		c.move(p, leased, c.log.leaseClock()+heldMillis)
	default:
		c.fail(p, 0, cmp.Or(p.reason, "the lease expired"))
	}
}

// catchUp ends the leases and delays whose time has come, as far as the budget allows.
func (c *consumer) catchUp() {
	for at := range c.leased.drain(c.log.leaseClock()) {
		for offset, more := at.offset, true; more; offset++ { // all of a span, to keep the order
			p := c.load(offset)
			more = p.wasCut
			c.expire(p)
		}
	}
	for at := range c.delayed.drain(c.tx.NowMillis) {
		c.move(c.load(at.offset), ready, 0)
	}
}
