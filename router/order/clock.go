package order

import "time"

// wheel is a timer wheel: it sorts requests by the tick of their alarm. Its slots are lists
// linked through the requests. The orderer's lock guards it.
type wheel struct {
	tickMillis int64
	last       int64 // every request due up to this tick was removed
	count      int
	slots      [wheelSlots]*Request
}

func (w *wheel) add(r *Request, now int64) {
	if w.count == 0 {
		w.last = max(w.last, now/w.tickMillis)
	}
	tick := max(r.alarm/w.tickMillis, w.last+1)
	slot := &w.slots[tick%wheelSlots]
	r.slot, r.prevDue, r.nextDue = int32(tick%wheelSlots), nil, *slot
	if *slot != nil {
		(*slot).prevDue = r
	}
	*slot = r
	w.count++
}

func (w *wheel) remove(r *Request) {
	if r.slot < 0 {
		return
	}
	if r.prevDue == nil {
		w.slots[r.slot] = r.nextDue
	} else {
		r.prevDue.nextDue = r.nextDue
	}
	if r.nextDue != nil {
		r.nextDue.prevDue = r.prevDue
	}
	r.slot, r.prevDue, r.nextDue = -1, nil, nil
	w.count--
}

// advance calls due for each request whose alarm is before the end of the tick that begins now,
// so that the answer is in time. due must remove the request.
func (w *wheel) advance(now int64, due func(*Request)) {
	end := now/w.tickMillis + 1
	for tick := max(w.last+1, end-wheelSlots+1); tick <= end && w.count > 0; tick++ {
		for r := w.slots[tick%wheelSlots]; r != nil; {
			next := r.nextDue
			if r.alarm/w.tickMillis <= end {
				due(r)
			}
			r = next
		}
	}
	w.last = max(w.last, end)
}

// wakeClock starts the clock if it is stopped.
func (o *Orderer) wakeClock() {
	if o.ticking {
		return
	}
	o.ticking = true
	wake(o.wake)
}

// wake makes the goroutine that receives from c run once more. It never blocks.
func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// runClock ticks while requests are under way.
func (o *Orderer) runClock() {
	defer o.running.Done()
	for {
		select {
		case <-o.wake:
		case <-o.stop.Done():
			return
		}
		ticker := time.NewTicker(o.cfg.Tick)
		for idle := 0; !o.stopClock(idle); {
			select {
			case <-ticker.C:
			case <-o.stop.Done():
				ticker.Stop()
				return
			}
			if o.tick() {
				idle = 0
			} else {
				idle++
			}
		}
		ticker.Stop()
	}
}

// stopClock stops the clock if nothing happened for idleTicks and no request is under way. It
// reports whether it did.
func (o *Orderer) stopClock(idle int) bool {
	if idle < idleTicks {
		return false
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.requests+o.foreign > 0 {
		return false
	}
	o.ticking = false
	return true
}

// tick does the work that depends on time. It reports whether any request is under way.
func (o *Orderer) tick() bool {
	var fx effects
	node, term, ok := o.cfg.Log.Leader()
	now := o.now()
	o.mu.Lock()
	o.noteLeader(view{node, term, ok}, &fx)
	o.wheel.advance(now, func(r *Request) { o.ring(r, now, &fx) })
	o.sweepBatches(now, &fx)
	for _, l := range o.links {
		l.tick(o, now)
	}
	if o.requests > 0 { // an idle time is subtracted when the next request arrives
		o.pace.update(now)
	}
	o.blocked = false
	busy := o.requests+o.foreign > 0
	may := o.mayPropose(true)
	o.mu.Unlock()
	o.perform(&fx)
	if may {
		o.proposeNext(true)
		o.pump()
	}
	return busy
}

// endOf returns the earliest time at which r's deadline or patience can end.
func (o *Orderer) endOf(r *Request, now int64) int64 {
	if r.Patience == 0 {
		return r.dueMillis
	}
	from := now
	if o.lostSince >= 0 {
		from = max(o.lostSince, r.since)
	}
	return min(r.dueMillis, from+r.Patience.Milliseconds())
}

// ring ends r, or sets its alarm again if a primary could be reached in the meantime.
func (o *Orderer) ring(r *Request, now int64, fx *effects) {
	end := o.endOf(r, now)
	if end <= r.alarm {
		o.expire(r, fx)
		return
	}
	o.wheel.remove(r)
	// advance must reach the new slot in a later call.
	r.alarm = max(end, now+2*o.wheel.tickMillis)
	o.wheel.add(r, now)
}

// cause returns why r got no reply in time.
func (o *Orderer) cause(r *Request) error {
	if o.lostSince < 0 {
		return ErrDeadline
	}
	long := r.Patience > 0 && r.alarm-o.lostSince >= r.Patience.Milliseconds()
	switch {
	case long && !o.view.ok: // a majority would have elected a primary by now
		return ErrNoQuorum
	case long || o.lostSince <= r.since:
		return ErrNoPrimary
	}
	return ErrDeadline
}

// expire answers r, whose deadline or patience has ended.
func (o *Orderer) expire(r *Request, fx *effects) {
	p := r.pend
	if p.first == r {
		p.first = r.next
		if p.first == nil {
			p.tail = nil
		}
	} else {
		before := p.first
		for before.next != r {
			before = before.next
		}
		before.next = r.next
		if p.tail == r {
			p.tail = before
		}
	}
	last := p.first == nil
	if !last && p.owner == r {
		p.takeFrom(p.first)
	}
	o.refuseOne(p, r, o.cause(r), fx)
	if last {
		o.discard(p)
	}
}

// sweepBatches proposes entries again if the log has reported nothing about them for long, or if a
// later entry has landed. It forgets superseded entries after a while.
func (o *Orderer) sweepBatches(now int64, fx *effects) {
	for _, b := range o.batches {
		if b.passed == 0 && b.sequence < o.lastLanded {
			b.passed = now
		}
		switch age := now - b.at; {
		case b.superseded && (age > supersededAge.Milliseconds() || len(o.batches) > maxSuperseded):
			o.forget(b)
			o.recycleBatch(b)
		case !b.superseded && (age > o.cfg.Stall.Milliseconds() || b.passed > 0 && now-b.passed > missedMillis):
			o.cfg.Logger.Warn("the log did not report the outcome of an entry; proposing its transactions again",
				"group", o.cfg.Group, "sequence", b.sequence, "transactions", len(b.refs), "milliseconds", age)
			o.supersede(b)
			o.requeueAll(b.refs, fx)
		}
	}
}
