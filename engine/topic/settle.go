package topic

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/record"
)

// receipt identifies a delivery. A group never uses a revision twice, so a receipt can't match
// after a seek, or in a new consumer with the same name. It is no secret: rights protect a consumer.
type receipt struct {
	Ref
	offset, revision, incarnation uint64
}

func (r Ref) text() string { return r.Topic + ":" + r.Consumer }

func (r receipt) String() string {
	text := append(make([]byte, 0, 64), r.text()...)
	for _, n := range []uint64{r.offset, r.revision, r.incarnation} {
		text = strconv.AppendUint(append(text, ':'), n, 10)
	}
	return string(text)
}

// next returns the receipt that the next message would have in the same batch.
func (r receipt) next() receipt {
	r.offset++
	return r
}

// IsReceipt reports whether a text has the form of a receipt.
func IsReceipt(text string) bool {
	_, ok := parseReceipt(text)
	return ok
}

// Issued reports whether a receipt names this consumer.
func (r Ref) Issued(text string) bool { return ConsumerOf(text) == r.text() }

func parseReceipt(text string) (r receipt, ok bool) {
	var parts [5]string
	for i := range len(parts) - 1 {
		parts[i], text, _ = strings.Cut(text, ":") // a missing part leaves an empty number
	}
	parts[len(parts)-1] = text
	var numbers [3]uint64
	for i, digits := range parts[2:] {
		var err error
		if numbers[i], err = strconv.ParseUint(digits, 10, 64); err != nil {
			return r, false
		}
	}
	return receipt{Ref{parts[0], parts[1]}, numbers[0], numbers[1], numbers[2]}, true
}

// held finds the message of a receipt, unless it is finished or was given to somebody else.
func (c *consumer) held(r receipt) (*pending, bool) { return c.heldSpan(r, 1) }

// heldSpan is held for a record of up to n messages.
func (c *consumer) heldSpan(r receipt, n int) (*pending, bool) {
	if r.Ref != (Ref{c.log.Name, c.name}) || r.incarnation != c.tx.Incarnation {
		return nil, false
	}
	p, ok := c.findSpan(r.offset, n)
	return p, ok && p.attempts > 0 && p.revision == r.revision && p.incarnation == r.incarnation
}

// settle calls apply once for each delivery that is still held, in the order of the topic.
// It passes up to most of them as one span. apply returns false if the lease is lost nevertheless.
func (c *consumer) settle(receipts []string, most int, apply func(*pending) bool) (result Settled, err error) {
	if len(receipts) > MaxBatch {
		return result, invalid("a request may have at most %d receipts; send several", MaxBatch)
	}
	type claim struct {
		receipt
		text string
	}
	claims := make([]claim, len(receipts))
	for i, text := range receipts {
		r, _ := parseReceipt(text) // what is no receipt matches nothing, and is reported as lost
		claims[i] = claim{r, clip(text, maxReceiptBytes)}
	}
	slices.SortFunc(claims, func(a, b claim) int { return cmp.Or(cmp.Compare(a.offset, b.offset), cmp.Compare(a.text, b.text)) })
	claims = slices.Compact(claims)
	for i, end := 0, 0; i < len(claims); {
		for end = max(end, i+1); end < min(len(claims), i+most) && claims[end].receipt == claims[end-1].next(); {
			end++
		}
		if p, ok := c.heldSpan(claims[i].receipt, end-i); ok && apply(p) {
			result.Count, i = result.Count+p.count(), i+p.count()
		} else {
			result.Lost, i = append(result.Lost, claims[i].text), i+1
		}
	}
	return result, nil
}

func (c *consumer) ack(p *pending) bool {
	c.finish(p)
	c.acknowledged += uint64(p.count())
	return true
}

func (c *consumer) retry(receipts []string, afterMillis int64, reason string) (Settled, error) {
	if err := checkDuration("after", afterMillis, MaxDelayMillis); err != nil {
		return Settled{}, err
	}
	reason = cmp.Or(clip(reason, maxReasonBytes), "the worker asked for a retry")
	return c.settle(receipts, 1, func(p *pending) bool {
		p.returned = true
		c.fail(p, c.tx.NowMillis+afterMillis, reason)
		return true
	})
}

// release gives messages back without counting a failure. It undoes none that was counted.
func (c *consumer) release(receipts []string, afterMillis int64) (Settled, error) {
	if err := checkDuration("after", afterMillis, MaxDelayMillis); err != nil {
		return Settled{}, err
	}
	return c.settle(receipts, 1, func(p *pending) bool {
		if p.reason != "" { // it is about to be dead
			return true
		}
		if p.state == leased {
			c.releaseAfter(p.offset)
		}
		p.returned = true
		c.offer(p, c.tx.NowMillis+afterMillis)
		return true
	})
}

// extend renews leases from now on, even expired ones if nobody else has taken over.
func (c *consumer) extend(receipts []string, leaseMillis int64) (Settled, error) {
	if err := checkDuration("lease", leaseMillis, MaxLeaseMillis); err != nil {
		return Settled{}, err
	}
	return c.settle(receipts, maxSpan, func(p *pending) bool {
		if !c.extendable(p) {
			return false
		}
		c.move(p, leased, c.log.leaseClock()+cmp.Or(leaseMillis, c.LeaseMillis))
		return true
	})
}

func (c *consumer) extendable(p *pending) bool {
	return !p.returned && (c.Mode != Ordered || p.revision == c.lastReceive)
}

// AckStep acknowledges a message within a transaction, or aborts. Empty fields of ref are taken
// from the receipt.
func AckStep(s record.Store, env Env, ref Ref, text string) (cost uint64, err error) {
	return update(s, env, func(tx *txn) error {
		r, ok := parseReceipt(text)
		if !ok {
			return abort(CodeLeaseLost, "%s is no receipt; use the field receipt of a received message", quote(text))
		}
		if r.Ref != (Ref{cmp.Or(ref.Topic, r.Topic), cmp.Or(ref.Consumer, r.Consumer)}) {
			return abort(CodeLeaseLost, "receipt %s belongs to another topic or consumer than the step names", quote(text))
		}
		c, err := tx.consumer(r.Ref)
		if err != nil {
			return abort(CodeLeaseLost, "the consumer of receipt %s does not exist", quote(text))
		}
		before, hasSpans := tx.cost, c.followers > 0
		p, ok := c.held(r)
		if hasSpans { // cutting one is bounded work, and must not push a transaction over its limit
			tx.cost = before
		}
		if !ok && env.Guards && c.died(r) {
			return abort(CodeLeaseLost, "receipt %s is no longer valid: its message is dead; redrive it, or discard it if its work is done", quote(text))
		}
		if !ok {
			return abort(CodeLeaseLost, "receipt %s is no longer valid: its message was acknowledged, given to another worker or taken back", quote(text))
		}
		c.ack(p)
		return nil
	})
}
