package router

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/spread"
)

const (
	// relayWindow limits the pieces on their way between two nodes.
	relayWindow = 8
	// relaySilence is how long the other node of a relay may send nothing.
	relaySilence = 10 * time.Second
)

// Relays connects to other nodes for streamed SQL results.
type Relays interface {
	// RelayTargets returns the other nodes with a group's data, the most promising first.
	RelayTargets(group string) []spread.Copy
	// DialRelay connects to a node's Server.ServeRelay. It returns errors.ErrUnsupported if the
	// node's version has none.
	DialRelay(ctx context.Context, node uint64) (FrameConn, error)
}

// FrameConn is a connection between two nodes. Send and Close are safe for concurrent use.
type FrameConn interface {
	Send(frame []byte) error
	ReadFrame() ([]byte, error)
	SetReadDeadline(time.Time) error
	Close() error
}

// A relay has its own connection; closing it ends the statement. The asker sends an HTTP request.
// Each later frame starts with its kind.
const (
	frameWhole  byte = 1 // an HTTP response; nothing follows
	frameHead   byte = 2 // an HTTP response without its body; pieces follow
	framePiece  byte = 3
	frameEnd    byte = 4
	frameFailed byte = 5 // a relayedProblem
	frameAlive  byte = 6 // sent regularly, because a statement may be silent for long
	// frameTaken acknowledges a piece. Without it a slow client would block the connection, and
	// the nodes would take that for a failure.
	frameTaken byte = 7
)

// relayedProblem is the reason why a stream failed.
type relayedProblem struct {
	Code     string `json:"code"`
	Detail   string `json:"detail"`
	Revision uint64 `json:"revision"`
	Aborted  bool   `json:"aborted"`
}

// relayKey holds the context of a relayed request's connection.
type relayKey struct{}

// featureSQL is what a node lacks if it has no route for SQL, or relays no streams.
const featureSQL = "SQL and table streams"

// relayToReader relays the result from one of the group's readers. Streams are not hedged.
func (q *sqlRequest) relayToReader(set *spread.Set, level consistency) (done bool) {
	for tried := []uint64(nil); len(tried) < maxReadAttempts; {
		c, ok := q.srv.nextReplica(q.rq, set, level, tried)
		if !ok {
			break
		}
		if q.relayFrom(c) == nil {
			return true
		}
		tried = append(tried, c.Node)
	}
	return false
}

// relayToAny relays the result from any replica, or else the last refusal.
func (q *sqlRequest) relayToAny(otherwise *api.Problem) *api.Problem {
	if q.rq.Forwarded {
		return otherwise
	}
	var busy *busyReplica
	var unpinned *unpinnedReplica
	for _, c := range q.srv.cfg.Relays.RelayTargets(q.rq.Group) {
		switch err := q.relayFrom(c); {
		case err == nil:
			return nil
		case q.ctx.Err() != nil:
			return ProblemOf(context.Cause(q.ctx))
		case errors.As(err, &unpinned):
		case !errors.As(err, &busy) && errors.Is(err, errors.ErrUnsupported):
			otherwise = lacking(featureSQL)
		}
	}
	if busy != nil && relayAnswer(q.rq, busy.answer, false) == nil {
		return nil
	}
	// This refusal is final, so it comes last: a busy replica may have the revision.
	if unpinned != nil && relayAnswer(q.rq, unpinned.answer, false) == nil {
		return nil
	}
	return otherwise
}

// unpinnedReplica is the refusal of a compacted revision, which another replica may have pinned.
type unpinnedReplica struct{ answer []byte }

func (*unpinnedReplica) Error() string { return "the copy no longer has the revision" }

// busyReplica is a refusal after which another replica may do better.
type busyReplica struct{ answer []byte }

func (*busyReplica) Error() string { return "the copy can't run the statement now" }

// relayFrom makes one replica's answer the response.
func (q *sqlRequest) relayFrom(c spread.Copy) error {
	s, rq, ctx := q.srv, q.rq, q.watch()
	request, err := encodeRequest(rq, rq.body.b, time.Now().Add(attemptTime(rq)), "", "")
	if err != nil {
		return err
	}
	node, began := s.spread.Node(c.Node), time.Now()
	node.Begin()
	defer func() { node.End(time.Since(began)) }()
	s.metrics.forwarded.Inc()
	conn, err := s.cfg.Relays.DialRelay(ctx, c.Node)
	if err != nil {
		return err
	}
	r := &remoteStatement{ctx: ctx, conn: conn, frames: make(chan []byte, relayWindow+2)}
	go r.receive()
	defer func() {
		if !rq.stream {
			r.close()
		}
	}()
	if err := conn.Send(request); err != nil {
		return err
	}
	frame, p := r.next()
	if p != nil {
		return p
	}
	if rq.streamsTable() && bytes.HasPrefix(frame[1:], []byte("HTTP/1.1 410 ")) {
		return &unpinnedReplica{frame[1:]}
	}
	if a := (attempt{copy: c, raw: frame[1:]}); !takeAnswer(rq, &a) {
		return cmp.Or[error](a.err, &busyReplica{a.raw})
	}
	if frame[0] == frameHead {
		q.stream(r)
	}
	return nil
}

