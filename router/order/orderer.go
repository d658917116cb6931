package order

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

// Orderer orders the requests that arrive at this node for one group. If this node is the group's
// primary, it also orders those of its peers. It is safe for concurrent use.
type Orderer struct {
	cfg   Config
	start time.Time // zero of the millisecond times below

	mu     sync.Mutex
	closed bool // every request was answered, and no more are accepted
	drain  bool // new requests are refused
	empty  chan struct{}

	// Requests.
	requests     int // from this node's clients
	requestBytes int
	foreign      int // from peers
	foreignBytes int
	replyBytes   int // size of the answers that peers haven't read yet
	serial       uint64
	byID         map[entry.ID]*pending // requests with an id from the client, so that others can join them
	counters     counters
	waiting      fairQueue

	// Where requests go.
	view      view
	route     route
	lostSince int64 // since when no primary can be reached, milliseconds; -1: one can

	// Used as primary.
	sequence   uint64
	batches    map[uint64]*batch
	inFlight   int
	lastSent   int64  // when the last entry was sent, milliseconds
	lastLanded uint64 // the newest entry that landed
	usual      int    // average number of items in an entry, times 8
	gather     gathering
	entryLimit entryLimit
	blocked    bool          // the log refused an entry: nothing is proposed until the next tick or a new primary
	maxBytes   int           // largest size of an entry; it shrinks if the log refuses entries for their size
	paused     int           // number of callers of Pause that haven't resumed
	landed     chan struct{} // closed when nothing is in flight; nil: nobody waits for that

	// Connections to and from peers.
	links    map[uint64]*link
	inbounds map[*inbound]struct{}
	spawn    func(*link) // starts the goroutines of a link; replaced in tests

	// The clock.
	wheel   wheel
	ticking bool
	wake    chan struct{}
	unwatch func()
	stop    context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	freePendings []*pending
	freeForeign  []*Request
	freeBatches  []*batch
	freeEntries  [][]byte
	stats        Stats
	pace         pace
	crowded      atomic.Bool // a request was refused, and there hasn't been much room since
}

// Stats has counts since the start and current numbers.
type Stats struct {
	Waiting  int // requests that wait to be sent
	UnderWay int // unanswered requests of this node's clients
	Foreign  int // unanswered requests of peers
	InFlight int // entries in flight

	Batches    uint64 // entries proposed
	Items      uint64 // transactions in them
	Forwarded  uint64 // transactions sent to another primary
	Frames     uint64 // frames with them
	Again      uint64 // transactions that were queued again
	Joined     uint64 // requests that joined another one with the same id
	Overloaded uint64 // requests refused with ErrOverloaded
	Unknown    uint64 // requests answered with ErrOutcomeUnknown
}

// New starts an Orderer. It proposes entries as soon as its Log has a leader.
func New(cfg Config) (*Orderer, error) {
	o, err := newOrderer(cfg)
	if err != nil {
		return nil, err
	}
	o.spawn = o.startLink
	o.gather.timer = time.AfterFunc(gatherTime, o.pump)
	o.running.Add(1)
	go o.runClock()
	o.unwatch = cfg.Log.Watch(o.LeaderChanged)
	o.LeaderChanged()
	return o, nil
}

func newOrderer(cfg Config) (*Orderer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.defaults()
	o := &Orderer{
		cfg:        cfg,
		start:      cfg.Now(),
		empty:      make(chan struct{}),
		byID:       make(map[entry.ID]*pending),
		batches:    make(map[uint64]*batch),
		maxBytes:   cfg.BatchBytes,
		entryLimit: entryLimit{most: cfg.BatchItems},
		links:      make(map[uint64]*link),
		inbounds:   make(map[*inbound]struct{}),
		wake:       make(chan struct{}, 1),
	}
	o.wheel.tickMillis = max(cfg.Tick.Milliseconds(), 1)
	o.stop, o.cancel = context.WithCancel(context.Background())
	return o, nil
}

// effects collects what to do after the lock is released: call Done of requests, and propose
// entries.
type effects struct {
	now  int64 // when the replies arrived, milliseconds
	done *Request
	tail *Request
	pump bool
	room []byte // memory for the results of one call of Applied
}

func (fx *effects) answer(r *Request, a Answer) {
	r.answer, r.next = a, nil
	if fx.tail == nil {
		fx.done = r
	} else {
		fx.tail.next = r
	}
	fx.tail = r
}

// perform proposes before it answers, so that the log works while clients are woken.
func (o *Orderer) perform(fx *effects) {
	if fx.pump {
		o.pump()
	}
	for r := fx.done; r != nil; {
		next, a := r.next, r.answer
		r.next, r.answer = nil, Answer{}
		r.Done(a)
		r = next
	}
}

