package topic

import (
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// A part of a transaction across groups tries its steps when it is prepared, and repeats them
// when it commits. They can't abort then. So a message that it has acknowledged stays pending until
// the decision: it is neither delivered nor dead, and operations that would change that must wait.

// Parts are the prepared parts of a group.
type Parts interface {
	// HoldsAck reports whether one has acknowledged a message. It takes a text from MessageOf.
	HoldsAck(message string) bool
	// Disturb notes that the running operation changes a message. If a part has acknowledged that
	// message, the operation is undone and waits for the decision.
	Disturb(message string)
}

// heldMillis is the pause until a consumer looks at a held message again.
const heldMillis = 1000

// awaitsDecision reports whether a prepared part has acknowledged a pending message.
func (c *consumer) awaitsDecision(p *pending) bool {
	return c.tx.Parts != nil && c.tx.Parts.HoldsAck(c.messageAt(p.offset))
}

// disturb is for messages that Disturbs can't tell from an operation's params.
func (c *consumer) disturb(offset uint64) {
	if c.tx.Parts != nil {
		c.tx.Parts.Disturb(c.messageAt(offset))
	}
}

// messageAt names a message as MessageOf does.
func (c *consumer) messageAt(offset uint64) string {
	return receipt{Ref: Ref{c.log.Name, c.name}, offset: offset}.String()
}

// Disturbs returns the messages that an operation settles, as MessageOf names them, or the consumer
// whose messages it forgets, as ConsumerOf does.
func Disturbs(op *program.Operation, params value.Value) (names []string) {
	switch op.Name {
	case opSeek, opRemove:
		return []string{Ref{op.Targets[0], op.Targets[1]}.text()}
	case opAck, opAckAndReceive, opRetry, opRelease:
		for _, text := range (arguments{params}).receipts() {
			if r, _ := parseReceipt(text); r.Ref == (Ref{op.Targets[0], op.Targets[1]}) {
				names = append(names, MessageOf(text))
			}
		}
	}
	return names
}

// These times let a primary renew a lease before a receive can find it expired.
const (
	renewBeforeMillis = 2000
	renewByMillis     = 5000
)

// Renewal returns an operation that renews leases of these receipts which are about to end. A primary
// protects the acks of prepared parts with it while the group lacks Env.Guards.
func (r *Reader) Renewal(receipts []string) (op program.Typed, due bool, err error) {
	tx := r.begin()
	var ref Ref
	var ending []string
	for _, text := range receipts {
		rc, _ := parseReceipt(text)
		c, err := tx.consumer(rc.Ref)
		if err != nil || len(ending) > 0 && rc.Ref != ref || len(ending) == MaxBatch {
			continue
		}
		if p, ok := c.held(rc); ok && c.extendable(p) && (p.state != leased || p.dueMillis < c.log.leaseClock()+renewBeforeMillis) {
			ref, ending = rc.Ref, append(ending, text)
		}
	}
	return Extend(ref, ending, renewByMillis).Own(), len(ending) > 0, tx.err
}

// EmitPrepared appends a message that had room when it was prepared, even if the topic is full now.
func EmitPrepared(s record.Store, env Env, topic string, d Draft) (cost uint64, err error) {
	env.overfill = true
	return EmitStep(s, env, topic, d)
}

// AckPrepared acknowledges messages whose receipts were valid when they were prepared, whoever
// has them now. It passes over those that the consumer has finished or forgotten since.
func AckPrepared(s record.Store, env Env, receipts []string) (cost uint64, err error) {
	if len(receipts) == 0 {
		return 0, nil
	}
	return update(s, env, func(tx *txn) error {
		for _, text := range receipts {
			r, _ := parseReceipt(text)
			c, err := tx.consumer(r.Ref)
			if err != nil {
				continue // it was deleted
			}
			if p, ok := c.find(r.offset); ok && p.attempts > 0 {
				c.ack(p)
			} else if env.Guards {
				c.ackStray(r.offset)
			}
		}
		return nil
	})
}

// MessageOf returns a text that is the same for all deliveries of a message to a consumer.
func MessageOf(text string) string {
	r, _ := parseReceipt(text)
	return receipt{Ref: r.Ref, offset: r.offset}.String()
}

// ConsumerOf returns a text that is the same for all receipts of a consumer.
func ConsumerOf(text string) string {
	r, _ := parseReceipt(text)
	return r.Ref.text()
}

// ackStray acknowledges a held message that died before the group had Env.Guards, and may have
// been redriven then.
func (c *consumer) ackStray(offset uint64) {
	if p, ok := c.find(offset); ok && p.state == blocked {
		p.acknowledged = true // only the first message of a line can leave it
		c.store(p)
	} else if ok {
		c.ack(p)
	} else if d, ok := c.findDead(offset); ok {
		c.removeDead(d)
		c.acknowledged++
	}
}

// leaseClock stands still during a barrier, because no worker can settle a lease then.
func (l *log) leaseClock() int64 { return l.tx.ClockMillis - l.barredMillis }

// NoteBarrier is called whenever a barrier begins or ends. barred says whether the group had one
// until now.
func NoteBarrier(s record.Store, env Env, barred bool) (cost uint64, err error) {
	if !env.Guards {
		return 0, nil
	}
	return update(s, env, func(tx *txn) error {
		for _, t := range tx.declared() {
			l := tx.open(t)
			if barred && l.barredAtMillis != 0 {
				l.barredMillis += tx.ClockMillis + 1 - l.barredAtMillis
			}
			l.barredAtMillis = tx.ClockMillis + 1 // the clock may be 0
		}
		return nil
	})
}