// remoteStatement is a statement that runs on another node.
type remoteStatement struct {
	ctx    context.Context
	conn   FrameConn
	frames chan []byte // closed when the connection ends
}

func (r *remoteStatement) receive() {
	defer close(r.frames)
	for {
		_ = r.conn.SetReadDeadline(time.Now().Add(relaySilence))
		frame, err := r.conn.ReadFrame()
		if err != nil || len(frame) == 0 {
			return
		}
		if frame[0] != frameAlive {
			r.frames <- frame
		}
	}
}

func (r *remoteStatement) next() ([]byte, *api.Problem) {
	select {
	case <-r.ctx.Done():
		return nil, ProblemOf(context.Cause(r.ctx))
	case frame, ok := <-r.frames:
		if !ok {
			return nil, &api.Problem{Code: "unavailable", Detail: "the node that read the rows stopped answering: send the request again"}
		}
		return frame, nil
	}
}

func (r *remoteStatement) copyTo(send func([]byte) error) *api.Problem {
	for {
		frame, p := r.next()
		switch {
		case p != nil || frame[0] == frameEnd:
			return p
		case frame[0] != framePiece:
			failed := relayedProblem{Code: "internal", Detail: "the other node's answer can't be read"}
			_ = json.Unmarshal(frame[1:], &failed)
			return &api.Problem{Code: failed.Code, Detail: failed.Detail, Revision: failed.Revision, Aborted: failed.Aborted}
		}
		if err := send(frame[1:]); err != nil {
			return ProblemOf(err)
		}
		_ = r.conn.Send([]byte{frameTaken}) // receive notices a broken connection
	}
}

func (r *remoteStatement) close() {
	_ = r.conn.Close()
	for range r.frames {
	}
}

// ServeRelay runs a statement for another node and streams the result. It closes conn.
func (s *Server) ServeRelay(conn FrameConn) {
	defer s.recoverPanic("relaying a statement's result")
	var background sync.WaitGroup
	defer background.Wait()
	defer conn.Close()
	_ = conn.SetReadDeadline(time.Now().Add(relaySilence))
	raw, err := conn.ReadFrame()
	var req fasthttp.Request
	if err != nil || req.ReadLimitBody(messageReader(raw), maxForwardBytes) != nil {
		return
	}
	_ = conn.SetReadDeadline(time.Time{})
	connected, cancel := context.WithCancelCause(context.Background())
	out := &relaySender{conn: conn, untaken: make(chan struct{}, relayWindow)}
	background.Go(func() {
		out.readAcknowledgements()
		cancel(clientGone())
	})
	background.Go(func() { out.keepAlive(connected) })

	var ctx fasthttp.RequestCtx
	ctx.Init(&req, nil, redactingLogger{s.log})
	ctx.SetUserValue(relayKey{}, connected)
	s.handle(&ctx, true)
	if out.respond(&ctx.Response) == nil {
		// Closing with unread acknowledgements would reset the connection and lose the last frames.
		_ = conn.SetReadDeadline(time.Now().Add(relaySilence))
		<-connected.Done()
	}
}

// relaySender is the side of a relay that runs the statement.
type relaySender struct {
	conn    FrameConn
	untaken chan struct{} // one element for each piece without an acknowledgement
}

func (r *relaySender) send(kind byte, payload []byte) error {
	if r.conn.Send(append([]byte{kind}, payload...)) != nil {
		return clientGone()
	}
	return nil
}

func (r *relaySender) readAcknowledgements() {
	for {
		if _, err := r.conn.ReadFrame(); err != nil || len(r.untaken) == 0 {
			return
		}
		<-r.untaken
	}
}

func (r *relaySender) keepAlive(ctx context.Context) {
	for tick := time.Tick(relaySilence / 10); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick:
			_ = r.send(frameAlive, nil) // readAcknowledgements notices a broken connection
		}
	}
}

func (r *relaySender) sendResponse(kind byte, response *fasthttp.Response) error {
	raw, err := encoded(response)
	if err != nil {
		return err
	}
	return r.send(kind, raw)
}

func (r *relaySender) respond(response *fasthttp.Response) error {
	body, streams := response.BodyStream().(*sqlStream)
	if !streams {
		return r.sendResponse(frameWhole, response)
	}
	defer body.Close()
	var head fasthttp.Response
	response.Header.CopyTo(&head.Header)
	if err := r.sendResponse(frameHead, &head); err != nil {
		return err
	}
	p := body.run(func(piece []byte) error {
		select {
		case r.untaken <- struct{}{}:
			return r.send(framePiece, piece)
		case <-body.ctx.Done():
			return context.Cause(body.ctx)
		case <-time.After(body.srv.cfg.StreamIdle + relaySilence):
			return clientGone()
		}
	})
	if p == nil {
		return r.send(frameEnd, nil)
	}
	raw, _ := json.Marshal(relayedProblem{p.Code, p.Detail, p.Revision, p.Aborted}) // always encodes
	return r.send(frameFailed, raw)
}
