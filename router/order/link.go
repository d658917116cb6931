package order

import (
	"context"
	"encoding/binary"
	"fmt"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
)

type linkState byte

const (
	linkDown linkState = iota
	linkDialling
	linkUp
)

// link is the connection to another node while that node is primary. The orderer's lock guards all
// of it.
type link struct {
	node    uint64
	state   linkState
	conn    Conn
	wake    chan struct{} // wakes the writer
	blocked bool          // the peer refused a request: nothing is sent until the next tick or a new primary
	due     bool          // the next frame may be small
	next    uint64        // number of the next request
	sent    map[uint64]ref
	leaving []ref // requests of the frame that is being made
	usual   int   // average number of answers in a frame, times 8
	gather  gathering
	left    time.Time // when the round began that the next answers belong to
	ping    bool
	pinged  bool
	quiet   int64 // since when the peer owes an answer and sends nothing, milliseconds
	retryAt int64 // earliest time to dial again, milliseconds
	backoff time.Duration
}

func (o *Orderer) linkTo(node uint64) *link {
	l := o.links[node]
	if l == nil {
		l = &link{node: node, wake: make(chan struct{}, 1), next: 1, sent: make(map[uint64]ref)}
		o.links[node] = l
	}
	return l
}

// kick sends requests over l, the current route, if it may.
func (l *link) kick(o *Orderer, tick bool) {
	if o.closed || o.waiting.count == 0 {
		return
	}
	switch l.state {
	case linkDown:
		if o.cfg.Peers != nil && o.now() >= l.retryAt {
			l.state = linkDialling
			o.spawn(l)
		}
	case linkUp:
		l.due = l.due || tick
		if l.ready(o) {
			wake(l.wake)
		}
	}
}

// ready reports whether a frame may be sent. It waits for the clients that were just answered
// (gather.go). Then it is sent at once if nothing is unanswered, or if it is worth a frame, or
// after a tick or an answer.
func (l *link) ready(o *Orderer) bool {
	if o.route.link != l || l.state != linkUp || l.blocked || o.waiting.count == 0 || o.closed {
		return false
	}
	if o.waiting.bytes >= frameBytes/2 {
		return true
	}
	return !l.gather.holds(o.waiting.count, o.cfg.Now) && (l.due || len(l.sent) == 0 || worthSending(o.waiting.count, l.usual))
}

// nextFrame appends the next frame to dst. It returns nil if none may be sent.
func (o *Orderer) nextFrame(l *link, dst []byte) []byte {
	at := o.cfg.Now()
	now := o.millis(at)
	o.mu.Lock()
	defer o.mu.Unlock()
	if l.state == linkUp && l.ping {
		l.ping = false
		return append(dst, framePing)
	}
	if !l.ready(o) {
		return nil
	}
	if len(l.sent) == 0 {
		l.quiet, l.pinged, l.left = now, false, at
	}
	l.due = false
	l.gather.end(o.waiting.count, at)
	size := o.fillFrame(l)
	dst = binary.AppendUvarint(append(dst, frameRequests), l.next)
	dst = binary.AppendUvarint(dst, uint64(len(l.leaving)))
	if free := cap(dst) - len(dst); free < size {
		dst = append(make([]byte, 0, len(dst)+size), dst...)
	}
	for _, r := range l.leaving {
		l.sent[l.next] = r
		l.next++
		dst = appendRequest(dst, r.p, r.p.timeLeft(now))
	}
	o.stats.Frames++
	o.stats.Forwarded += uint64(len(l.leaving))
	clear(l.leaving)
	return dst
}

// fillFrame takes the requests of the next frame from the queue, and returns their approximate
// size.
func (o *Orderer) fillFrame(l *link) (size int) {
	l.leaving = l.leaving[:0]
	for p := o.waiting.next(); p != nil && len(l.leaving) < frameItems; p = o.waiting.next() {
		if len(l.leaving) > 0 && size+p.size > frameBytes {
			break
		}
		size += p.size
		l.leaving = append(l.leaving, o.beginAttempt(p))
	}
	return size
}

// timeLeft returns for how many more milliseconds anyone waits for p.
func (p *pending) timeLeft(now int64) (millis int64) {
	for r := p.first; r != nil; r = r.next {
		millis = max(millis, r.dueMillis-now)
	}
	return millis
}

// receive handles a frame from the primary.
func (o *Orderer) receive(l *link, frame []byte) error {
	now := o.now()
	fx := effects{now: now}
	o.mu.Lock()
	l.quiet, l.pinged = now, false
	err := o.receiveFrame(l, frame, &fx)
	l.due = true
	if o.route.link == l {
		l.kick(o, false)
	}
	o.mu.Unlock()
	o.perform(&fx)
	return err
}

func (o *Orderer) receiveFrame(l *link, frame []byte, fx *effects) error {
	if len(frame) == 0 {
		return errFrame
	}
	switch frame[0] {
	case framePong:
		return nil
	case frameGoodbye:
		return fmt.Errorf("the peer refuses: %.200q", frame[1:])
	case frameAnswers:
	default:
		return fmt.Errorf("%w: kind %d", errFrame, frame[0])
	}
	f := fields{src: frame[1:]}
	count, replies := 0, 0
	for ; len(f.src) > 0; count++ {
		number, s := f.uvarint(), status(f.byte())
		if f.bad {
			return fmt.Errorf("%w: an answer's head", errFrame)
		}
		if err := o.answered(l, number, s, &f, fx); err != nil {
			return err
		}
		if s == statusReply {
			replies++ // other answers aren't passed on, or the request is sent elsewhere
		}
	}
	updateUsual(&l.usual, count)
	if o.cfg.Pipeline == 1 && replies > 0 {
		now := o.cfg.Now()
		l.gather.begin(replies, o.waiting.count, o.waiting.count+len(l.sent), now.Sub(l.left), now)
		l.left = now // unanswered requests belong to the entry after this one
	}
	return nil
}

