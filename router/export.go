package router

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// export serves a recording of a group: a state and the entries after it. Refusals come before the
// first byte. Later failures are marked in the recording itself.
func (s *Server) export(rq *Request) *api.Problem {
	o, p := exportOptions(rq)
	if p != nil {
		return p
	}
	// Forwarded responses can't be streamed. Nodes without a replica use Cluster.Export instead.
	if rq.Forwarded {
		return &api.Problem{Code: "starting", Detail: "this node has no copy of the group"}
	}
	begin, cancelBegin := rq.Context()
	defer cancelBegin()
	rec, err := s.cfg.Cluster.Export(begin, rq.Group, o)
	if err != nil {
		return ProblemOf(err)
	}
	h := &rq.HTTP.Response.Header
	h.Set(fasthttp.HeaderContentDisposition, "attachment; filename="+strconv.Quote(rq.Group+".lockstep"))
	rq.HTTP.SetContentTypeBytes(typeRecording)
	s.write(rq, rec, o.Follow > 0, &pacedWriter{conn: rq.HTTP.Conn(), rate: exportRate, patience: exportPatience})
	return nil
}

// write streams rec until the connection closes or the caller loses its rights. A response that
// follows the group may be idle for long, so its connection is watched.
func (s *Server) write(rq *Request, rec api.Recording, follows bool, out *pacedWriter) {
	if follows {
		rq.HTTP.SetConnectionClose()
	}
	s.streamAnswer(rq, &exportStream{srv: s, rq: rq, rec: rec, out: out, follows: follows, standing: s.grantOf(rq)}, follows)
}

func exportOptions(rq *Request) (o api.ExportOptions, p *api.Problem) {
	args := rq.HTTP.QueryArgs()
	o.From = string(args.Peek("from"))
	if text := string(args.Peek("follow")); text != "" {
		d, err := time.ParseDuration(text)
		seconds, number := strconv.ParseFloat(text, 64)
		if number == nil && seconds >= 0 && seconds <= api.MaxExportFollow.Seconds() { // false for NaN
			d, err = time.Duration(seconds*float64(time.Second)), nil
		}
		if err != nil || d < 0 || d > api.MaxExportFollow {
			return o, &api.Problem{Code: "malformed", Detail: "follow: write a duration, such as 30s, at most " + api.MaxExportFollow.String()}
		}
		o.Follow = d
	}
	return o, nil
}

// exportStream writes a recording on the connection's own goroutine.
type exportStream struct {
	srv *Server
	rq  *Request
	rec api.Recording
	out *pacedWriter

	follows  bool
	standing *grant
}

// Read is unused, because the server calls WriteTo.
func (e *exportStream) Read([]byte) (int, error) {
	return 0, fmt.Errorf("read a recording: %w", io.ErrNoProgress)
}

// SupportsBodyWriteTo tells the server to use WriteTo.
func (e *exportStream) SupportsBodyWriteTo() bool { return true }

// Close releases the recording, even if it was never written.
func (e *exportStream) Close() error {
	e.rec.Close()
	e.srv.leave(e.rq)
	return nil
}

// WriteTo writes the recording. Each write to w is sent at once.
func (e *exportStream) WriteTo(w io.Writer) (int64, error) {
	defer e.rec.Close()
	defer e.srv.recoverPanic("writing a recording")
	ctx, cancel := e.standing.while(e.srv.ctx)
	defer cancel()
	if e.follows {
		defer onHangUp(e.out.conn, cancel)()
	}
	e.out.w = w
	err := e.rec.Write(ctx, e.out)
	status := fasthttp.StatusOK
	if err != nil && !errors.Is(context.Cause(ctx), context.Canceled) { // a client may disconnect at any time
		status = fasthttp.StatusInternalServerError
		if p := (*api.Problem)(nil); errors.As(err, &p) {
			status = p.Status()
			e.srv.metrics.refusals.WithLabelValues(p.Type()).Inc()
		}
		e.srv.log.Info("a recording or change feed ended early", "route", e.rq.route.Name, "group", e.rq.Group, "request", string(e.rq.HTTP.Response.Header.Peek(headerRequestID)), "error", err)
	}
	e.rq.route.series.observe(status, time.Since(e.rq.Start))
	e.rq.traced.end(status)
	return e.out.n, err
}

// pacedWriter disconnects a client whose average rate is too low, because overwritten data stays on
// disk while a state is being sent. Idle time doesn't count.
type pacedWriter struct {
	w        io.Writer
	conn     net.Conn
	rate     float64       // bytes per second; if 0, patience applies to each write
	patience time.Duration // extra time allowed
	spent    time.Duration // in writes
	n        int64
}

func (p *pacedWriter) Write(b []byte) (int, error) {
	due := p.patience + p.spent
	if p.rate > 0 {
		due = p.patience + time.Duration(float64(p.n+int64(len(b)))/p.rate*float64(time.Second))
	}
	begun := time.Now()
	if p.conn != nil {
		if err := p.conn.SetWriteDeadline(begun.Add(due - p.spent)); err != nil {
			return 0, err
		}
	}
	n, err := p.w.Write(b)
	p.spent += time.Since(begun)
	p.n += int64(n)
	return n, err
}
