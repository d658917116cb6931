package order

import (
	"slices"

	"lockstep/engine/entry"
)

// view is the last known state of the group's leadership.
type view struct {
	node, term uint64
	ok         bool
}

// route is where requests go at present: into the log here, over a link, or nowhere (the zero
// value).
type route struct {
	self bool
	link *link
}

// LeaderChanged reads Log.Leader again. The log calls it through Watch; more calls do no harm.
func (o *Orderer) LeaderChanged() {
	var fx effects
	node, term, ok := o.cfg.Log.Leader()
	o.mu.Lock()
	o.noteLeader(view{node, term, ok}, &fx)
	o.mu.Unlock()
	o.perform(&fx)
}

// noteLeader handles the log's current view of its leader.
func (o *Orderer) noteLeader(next view, fx *effects) {
	if o.closed || next == o.view || (next.ok && next.term < o.view.term) {
		return
	}
	if !next.ok {
		if !o.view.ok {
			return
		}
		// The old primary may be unreachable only for a moment, so it keeps what it was sent.
		// Requests of peers that wait here go back at once.
		o.view.ok = false
		o.setRoute(route{})
		o.rejectForeign(fx)
		return
	}
	changed := next.node != o.view.node || next.term != o.view.term
	o.view, o.blocked = next, false
	if next.node == o.cfg.Self {
		o.setRoute(route{self: true})
	} else {
		l := o.linkTo(next.node)
		l.blocked, l.retryAt, l.backoff = false, 0, 0
		if changed {
			l.gather.pass()
		}
		o.setRoute(route{link: l})
	}
	if changed {
		o.gather.pass()
		o.entryLimit.reset()
		o.recall(fx)
		o.addFirstEntry(next)
	}
	o.kick(fx)
}

// addFirstEntry queues the entry that Config.Lead wants before all others.
func (o *Orderer) addFirstEntry(next view) {
	if !o.route.self || o.cfg.Lead == nil || o.drain {
		return
	}
	r := o.cfg.Lead(next.term)
	if r == nil {
		return
	}
	kind, raw := rawForm(r)
	err := o.shut(kind, nil)
	if kind == entry.KindBatch {
		err = ErrDiverged
	}
	if err != nil {
		r.Done(Answer{Err: err})
		return
	}
	now := o.now()
	r.pend, r.next, r.in, r.slot, r.since, r.dueMillis = nil, nil, nil, -1, now, o.millis(r.Deadline)
	r.size = itemOverhead + len(raw)
	p := o.newPending()
	p.kind, p.raw, p.conditional, p.flow = kind, raw, conditional(r), o.waiting.flowOf("")
	p.takeFrom(r)
	o.join(p, r, now)
	o.waiting.pushFirst(p)
}

func (o *Orderer) setRoute(r route) {
	o.route = r
	o.updateReachable()
}

// updateReachable sets lostSince.
func (o *Orderer) updateReachable() {
	if o.route.self || (o.route.link != nil && o.route.link.state == linkUp) {
		o.lostSince = -1
	} else if o.lostSince < 0 {
		o.lostSince = o.now()
	}
}

// recall takes back everything unanswered, to send it to the current primary. Answers that still
// arrive for the earlier attempts count.
func (o *Orderer) recall(fx *effects) {
	var all []ref
	for _, b := range o.batches {
		o.supersede(b)
		all = append(all, b.refs...)
	}
	for _, l := range o.links {
		for _, r := range l.sent {
			all = append(all, r)
		}
	}
	o.requeueAll(all, fx)
	if !o.route.self {
		o.rejectForeign(fx)
	}
}

// requeueAll puts the transactions whose latest attempt is in refs back to the front of the queue,
// the oldest first.
func (o *Orderer) requeueAll(refs []ref, fx *effects) {
	back := make([]*pending, 0, len(refs))
	for _, r := range refs {
		if r.alive() != nil && r.current() {
			back = append(back, r.p)
		}
	}
	slices.SortFunc(back, func(a, b *pending) int {
		if a.serial > b.serial {
			return -1
		}
		return 1
	})
	for _, p := range back {
		o.requeue(p, fx)
	}
}

// requeue ends p's attempt, so that another one can begin.
func (o *Orderer) requeue(p *pending, fx *effects) {
	p.inFlight = false
	if p.first.in != nil && !o.route.self {
		o.refuse(p, errNotPrimary, fx)
		return
	}
	o.stats.Again++
	o.waiting.pushFront(p)
}

// rejectForeign refuses all waiting requests of peers, because this node isn't primary. Requests
// are forwarded only once.
func (o *Orderer) rejectForeign(fx *effects) {
	for _, p := range o.waiting.all() {
		if p.first.in != nil {
			o.refuse(p, errNotPrimary, fx)
		}
	}
}
