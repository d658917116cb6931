package order

import (
	"errors"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// batch is an entry that was handed to the log.
type batch struct {
	sequence   uint64
	term       uint64
	left       time.Time
	at         int64 // left, in milliseconds
	passed     int64 // since when an entry that left later is known to have landed, milliseconds; 0: none is
	superseded bool  // its requests are sent again, but it may still be applied
	refs       []ref
}

// mayPropose reports whether an entry may be proposed now. If nothing is in flight, it may, after a
// moment for clients to come back (gather.go). A further entry must be worth its round, or a tick
// must have passed.
func (o *Orderer) mayPropose(tick bool) bool {
	if !o.route.self || o.blocked || o.paused > 0 || o.waiting.count == 0 || o.closed {
		return false
	}
	if o.inFlight >= o.cfg.Pipeline {
		// If the entry in flight was lost, the log doesn't report it. Another entry finds out.
		return tick && o.inFlight == o.cfg.Pipeline && o.now()-o.lastSent >= missedMillis
	}
	if o.waiting.bytes >= o.maxBytes/2 || o.waiting.count >= o.entryLimit.items {
		return true
	}
	if o.inFlight == 0 {
		return !o.gather.holds(o.waiting.count, o.cfg.Now)
	}
	return tick || worthSending(o.waiting.count, o.usual)
}

// worthSending reports whether n transactions are at least half of the usual number, which is kept
// times 8.
func worthSending(n, usual int) bool { return n*16 >= usual }

// updateUsual moves the average an eighth of the way to n.
func updateUsual(usual *int, n int) { *usual += n - *usual/8 }

// pump proposes until no entry may be sent.
func (o *Orderer) pump() {
	for tick := false; o.proposeNext(tick); {
	}
}

// proposeNext proposes one entry if it may. It reports whether it did.
func (o *Orderer) proposeNext(tick bool) bool {
	o.mu.Lock()
	if !o.mayPropose(tick) {
		o.mu.Unlock()
		return false
	}
	sequence, cmd := o.takeBatch()
	o.mu.Unlock()
	if cmd == nil {
		return false
	}
	err := o.cfg.Log.Propose(cmd, func(r Result) { o.proposed(sequence, r) })
	o.handedOver(sequence, cmd, err)
	return true
}

// takeBatch makes the next entry from the waiting transactions. cmd is nil if there are none.
func (o *Orderer) takeBatch() (sequence uint64, cmd []byte) {
	now := o.cfg.Now()
	o.sequence++
	b := o.newBatch()
	b.sequence, b.term, b.at, b.left = o.sequence, o.view.term, o.millis(now), now
	o.gather.end(o.waiting.count, now)
	o.lastSent = b.at
	origin := entry.Origin{Proposer: o.cfg.Session, Sequence: b.sequence}
	kind, version, called, bytes := o.fillBatch(b)
	if len(b.refs) == 0 {
		o.recycleBatch(b)
		return 0, nil
	}
	if kind == entry.KindBatch {
		head := entry.Batch{Origin: origin, TimeMillis: o.cfg.Stamp().UnixMilli(), Seed: o.cfg.Seed(), SchemaVersion: version, Called: called}
		cmd = entry.AppendBatchHeader(o.entryRoom(bytes+itemOverhead), &head, len(b.refs))
		for i := range b.refs {
			cmd = b.refs[i].p.append(cmd)
		}
		updateUsual(&o.usual, len(b.refs))
	} else {
		cmd = stamp(b.refs[0].p.raw, origin, o.cfg.Stamp().UnixMilli())
	}
	o.batches[b.sequence] = b
	o.inFlight++
	o.stats.Batches++
	o.stats.Items += uint64(len(b.refs))
	return b.sequence, cmd
}

// fillBatch moves waiting transactions into b until it is full.
func (o *Orderer) fillBatch(b *batch) (kind entry.Kind, version uint64, called bool, bytes int) {
	var passed *flow // the first flow that was skipped because it has nothing for this entry
	passes := 0      // flows skipped since the last transaction was added
	for p := o.waiting.next(); p != nil; p = o.waiting.next() {
		if o.dropAbandoned(p) {
			continue
		}
		if len(b.refs) == 0 {
			kind, version = p.kind, p.schema
		} else if kind != entry.KindBatch || len(b.refs) >= o.entryLimit.items || bytes+p.size > o.maxBytes {
			break
		} else if p.kind != kind || p.schema != version {
			if passes++; passes >= o.waiting.active {
				break
			}
			if passed == nil {
				passed = o.waiting.turn
			}
			o.waiting.skip()
			continue
		}
		passes = 0
		bytes += p.size
		called = called || p.called()
		b.refs = append(b.refs, o.beginAttempt(p))
	}
	if passed != nil {
		o.waiting.turn = passed // the next entry begins with it
	}
	return kind, version, called, bytes
}

// dropAbandoned drops p if only a peer waited for it and that peer's connection has ended. The peer
// has sent it elsewhere.
func (o *Orderer) dropAbandoned(p *pending) bool {
	if p.first.in == nil || !p.first.in.gone {
		return false
	}
	r := p.first
	o.release(r)
	o.recycleForeign(r)
	o.discard(p)
	return true
}

// beginAttempt takes p from the queue and counts an attempt.
func (o *Orderer) beginAttempt(p *pending) ref {
	o.waiting.take(p)
	if t := p.first.Trace; t != nil {
		o.sent(t)
	}
	p.inFlight = true
	p.attempt++
	p.doubt++
	return p.ref()
}

// stamp sets the fields that the primary fills in. The entry was encoded here, or checked when a
// peer sent it, so an error can't happen; copies ignore a malformed entry.
func stamp(raw []byte, origin entry.Origin, millis int64) []byte {
	cmd, err := entry.Restamp(nil, raw, origin, millis)
	if err != nil {
		return raw
	}
	return cmd
}

// Applied delivers the replies to an entry that this router proposed, one for each transaction,
// after this node's copy has executed it. Their bytes are valid only during the call; their strings
// stay valid.
func (o *Orderer) Applied(sequence uint64, replies []outcome.Reply) {
	fx := effects{now: o.now()}
	o.mu.Lock()
	b := o.batches[sequence]
	if b == nil {
		o.mu.Unlock()
		return
	}
	o.forget(b)
	o.lastLanded = max(o.lastLanded, sequence)
	returning := returningOf(b.refs)
	if len(replies) != len(b.refs) {
		o.cfg.Logger.Error("an entry was applied with a wrong number of replies; proposing its transactions again",
			"group", o.cfg.Group, "sequence", sequence, "replies", len(replies), "transactions", len(b.refs))
		o.requeueAll(b.refs, &fx)
	} else {
		o.settleBatch(b, replies, &fx)
	}
	if o.inFlight == 0 && o.cfg.Pipeline == 1 {
		now := o.cfg.Now()
		o.gather.begin(returning, o.waiting.count, o.waiting.count, now.Sub(b.left), now)
	}
	o.recycleBatch(b)
	fx.pump = true
	o.mu.Unlock()
	o.perform(&fx)
}

func (o *Orderer) settleBatch(b *batch, replies []outcome.Reply, fx *effects) {
	var deferred []ref
	for i := range b.refs {
		p := b.refs[i].alive()
		if p == nil {
			continue
		}
		v := &replies[i]
		if v.Kind == outcome.Deferred {
			p.doubt-- // this attempt certainly had no effect
			deferred = append(deferred, b.refs[i])
			continue
		}
		if p.first.in == nil && len(v.Outcome.Result) > 0 {
			if fx.room == nil {
				fx.room = make([]byte, 0, resultBytes(replies[i:]))
			}
			from := len(fx.room)
			fx.room = append(fx.room, v.Outcome.Result...)
			own := *v
			own.Outcome.Result = fx.room[from:len(fx.room):len(fx.room)]
			v = &own
		}
		o.settle(p, v, fx)
	}
	o.entryLimit.learn(len(b.refs), len(deferred), o.executing(), o.cfg.BatchTime)
	o.requeueAll(deferred, fx)
}

// executing returns for how long the entries have been executed whose replies are being delivered;
// 0 if that isn't known.
func (o *Orderer) executing() time.Duration {
	if o.cfg.Began == nil {
		return 0
	}
	return o.cfg.Now().Sub(o.cfg.Began())
}

func resultBytes(replies []outcome.Reply) (n int) {
	for i := range replies {
		n += len(replies[i].Outcome.Result)
	}
	return n
}

// forget removes b. It is no longer in flight.
func (o *Orderer) forget(b *batch) {
	delete(o.batches, b.sequence)
	if !b.superseded {
		o.inFlight--
		o.notifyLanded()
	}
}

// supersede removes b from the entries in flight. Its requests are sent again, but it may still be
// applied.
func (o *Orderer) supersede(b *batch) {
	if !b.superseded {
		b.superseded = true
		o.inFlight--
		o.notifyLanded()
	}
}

// proposed handles the log's result for an entry that it had accepted.
func (o *Orderer) proposed(sequence uint64, result Result) {
	if result == Committed {
		return // Applied follows
	}
	var fx effects
	o.mu.Lock()
	if b := o.batches[sequence]; b != nil {
		o.blocked = o.blocked || !b.superseded
		if result == Dropped {
			o.undo(b, &fx)
		} else {
			o.supersede(b)
			o.requeueAll(b.refs, &fx)
		}
	}
	o.mu.Unlock()
	o.perform(&fx)
}

// handedOver takes back the memory of an entry after Propose has returned, and the entry itself if
// the log refused it.
func (o *Orderer) handedOver(sequence uint64, cmd []byte, err error) {
	var fx effects
	o.mu.Lock()
	if cap(cmd) <= entriesKeptBytes && len(o.freeEntries) < entriesKept {
		o.freeEntries = append(o.freeEntries, cmd[:0])
	}
	b := o.batches[sequence]
	if err == nil || b == nil {
		o.mu.Unlock()
		return
	}
	if errors.Is(err, ErrLogTooLarge) {
		if len(b.refs) == 1 {
			if p := b.refs[0].alive(); p != nil {
				p.doubt--
				o.refuse(p, ErrTooLarge, &fx)
			}
		}
		o.maxBytes = max(o.maxBytes/2, 1)
	} else {
		o.blocked = true
	}
	o.undo(b, &fx)
	o.mu.Unlock()
	o.perform(&fx)
}

// undo takes back an entry that was certainly not proposed.
func (o *Orderer) undo(b *batch, fx *effects) {
	o.forget(b)
	for i := range b.refs {
		if p := b.refs[i].alive(); p != nil {
			p.doubt--
		}
	}
	o.requeueAll(b.refs, fx)
	o.recycleBatch(b)
}
