package router

import (
	"io"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/outcome"
)

const (
	// maxStreamLines limits a stream's lines in flight. It allows 100,000 lines per second with a
	// round trip of 10 ms.
	maxStreamLines = 1024
	// firstStreamLines is the initial window, while the size of responses is unknown. The window
	// grows by one line per response.
	firstStreamLines = 128
	// minStreamLines is the smallest window, however large the responses are.
	minStreamLines = 8
	// maxStreamBytes limits a stream's buffered lines and responses.
	maxStreamBytes = 8 << 20
	// streamFlushBytes is how many bytes of responses trigger a flush.
	streamFlushBytes = 32 << 10
	// streamLinger is how long finished answers wait for the next one, so that
	// answers to lines that were ordered together leave in one write.
	streamLinger = 2 * time.Millisecond
)

// window limits the lines in flight. The pump waits for it, and the writer opens it.
type window struct {
	sent     int          // lines submitted; only used by the pump
	most     int64        // limit of lines in flight
	answered atomic.Int64 // lines answered
	bytes    atomic.Int64 // of lines and answers held
	largest  atomic.Int64 // the largest answer seen
	open     chan struct{}
}

// wait lets a line of n bytes through once there is room. It calls submit first if it has to wait.
func (w *window) wait(n int, submit func(), stop <-chan struct{}) bool {
	for !w.room() {
		submit()
		select {
		case <-w.open:
		case <-stop:
			return false
		}
	}
	w.bytes.Add(int64(n))
	return true
}

// room reports whether another line fits in the window.
func (w *window) room() bool {
	answered := w.answered.Load()
	under := int64(w.sent) - answered
	if under == 0 {
		return true
	}
	most := min(w.most, firstStreamLines+answered)
	if largest := w.largest.Load(); largest > 0 {
		most = min(most, max(minStreamLines, maxStreamBytes/largest))
	}
	return under < most && w.bytes.Load() < maxStreamBytes
}

// done counts a line as answered with an answer of the given size.
func (w *window) done(cost, size int) {
	w.bytes.Add(-int64(cost))
	if int64(size) > w.largest.Load() {
		w.largest.Store(int64(size))
	}
	w.answered.Add(1)
	select {
	case w.open <- struct{}{}:
	default:
	}
}

// answers writes each line's answer in the order of the lines.
func (st *stream) answers(w io.Writer) error {
	for {
		c, err := st.nextCall(w)
		if err != nil {
			return err
		}
		if c == nil {
			return st.flush(w)
		}
		answered, err := st.waitFor(c, w)
		if err != nil {
			return err
		}
		before := len(st.out)
		if answered {
			st.out = append(c.appendLine(st.out, st.rq), '\n')
			st.window.done(c.cost, len(st.out)-before)
			st.srv.putCall(c)
		} else { // the orderer keeps the call
			st.out = append(st.rq.appendProblem(st.out, c.unanswered()), '\n')
			st.window.done(c.cost, len(st.out)-before)
		}
		st.srv.metrics.lines.Inc()
		if len(st.out) >= streamFlushBytes {
			if err := st.flush(w); err != nil {
				return err
			}
		}
	}
}

// nextCall returns the next call, or nil at the end. It flushes before it waits.
func (st *stream) nextCall(w io.Writer) (*call, error) {
	select {
	case c := <-st.queue:
		return c, nil
	default:
	}
	if err := st.flush(w); err != nil {
		return nil, err
	}
	return <-st.queue, nil
}

// waitFor waits for a call and reports whether it finished. Buffered responses are held back
// briefly meanwhile.
func (st *stream) waitFor(c *call, w io.Writer) (bool, error) {
	select {
	case <-c.settled:
		return true, nil
	default:
	}
	if len(st.out) > 0 {
		st.timer.Reset(streamLinger)
		select {
		case <-c.settled:
			st.timer.Stop()
			return true, nil
		case <-st.timer.C:
		}
		if err := st.flush(w); err != nil {
			return false, err
		}
	}
	st.timer.Reset(time.Until(c.deadline) + 2*answerGrace)
	select {
	case <-c.settled:
		st.timer.Stop()
		return true, nil
	case <-st.timer.C:
		return false, nil
	}
}

// flush sends the buffered responses. A client that doesn't read them in time is disconnected.
func (st *stream) flush(w io.Writer) (err error) {
	if len(st.out) == 0 {
		return nil
	}
	if st.conn != nil {
		err = st.srv.writeChunk(st.conn, w, st.out)
	} else {
		_, err = w.Write(st.out)
	}
	st.out = st.out[:0]
	if cap(st.out) > maxStreamBytes {
		st.out = nil
	}
	return err
}

// appendLine appends the answer: an outcome, or a problem.
func (c *call) appendLine(dst []byte, rq *Request) []byte {
	if p := c.end(); p != nil {
		return rq.appendProblem(dst, p)
	}
	c.group.tally.add(c.outcome())
	if c.answer.Reply.Kind == outcome.Executed {
		c.group.contention.answered.Add(1)
	}
	return appendOutcome(dst, rq, c.group, c.outcome(), c.raw)
}

// counter counts what is written.
type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// bodyWriter appends to a response's body.
type bodyWriter struct{ ctx *fasthttp.RequestCtx }

func (b *bodyWriter) Write(p []byte) (int, error) {
	b.ctx.Response.AppendBody(p)
	return len(p), nil
}
