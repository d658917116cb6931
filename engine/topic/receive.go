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
	choice
}

// choice says which messages a Receive takes (untried.go).
type choice struct{ untried, newest bool }

func (c *consumer) receive(limit, leaseMillis int64, which choice) (Received, error) {
	if limit < 0 || limit > MaxBatch {
		return Received{}, invalid("max must be between 1 and %d", MaxBatch)
	}
	if c.staleFilter {
		return Received{}, invalid("%s", c.filterTrouble())
	}
	filter, err := c.log.filter(c.Filter)
	if err = cmp.Or(err, checkDuration("lease", leaseMillis, MaxLeaseMillis)); err != nil {
		return Received{}, err
	}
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
	}
	b.result.More = c.receivable()
	return b.result, nil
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

func (b *batch) lease(p *pending) {
	c, r := b.c, &b.result
	if p.attempts++; p.attempts > 1 {
		c.redelivered++
	}
	p.delivery, c.lastReceive = delivery{revision: r.Revision, incarnation: r.Incarnation}, r.Revision
	c.move(p, leased, c.log.leaseClock()+r.LeaseMillis)
	r.Offsets, r.Attempts = append(r.Offsets, p.offset), append(r.Attempts, p.attempts)
	b.bytes += p.size
}
