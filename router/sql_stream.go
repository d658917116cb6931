package router

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// rowSource is a statement on this node or another. Its pieces consist of whole lines.
type rowSource interface {
	copyTo(send func(piece []byte) error) *api.Problem
	close()
}

// sqlStream is the body of an answer with several pieces.
type sqlStream struct {
	*sqlRequest
	source rowSource
	once   sync.Once
}

// stream makes source the response's body.
func (q *sqlRequest) stream(source rowSource) {
	q.rq.HTTP.Response.Header.Set("X-Accel-Buffering", "no") // a proxy would store an endless result
	q.srv.streamAnswer(q.rq, &sqlStream{sqlRequest: q, source: source}, false)
}

// Read is unused, because the server calls WriteTo.
func (b *sqlStream) Read([]byte) (int, error) {
	return 0, fmt.Errorf("read a statement's result: %w", io.ErrNoProgress)
}

// SupportsBodyWriteTo tells the server to use WriteTo.
func (b *sqlStream) SupportsBodyWriteTo() bool { return true }

// Close ends the statement, even if nothing was written.
func (b *sqlStream) Close() error {
	b.once.Do(func() {
		b.source.close()
		b.sqlRequest.close()
		b.srv.leave(b.rq)
	})
	return nil
}

// WriteTo writes the result to the client. After an error the server omits the final chunk.
func (b *sqlStream) WriteTo(w io.Writer) (written int64, err error) {
	defer b.Close()
	conn := b.rq.HTTP.Conn()
	hurry := func() { _ = conn.SetWriteDeadline(time.Now().Add(sqlLastWrite)) }
	defer context.AfterFunc(b.ctx, hurry)()
	broken := false
	send := func(piece []byte) error {
		if _ = conn.SetWriteDeadline(time.Now().Add(b.srv.cfg.StreamIdle)); b.ctx.Err() != nil {
			hurry()
		}
		n, err := w.Write(piece)
		if written, broken = written+int64(n), err != nil; broken {
			return clientGone()
		}
		return nil
	}
	if p := b.run(send); p != nil {
		if !broken {
			_ = send(b.format.failure(p))
		}
		return written, p
	}
	return written, nil
}

// run sends all pieces and records the outcome.
func (b *sqlStream) run(send func([]byte) error) *api.Problem {
	p := &api.Problem{Code: "internal", Detail: "an internal error occurred; see the node's log"}
	func() {
		defer b.srv.recoverPanic("streaming a statement's result")
		p = b.source.copyTo(send)
	}()
	status := fasthttp.StatusOK
	if p != nil {
		p.Group, status = b.rq.Group, p.Status()
		b.srv.metrics.refusals.WithLabelValues(p.Type()).Inc()
	}
	b.rq.route.series.observe(status, time.Since(b.rq.Start))
	b.rq.traced.end(status)
	return p
}
