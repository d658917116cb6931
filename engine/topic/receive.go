package topic

import (
	"cmp"

	"lockstep/engine/schema"
)

// batch collects the messages of one Receive.
type batch struct {
	c            *consumer
	result       Received
	limit, bytes int
	span         *pending // not stored yet (span.go)
	choice
}

// choice says which messages a Receive takes (untried.go).
type choice struct{ untried, newest bool }

func (c *consumer) receive(limit, leaseMillis int64, which choice) (Received, error) {
	filter, err := c.usableFilter()
	if err = cmp.Or(checkLimit(limit), err, checkDuration("lease", leaseMillis, MaxLeaseMillis)); err != nil {
		return Received{}, err
	}
	return c.take(filter, limit, leaseMillis, which), nil
}

// ackAndReceive acknowledges first, which makes way for the next message of each key. A broken filter
// doesn't undo that: the work is done, and the next Receive reports the filter.
func (c *consumer) ackAndReceive(receipts []string, limit, leaseMillis int64) (result AckedAndReceived, err error) {
	if err = cmp.Or(checkLimit(limit), checkDuration("lease", leaseMillis, MaxLeaseMillis)); err != nil {
		return result, err
	}
	if result.Settled, err = c.settle(receipts, maxSpan, c.ack); err != nil {
		return result, err
	}
	if filter, broken := c.usableFilter(); broken == nil {
		c.tx.withBudget(func() { result.Received = c.take(filter, limit, leaseMillis, choice{}) })
	}
	return result, nil
}

func checkLimit(limit int64) error {
	if limit < 0 || limit > MaxBatch {
		return invalid("max must be between 1 and %d", MaxBatch)
	}
	return nil
}

func (c *consumer) usableFilter() (*schema.Filter, error) {
	if c.staleFilter {
		return nil, invalid("%s", c.filterTrouble())
	}
	return c.log.filter(c.Filter)
}

func (c *consumer) take(filter *schema.Filter, limit, leaseMillis int64, which choice) Received {
	b := batch{c: c, limit: max(int(limit), 1), choice: which, result: Received{
		Revision: c.tx.Revision, Incarnation: c.tx.Incarnation, LeaseMillis: cmp.Or(leaseMillis, c.LeaseMillis),
	}}
	if c.catchUp(); c.available() {
		if b.newest {
			c.lookAhead(filter)
		}
		for b.takePending(filter) {
		}
		b.takeNew(filter)
		b.saveSpan()
	}
	b.result.More = c.receivable()
	return b.result
}

// available reports whether a message may be handed out, or the cursor may move.
func (c *consumer) available() bool {
	if c.paused {
		return false
	}
	if c.Mode == Shared || c.pending.count == 0 {
		return c.ready.count > 0 || c.cursor < c.log.next
	}
	oldest, _ := c.pending.first()
	next, ok := c.ready.first()
	return c.leased.count == 0 && ok && next == oldest
}

// receivable reports whether a Receive would make progress.
func (c *consumer) receivable() bool {
	return c.available() || !c.paused && (c.leased.due(c.log.leaseClock()) || c.delayed.due(c.tx.NowMillis))
}

func (b *batch) full() bool {
	return len(b.result.Offsets) == b.limit || b.bytes >= maxReceiveBytes || b.c.tx.spent()
}

// takePending leases messages that have waited. An ordered consumer stops at one that still waits.
// It returns true if some were finished instead, which makes way for further ones.
func (b *batch) takePending(filter *schema.Filter) (again bool) {
	c, from := b.c, &b.c.ready
	if c.Mode == Ordered {
		from = &c.pending
	}
	front := from.front
	if b.untried {
		front = func(limit int) []place { return c.untried(limit, b.newest) }
	}
	for _, at := range front(b.limit) {
		switch p := c.load(at.offset); {
		case p.state != ready || b.full():
			return false
		case p.acknowledged:
			again = c.ack(p)
		case c.awaitsDecision(p):
			if c.offer(p, c.tx.NowMillis+heldMillis); c.Mode == Ordered {
				return false
			}
		case c.stillPasses(filter, p):
			b.lease(p)
		default:
			again = true
		}
	}
	return again
}

// takeNew moves the cursor. Messages that can't be leased don't count towards the limit.
func (b *batch) takeNew(filter *schema.Filter) {
	c := b.c
	for c.cursor < c.log.next && !b.full() && (c.Mode == Shared || c.pending.count == c.leased.count) {
		if p := c.pass(filter); p != nil {
			b.lease(p)
		}
	}
}

// pass moves the cursor over one message. It returns the unsaved record if that may be leased now.
func (c *consumer) pass(filter *schema.Filter) *pending {
	m := c.log.message(c.cursor)
	if c.cursor++; c.passes(filter, &m, 0) {
		if p := c.admit(&m); p.state == unsaved {
			return p
		}
	}
	return nil
}

func (b *batch) dueMillis() int64 { return b.c.log.leaseClock() + b.result.LeaseMillis }

func (b *batch) lease(p *pending) {
	c, r := b.c, &b.result
	if p.attempts++; p.attempts > 1 {
		c.redelivered++
	}
	p.delivery, c.lastReceive = delivery{revision: r.Revision, incarnation: r.Incarnation}, r.Revision
	if c.maySpan(p) {
		b.addToSpan(p)
	} else {
		c.move(p, leased, b.dueMillis())
	}
	r.Offsets, r.Attempts = append(r.Offsets, p.offset), append(r.Attempts, p.attempts)
	b.bytes += p.size
}
