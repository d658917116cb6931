package topic

import (
	"slices"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// ReceiveUntried is like Receive, but passes over the messages that were delivered before. With it a
// worker can tell failing messages from a failing receiver. With newest, it also gets past a burst of
// them. The order within a key is kept as usual.
func ReceiveUntried(ref Ref, limit int, leaseMillis int64, newest bool) program.Typed {
	return ref.operation(opReceiveUntried, value.OfInt(leaseMillis), value.OfInt(int64(limit)), value.OfBool(newest))
}

// lookAhead moves the cursor of a shared consumer until as many messages are ready as untried looks at.
// It leaves half of the budget for leasing.
func (c *consumer) lookAhead(filter *schema.Filter) {
	for c.Mode == Shared && c.cursor < c.log.next && c.ready.count < MaxBatch && c.tx.cost < budget/2 && c.tx.err == nil {
		if p := c.pass(filter); p != nil {
			c.move(p, ready, 0)
		}
	}
}

// untried returns up to limit of the ready messages that were never delivered. It looks no further
// than a Receive can.
func (c *consumer) untried(limit int, newest bool) (places []place) {
	if c.Mode != Shared {
		return nil
	}
	front := c.ready.front(MaxBatch)
	if newest {
		slices.Reverse(front)
	}
	for _, at := range front {
		if len(places) == limit {
			break
		}
		if c.load(at.offset).attempts == 0 {
			places = append(places, at)
		}
	}
	return places
}

// HasUntried reports whether a ReceiveUntried of a shared consumer would make progress.
func (r *Reader) HasUntried(ref Ref) (bool, error) {
	tx := r.begin()
	c, err := tx.consumer(ref)
	has := err == nil && !c.paused && (c.cursor < c.log.next || c.delayed.due(tx.NowMillis) || len(c.untried(1, false)) > 0)
	return has, tx.end(err)
}
