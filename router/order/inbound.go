package order

import (
	"encoding/binary"
	"fmt"

	"lockstep/engine/outcome"
)

// inbound is a connection from a peer that sends requests to this node as primary. The orderer's
// lock guards everything but parsed.
type inbound struct {
	o      *Orderer
	node   uint64
	conn   Conn
	wake   chan struct{} // wakes the writer
	out    [][]byte      // frames of answers; the last one is still being filled
	bytes  int           // size of out
	pong   bool
	gone   bool
	parsed []peerRequest // used by the reader only
}

func (o *Orderer) newInbound(node uint64, conn Conn) *inbound {
	in := &inbound{o: o, node: node, conn: conn, wake: make(chan struct{}, 1)}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return nil
	}
	o.inbounds[in] = struct{}{}
	return in
}

// serve handles one frame of the peer.
func (in *inbound) serve(frame []byte) error {
	if len(frame) == 0 {
		return errFrame
	}
	o := in.o
	switch frame[0] {
	case framePing:
		o.mu.Lock()
		in.pong = true
		o.mu.Unlock()
		wake(in.wake)
		return nil
	case frameRequests:
	default:
		return fmt.Errorf("%w: kind %d", errFrame, frame[0])
	}
	var err error
	if in.parsed, err = decodeRequests(frame, in.parsed[:0]); err != nil {
		return err
	}
	var fx effects
	now := o.now()
	// The peer may have learned of this node's election before Watch reported it here.
	node, term, ok := o.cfg.Log.Leader()
	o.mu.Lock()
	o.noteLeader(view{node, term, ok}, &fx)
	for i := range in.parsed {
		o.admitForeign(in, &in.parsed[i], now)
	}
	o.kick(&fx)
	o.mu.Unlock()
	clear(in.parsed)
	o.perform(&fx)
	return nil
}

// admitForeign queues a peer's request, or refuses it at once.
func (o *Orderer) admitForeign(in *inbound, a *peerRequest, now int64) {
	size := itemOverhead + len(a.raw)
	switch {
	case !o.route.self || o.drain:
		in.refusal(a.number, statusNotPrimary)
		return
	case a.timeout == 0:
		in.refusal(a.number, statusExpired)
		return
	}
	if err := o.shut(a.kind, a.source); err != nil {
		in.refusal(a.number, statusOf(err))
		return
	}
	from := o.waiting.flowOf(a.id.Caller)
	switch {
	case size > maxItem+itemOverhead:
		in.refusal(a.number, statusTooLarge)
		return
	case full(o.foreign, o.cfg.Foreign, o.foreignBytes+o.replyBytes+size, o.cfg.ForeignBytes, from):
		o.stats.Overloaded++
		in.refusal(a.number, statusOverloaded)
		return
	}
	r := o.newForeign()
	r.Item.ID, r.SchemaVersion = a.id, a.schema
	r.in, r.number, r.size, r.since, r.slot = in, a.number, size, now, -1
	r.dueMillis = now + a.timeout
	p := o.newPending()
	p.kind, p.raw, p.conditional, p.flow = a.kind, a.raw, a.conditional, from
	p.takeFrom(r)
	o.join(p, r, now)
	o.waiting.push(p)
}

// grow returns the frame that the next answer is appended to.
func (in *inbound) grow() *[]byte {
	n := len(in.out)
	switch {
	case n > 0 && len(in.out[n-1]) < frameBytes:
		return &in.out[n-1]
	case n < cap(in.out): // reuse the memory of a written frame
		in.out = in.out[:n+1]
		in.out[n] = append(in.out[n][:0], frameAnswers)
	default:
		in.out = append(in.out, []byte{frameAnswers})
	}
	return &in.out[n]
}

func (in *inbound) reply(number uint64, v *outcome.Reply) {
	in.answer(number, statusReply, v)
}

func (in *inbound) refusal(number uint64, s status) {
	in.answer(number, s, nil)
}

func (in *inbound) answer(number uint64, s status, v *outcome.Reply) {
	if in.gone {
		return
	}
	frame := in.grow()
	before := len(*frame)
	*frame = append(binary.AppendUvarint(*frame, number), byte(s))
	if v != nil {
		*frame = outcome.AppendReply(*frame, v)
	}
	in.bytes += len(*frame) - before
	in.o.replyBytes += len(*frame) - before
	wake(in.wake)
}

// take returns the frames to write, and takes back the memory of written ones.
func (in *inbound) take(spare [][]byte) (frames [][]byte, pong bool) {
	in.o.mu.Lock()
	defer in.o.mu.Unlock()
	frames, pong = in.out, in.pong
	in.o.replyBytes -= in.bytes
	in.out, in.bytes, in.pong = spare[:0], 0, false
	return frames, pong
}

func (in *inbound) shut() {
	if in.conn != nil {
		_ = in.conn.Close()
	}
}

// end forgets the connection. Requests that wait for it are dropped when their turn comes.
func (in *inbound) end() {
	in.o.mu.Lock()
	defer in.o.mu.Unlock()
	in.gone = true
	in.o.replyBytes -= in.bytes
	in.out, in.bytes = nil, 0
	delete(in.o.inbounds, in)
}

// run reads requests until the connection ends.
func (in *inbound) run() error {
	over, written := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(written)
		if err := in.write(over); err != nil {
			in.shut() // this ends the reader
		}
	}()
	defer func() {
		close(over)
		in.shut()
		<-written
		in.end()
	}()
	for {
		frame, err := in.conn.ReadFrame()
		if err != nil {
			return fmt.Errorf("read: %w", err)
		}
		if err := in.serve(frame); err != nil {
			return err
		}
	}
}

// write sends answers until over is closed or the connection fails.
func (in *inbound) write(over chan struct{}) error {
	var frames, spare [][]byte
	for {
		var pong bool
		frames, pong = in.take(spare)
		if len(frames) == 0 && !pong {
			spare = frames
			select {
			case <-in.wake:
				continue
			case <-over:
				return nil
			}
		}
		if pong {
			if err := in.conn.WriteFrame([]byte{framePong}); err != nil {
				return err
			}
		}
		for _, frame := range frames {
			if err := in.conn.WriteFrame(frame); err != nil {
				return err
			}
		}
		if err := in.conn.Flush(); err != nil {
			return err
		}
		if spare = frames; len(frames) > framesKept {
			spare = nil
		}
	}
}