// millis converts t to milliseconds since the start, on the monotonic clock.
func (o *Orderer) millis(t time.Time) int64 { return t.Sub(o.start).Milliseconds() }

func (o *Orderer) now() int64 { return o.millis(o.cfg.Now()) }

// Submit orders a request. Done is called exactly once, also if the request is refused.
func (o *Orderer) Submit(r *Request) {
	var fx effects
	now := o.now()
	o.mu.Lock()
	if err := o.admit(r, now); err != nil {
		if r.Attempted {
			err = ErrOutcomeUnknown
		}
		o.mu.Unlock()
		r.Done(Answer{Err: err})
		return
	}
	if r.Linger > 0 && o.waiting.count == 1 {
		time.AfterFunc(r.Linger, o.endLinger)
	} else {
		o.kick(&fx)
	}
	o.mu.Unlock()
	o.perform(&fx)
}

// admit queues the request, or returns why it is refused.
func (o *Orderer) admit(r *Request, now int64) error {
	r.pend, r.next, r.in, r.slot, r.since = nil, nil, nil, -1, now
	r.dueMillis = o.millis(r.Deadline)
	if o.drain {
		return ErrDraining
	}
	if r.dueMillis <= now {
		return ErrDeadline
	}
	kind, raw := rawForm(r)
	if err := o.shut(kind, r.Item.Source); err != nil {
		return err
	}
	r.size = itemOverhead + len(raw) + len(r.Item.ID.Key) + len(r.Item.ID.Caller) + len(r.Item.Token) + len(r.Item.Params) + len(r.Item.Source)
	if r.size > maxItem {
		return ErrTooLarge
	}
	from := o.waiting.flowOf(r.Item.ID.Caller)
	if o.full(r.size, from) {
		o.stats.Overloaded++
		o.crowded.Store(true)
		return ErrOverloaded
	}
	id := r.Item.ID
	if kind == entry.KindBatch && id.Session == o.cfg.Session && id.Counter > o.counters.last {
		return ErrUnknownID
	}
	if kind == entry.KindBatch && !id.IsZero() {
		if p := o.byID[id]; p != nil && p.item.Fingerprint == r.Item.Fingerprint && sameRights(p.item.Token, r.Item.Token) {
			o.stats.Joined++
			o.join(p, r, now)
			return nil
		}
	}
	p := o.newPending()
	p.kind, p.raw, p.flow = kind, raw, from
	if kind == entry.KindBatch {
		if id.IsZero() {
			counter, ok := o.counters.take()
			if !ok {
				o.recycle(p)
				o.stats.Overloaded++
				return ErrOverloaded
			}
			r.Item.ID.Session, r.Item.ID.Counter = o.cfg.Session, counter
			if r.Named != nil {
				r.Named()
			}
			p.own = true
		} else if o.byID[id] == nil {
			o.byID[id] = p
			p.keyed = true
		}
	} else {
		p.conditional = conditional(r)
	}
	p.takeFrom(r)
	o.join(p, r, now)
	o.waiting.push(p)
	return nil
}

// sameRights reports whether two tokens differ at most in the end of a session. Only then may a request
// join another one: with fewer rights, it must learn that the outcome is not its own.
func sameRights(a, b string) bool {
	idA, sessionA := access.SplitTokenID(a)
	idB, sessionB := access.SplitTokenID(b)
	return idA == idB && sessionA.Role == sessionB.Role && sessionA.User.Claims == sessionB.User.Claims
}

// full reports whether a request must be refused because of a limit. Callers with few requests
// under way may exceed the limits a little.
func full(count, most, bytes, mostBytes int, from *flow) bool {
	if count < most && bytes <= mostBytes {
		return false
	}
	return !from.small(count) || count >= most+most/spareShare || bytes > mostBytes+mostBytes/spareShare
}

// join adds r to the requests that wait for p.
func (o *Orderer) join(p *pending, r *Request, now int64) {
	r.pend = p
	if p.tail == nil {
		p.first = r
	} else {
		p.tail.next = r
	}
	p.tail = r
	p.flow.under++
	if r.Attempted {
		p.doubt++
	}
	if r.in != nil {
		o.foreign++
		o.foreignBytes += r.size
	} else {
		if o.requests == 0 {
			o.pace.resume(now)
		}
		o.requests++
		o.requestBytes += r.size
	}
	r.alarm = o.endOf(r, now)
	o.wheel.add(r, now)
	o.wakeClock()
}

// kick sends what may be sent now.
func (o *Orderer) kick(fx *effects) {
	switch {
	case o.route.self:
		fx.pump = fx.pump || o.mayPropose(false)
	case o.route.link != nil:
		o.route.link.kick(o, false)
	}
}