// answered handles one answer. It reads a reply from f.
func (o *Orderer) answered(l *link, number uint64, s status, f *fields, fx *effects) error {
	r, known := l.sent[number]
	if !known {
		return fmt.Errorf("%w: an answer to %d, which is not open", errFrame, number)
	}
	p := r.alive()
	if s == statusReply {
		var id entry.ID
		if p != nil {
			id = p.item.ID
		}
		v, rest, err := outcome.DecodeReply(f.src, id)
		if err != nil {
			return err
		}
		f.src = rest
		delete(l.sent, number)
		if p != nil {
			o.settle(p, &v, fx)
		}
		return nil
	}
	delete(l.sent, number)
	if p != nil {
		o.rejected(l, r, s, fx)
	}
	return nil
}

// rejected handles an answer that isn't a reply.
func (o *Orderer) rejected(l *link, r ref, s status, fx *effects) {
	p := r.p
	if s != statusLost {
		p.doubt--
	}
	if !r.current() {
		return
	}
	switch {
	case s == statusTooLarge && p.doubt == 0:
		o.refuse(p, ErrTooLarge, fx)
	case s == statusOverloaded && p.doubt == 0:
		o.refuse(p, ErrOverloaded, fx)
	case s == statusDiverged:
		o.refuse(p, ErrDiverged, fx)
	case s == statusHeld:
		o.refuse(p, ErrHeld, fx)
	case s == statusDiskFull:
		o.refuse(p, ErrDiskFull, fx)
	default:
		l.blocked = true
		o.requeue(p, fx)
	}
}

// tick does the work of a link that depends on time.
func (l *link) tick(o *Orderer, now int64) {
	l.blocked = false
	if l.state == linkUp && len(l.sent) > 0 {
		switch silent, most := now-l.quiet, o.cfg.Silence.Milliseconds(); {
		case silent > most:
			o.cfg.Logger.Warn("the primary's router does not answer; closing the connection",
				"group", o.cfg.Group, "peer", l.node, "milliseconds", silent)
			l.quiet = now
			l.shut()
		case silent > most/4 && !l.pinged:
			l.ping, l.pinged = true, true
			wake(l.wake)
		}
	}
	if o.route.link == l {
		l.kick(o, true)
	}
}

// shut ends the link's goroutines.
func (l *link) shut() {
	l.gather.stop()
	if l.conn != nil {
		_ = l.conn.Close()
	}
}

// connected notes that l can be used.
func (o *Orderer) connected(l *link, conn Conn) (ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return false
	}
	l.state, l.conn, l.backoff, l.due, l.ping = linkUp, conn, 0, true, false
	o.updateReachable()
	if l.ready(o) {
		wake(l.wake)
	}
	return true
}

// disconnected notes that l can't be used. The requests that it was sent go back to the queue; they
// stay in doubt.
func (o *Orderer) disconnected(l *link) {
	var fx effects
	now := o.now()
	o.mu.Lock()
	l.state, l.conn = linkDown, nil
	l.gather.pass()
	l.backoff = min(max(2*l.backoff, dialBackoffMin), dialBackoffMax)
	l.retryAt = now + l.backoff.Milliseconds()
	refs := make([]ref, 0, len(l.sent))
	for _, r := range l.sent {
		refs = append(refs, r)
	}
	clear(l.sent)
	o.requeueAll(refs, &fx)
	o.updateReachable()
	o.kick(&fx)
	o.mu.Unlock()
	o.perform(&fx)
}

// startLink starts the link's goroutines. It is called under the lock.
func (o *Orderer) startLink(l *link) {
	if l.gather.timer == nil {
		l.gather.timer = time.AfterFunc(gatherTime, func() { wake(l.wake) })
	}
	o.running.Add(1)
	go func() {
		defer o.running.Done()
		if err := o.runLink(l); err != nil && o.stop.Err() == nil {
			o.cfg.Logger.Debug("the connection to the primary's router ended", "group", o.cfg.Group, "peer", l.node, "error", err)
		}
		o.disconnected(l)
	}()
}

// runLink connects, and reads answers until the connection ends.
func (o *Orderer) runLink(l *link) error {
	ctx, cancel := context.WithTimeout(o.stop, dialTimeout)
	conn, err := o.cfg.Peers.Dial(ctx, l.node)
	cancel()
	if err != nil {
		return fmt.Errorf("dial: %w", err)
	}
	defer conn.Close()
	if err := conn.WriteFrame(append([]byte{wireVersion}, o.cfg.Group...)); err != nil {
		return fmt.Errorf("greet: %w", err)
	}
	if !o.connected(l, conn) {
		return ErrDraining
	}
	over, written := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(written)
		if err := o.writeLink(l, conn, over); err != nil {
			_ = conn.Close() // this ends the reader
		}
	}()
	defer func() {
		close(over)
		_ = conn.Close()
		<-written
	}()
	for {
		frame, err := conn.ReadFrame()
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		if err := o.receive(l, frame); err != nil {
			return err
		}
	}
}

// writeLink sends frames until over is closed or the connection fails.
func (o *Orderer) writeLink(l *link, conn Conn, over chan struct{}) error {
	var buf []byte
	for {
		frame := o.nextFrame(l, buf[:0])
		if frame == nil {
			select {
			case <-l.wake:
				continue
			case <-over:
				return nil
			}
		}
		buf = frame
		if err := conn.WriteFrame(frame); err != nil {
			return err
		}
		if err := conn.Flush(); err != nil {
			return err
		}
	}
}
