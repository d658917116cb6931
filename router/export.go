package router

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

const (
	// exportRate is the minimum average download rate in bytes per second, and exportPatience the
	// total extra time. Slower clients would pin disk space for too long.
	exportRate     = 1 << 20
	exportPatience = 30 * time.Second
	// feedPatience is how long a change feed's client may stop reading. It blocks nothing meanwhile.
	feedPatience = 2 * time.Minute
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
	if o.Follow > 0 {
		h.Set("X-Accel-Buffering", "no") // a proxy would keep even the head until the end
	}
	rq.HTTP.SetContentTypeBytes(typeRecording)
	s.write(rq, rec, o.Follow > 0, &pacedWriter{conn: rq.HTTP.Conn(), rate: exportRate, patience: exportPatience})
	return nil
}

// ServeRecording streams a recording that has an end, and closes it.
func (rq *Request) ServeRecording(rec api.Recording) {
	rq.HTTP.SetContentTypeBytes(typeRecording)
	rq.srv.write(rq, rec, false, &pacedWriter{conn: rq.HTTP.Conn(), rate: exportRate, patience: exportPatience})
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
	o.WithoutSettings = !rq.Flag("settings", true)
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
func (e *exportStream) WriteTo(w io.Writer) (_ int64, err error) {
	err = errPanicked
	defer e.rec.Close()
	defer e.srv.recoverPanic("writing a recording")
	ctx, cancel := e.standing.while(e.srv.ctx)
	defer cancel()
	if e.follows {
		defer onHangUp(e.out.conn, cancel)()
	}
	e.out.w = w
	err = e.rec.Write(ctx, e.out)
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

var typeEvents = []byte("text/event-stream")

// changes serves a group's change feed as Server-Sent Events, or as JSON lines if the client asks
// for them.
func changes(rq *Request) *api.Problem {
	o, p := changesOptions(rq)
	if p != nil {
		return p
	}
	return rq.ServeFeed(o)
}

// ServeFeed streams changes or a topic's messages.
func (rq *Request) ServeFeed(o api.ChangesOptions) *api.Problem {
	// Like recordings, feeds are relayed by the node and never forwarded.
	if rq.Forwarded {
		return &api.Problem{Code: "starting", Detail: "this node has no copy of the group"}
	}
	begin, cancel := rq.Context()
	defer cancel()
	feed, err := rq.srv.cfg.Cluster.Changes(begin, rq.Group, o)
	if err != nil {
		return ProblemOf(err)
	}
	h := &rq.HTTP.Response.Header
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("X-Accel-Buffering", "no")                 // a buffering proxy would delay events
	rq.HTTP.Response.ImmediateHeaderFlush = o.Follow // the first event may take long
	rq.HTTP.SetContentTypeBytes(typeLines)
	if o.Events {
		rq.HTTP.SetContentTypeBytes(typeEvents)
	}
	rq.srv.write(rq, feed, o.Follow, &pacedWriter{conn: rq.HTTP.Conn(), patience: feedPatience})
	return nil
}

// changesOptions parses the feed's options. A reconnecting client's Last-Event-ID overrides the
// URL.
func changesOptions(rq *Request) (o api.ChangesOptions, p *api.Problem) {
	args, h := rq.HTTP.QueryArgs(), &rq.HTTP.Request.Header
	o.Events = !bytes.Contains(h.Peek(fasthttp.HeaderAccept), typeLines)
	o.Where = string(args.Peek("where"))
	o.Tables, o.Topics = names(args.Peek("tables")), names(args.Peek("topics"))
	o.Who = rq.Caller.Who()
	if o.Layout = rq.Flag("layout", false); o.Layout && (o.Events || o.Where != "" || len(o.Tables)+len(o.Topics) > 0) {
		return o, &api.Problem{Code: "invalid", Detail: "layout: send Accept: application/x-ndjson, and leave out tables, topics and where"}
	}
	field, from := "Last-Event-ID", string(h.Peek("Last-Event-ID"))
	if from == "" {
		field, from = "from", string(args.Peek("from"))
	}
	var err error
	if o.Now = from == "" || from == "now"; !o.Now {
		if o.From, err = strconv.ParseUint(from, 10, 63); err != nil {
			return o, &api.Problem{Code: "malformed", Detail: field + ": write a revision, a whole number, to get the changes after it; without it the feed starts now"}
		}
	}
	switch follow := string(args.Peek("follow")); follow {
	case "", "true":
		o.Follow = true
	case "false":
	default:
		return o, &api.Problem{Code: "malformed", Detail: "follow: write false to stop after the existing changes, or true to wait for new ones"}
	}
	return o, nil
}

func names(list []byte) []string {
	return strings.FieldsFunc(string(list), func(r rune) bool { return r == ',' })
}