// release removes r from all counts. It is about to be answered.
func (o *Orderer) release(r *Request) {
	o.wheel.remove(r)
	r.pend.flow.release()
	r.pend = nil
	if r.in != nil {
		o.foreign--
		o.foreignBytes -= r.size
	} else {
		o.requests--
		o.requestBytes -= r.size
		if o.requests == 0 {
			o.pace.idle(o.now())
		}
	}
	if o.drain && o.requests+o.foreign == 0 {
		o.signalEmpty()
	}
}

// settle answers all who wait for p with the log's reply.
func (o *Orderer) settle(p *pending, v *outcome.Reply, fx *effects) {
	p.doubt-- // this attempt isn't open any more
	if (p.conditional || v.Kind == outcome.Held) && p.doubt > 0 && !v.Outcome.Committed {
		// It may have been refused because an earlier attempt had already made the change.
		// If it is held, an earlier attempt may still arrive after the mark is gone.
		o.refuse(p, ErrOutcomeUnknown, fx)
		return
	}
	for r := p.first; r != nil; {
		next := r.next
		o.release(r)
		r.Attempted = p.doubt > 0
		if r.Trace != nil {
			o.executed(r.Trace)
		}
		if r.in != nil {
			r.in.reply(r.number, v)
			o.recycleForeign(r)
		} else {
			o.pace.answer(r.since, fx.now)
			a := Answer{Reply: *v}
			a.Reply.Outcome.ID = p.item.ID
			fx.answer(r, a)
		}
		r = next
	}
	o.discard(p)
}

// refuse ends p without a reply. err is used if no attempt is in doubt.
func (o *Orderer) refuse(p *pending, err error, fx *effects) {
	for r := p.first; r != nil; {
		next := r.next
		o.refuseOne(p, r, err, fx)
		r = next
	}
	o.discard(p)
}

func (o *Orderer) refuseOne(p *pending, r *Request, err error, fx *effects) {
	o.release(r)
	if p.doubt > 0 {
		err = ErrOutcomeUnknown
	}
	r.Attempted = p.doubt > 0
	if r.in != nil {
		r.in.refusal(r.number, statusOf(err))
		o.recycleForeign(r)
		return
	}
	switch err {
	case ErrOutcomeUnknown:
		o.stats.Unknown++
	case ErrOverloaded:
		o.stats.Overloaded++
	}
	fx.answer(r, Answer{Err: err})
}

// discard forgets p, which nobody waits for any more. References to it become stale.
func (o *Orderer) discard(p *pending) {
	if p.queue != nil {
		o.waiting.remove(p)
	}
	if p.keyed {
		delete(o.byID, p.item.ID)
	}
	if p.own {
		o.counters.release(p.item.ID.Counter)
	}
	o.recycle(p)
}

// Pending reports whether a transaction with this id is under way at this node.
func (o *Orderer) Pending(id entry.ID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byID[id] != nil {
		return true
	}
	return id.Key == "" && id.Session == o.cfg.Session && o.counters.busy(id.Counter)
}

// Stats returns the current counts.
func (o *Orderer) Stats() Stats {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := o.stats
	s.Waiting = o.waiting.count
	s.UnderWay, s.Foreign, s.InFlight = o.requests, o.foreign, o.inFlight
	return s
}

// Drain refuses all new requests with ErrDraining.
func (o *Orderer) Drain() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.drain {
		return
	}
	o.drain = true
	if o.requests+o.foreign == 0 {
		o.signalEmpty()
	}
}

func (o *Orderer) signalEmpty() {
	select {
	case <-o.empty:
	default:
		close(o.empty)
	}
}

// Close refuses new requests, waits until those under way are answered or ctx ends, and then
// answers the rest and stops. It returns ctx's error if ctx ended first.
func (o *Orderer) Close(ctx context.Context) error {
	o.Drain()
	var err error
	select {
	case <-o.empty:
	case <-ctx.Done():
		err = ctx.Err()
	}
	var fx effects
	o.mu.Lock()
	if !o.closed {
		o.closed = true
		o.gather.stop()
		o.refuseAll(&fx)
		for _, l := range o.links {
			l.shut()
		}
		for in := range o.inbounds {
			in.shut()
		}
	}
	o.mu.Unlock()
	o.cancel()
	fx.pump = false
	o.perform(&fx)
	if o.unwatch != nil {
		o.unwatch()
	}
	o.running.Wait()
	return err
}

// refuseAll ends everything that is under way.
func (o *Orderer) refuseAll(fx *effects) {
	for _, b := range o.batches {
		for _, r := range b.refs {
			if p := r.alive(); p != nil {
				o.refuse(p, ErrDraining, fx)
			}
		}
	}
	for _, l := range o.links {
		for _, r := range l.sent {
			if p := r.alive(); p != nil {
				o.refuse(p, ErrDraining, fx)
			}
		}
	}
	for p := o.waiting.next(); p != nil; p = o.waiting.next() {
		o.refuse(p, ErrDraining, fx)
	}
}
