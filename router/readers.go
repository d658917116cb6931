package router

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/router/spread"
)

const (
	// maxReadAttempts limits how many replicas are tried for one read.
	maxReadAttempts = 4
	// readersInterval is how often a slow read checks that its replica is still available. A stopped
	// node is detected within a second or two, and a query may run longer.
	readersInterval = 100 * time.Millisecond
	// busyQueries is how many queries per heavy slot may be open before other replicas are
	// considered. Below that, waiting is faster than forwarding.
	busyQueries = 4
)

// Readers finds and contacts the replicas that may serve a group's reads.
type Readers interface {
	// Readers returns the replicas that the reader policy allows and that are available, not
	// draining, not diverged and not far behind, or nil if unknown. It is called for every read, so
	// it must not block or allocate.
	Readers(group string) *spread.Set
	// Read sends a request to a node's Server.ServeForwarded, without retries.
	Read(ctx context.Context, node uint64, request []byte) (answer []byte, err error)
}

// headerSession names a client session. Its reads go to the same replica through any node, as long
// as that replica is healthy.
const headerSession = "Lockstep-Session"

// headerServedBy names the node that served a forwarded read.
const headerServedBy = "Lockstep-Served-By"

// otherReplicas returns the replicas that may serve a read instead, or nil if it must be served
// locally.
func (s *Server) otherReplicas(rq *Request) *spread.Set {
	if rq.Forwarded {
		return nil
	}
	set := s.cfg.Readers.Readers(rq.Group)
	if set == nil || len(set.Others) == 0 {
		return nil
	}
	return set
}

// prefersRemote reports whether a read should bypass the local replica: it may not serve reads, the
// session is pinned to another, or many queries are open here.
func (s *Server) prefersRemote(rq *Request, set *spread.Set, level string) bool {
	if set.Own.Node == 0 {
		return true
	}
	if level != "linearizable" {
		if session := rq.HTTP.Request.Header.Peek(headerSession); len(session) > 0 {
			all := append(append(make([]spread.Copy, 0, 8), set.Own), set.Others...)
			c, ok := s.spread.Choose(all, string(session), nil)
			return ok && c.Node != set.Own.Node
		}
	}
	if !rq.has(longRead) || level == "local" || s.spread.Node(set.Own.Node).Open() < int64(busyQueries*s.heavy.places) {
		return false // a hop costs more than it saves
	}
	all := append(append(make([]spread.Copy, 0, 8), set.Own), set.Others...)
	c, ok := s.spread.Choose(all, "", nil)
	return ok && c.Node != set.Own.Node
}

// attempt is one replica's response to a read.
type attempt struct {
	copy spread.Copy
	raw  []byte
	err  error
}

// remoteRead is a read that is sent to other replicas.
type remoteRead struct {
	srv     *Server
	rq      *Request
	level   consistency
	set     *spread.Set // as of the last refresh
	tried   []uint64    // nodes that were asked
	open    []uint64    // those of them that have not answered yet
	results chan attempt
}

// ask tries the next replica. It returns false if no replica or no time is left.
func (e *remoteRead) ask(ctx context.Context) bool {
	s, rq := e.srv, e.rq
	if len(e.tried) == maxReadAttempts || !time.Now().Before(rq.Deadline) {
		return false
	}
	c, ok := s.nextReplica(rq, e.set, e.level, e.tried)
	if !ok {
		return false
	}
	e.tried = append(e.tried, c.Node)
	// Leave time for another attempt, even if this is the only reader: it may hang, and a replica
	// that the policies don't prefer is better than none. A query may need all its time, so its
	// node's availability is watched instead.
	until := rq.Deadline
	if !rq.has(longRead) || len(e.tried) < len(e.set.Others) {
		until = earlier(until, time.Now().Add(attemptTime(rq)))
	}
	raw, err := encodeRequest(rq, rq.bodyBytes(), until.Add(-min(time.Until(until)/10, answerGrace)), "", "")
	if err != nil {
		return false
	}
	e.open = append(e.open, c.Node)
	go s.ask(ctx, until, c, raw, e.results)
	return true
}

// refresh refreshes the set of readers.
func (e *remoteRead) refresh() {
	if set := e.srv.otherReplicas(e.rq); set != nil {
		e.set = set
	}
}

// lost reports whether all awaited replicas have stopped being readers.
func (e *remoteRead) lost() bool {
	return !slices.ContainsFunc(e.set.Others, func(c spread.Copy) bool { return slices.Contains(e.open, c.Node) })
}

// readElsewhere sends a read to another replica. It hedges with a second one if the first is slow,
// and tries the next if one fails or becomes unavailable. The first good response wins. It returns
// false if none can serve the read; last is then the last response, if any.
func (s *Server) readElsewhere(rq *Request, set *spread.Set, level consistency) (done bool, last []byte) {
	if rq.streamsSQL() {
		return rq.sql.relayToReader(set, level), nil
	}
	ctx, cancel := rq.Context()
	defer cancel()
	e := &remoteRead{srv: s, rq: rq, level: level, set: set, results: make(chan attempt, maxReadAttempts)}
	if !e.ask(ctx) {
		return false, nil
	}
	s.hedge.Earn()
	began := time.Now()
	late := time.NewTimer(s.hedge.After())
	defer late.Stop()
	for hedged := false; len(e.open) > 0; {
		select {
		case a := <-e.results:
			e.open = slices.DeleteFunc(e.open, func(node uint64) bool { return node == a.copy.Node })
			if a.err == nil && takeAnswer(rq, &a) {
				s.hedge.Note(time.Since(began))
				return true, nil
			}
			if a.err == nil {
				last = a.raw
			}
			e.refresh()
			e.ask(ctx)
		case <-late.C:
			if !hedged {
				hedged = true
				s.hedge.Note(time.Since(began)) // slow reads count too
				if s.hedge.Spend() && e.ask(ctx) {
					s.metrics.hedged.Inc()
				}
			} else if e.refresh(); e.lost() {
				e.ask(ctx)
			}
			late.Reset(readersInterval)
		case <-ctx.Done():
			return false, last
		}
	}
	return false, last
}

// nextReplica chooses the replica to try next.
func (s *Server) nextReplica(rq *Request, set *spread.Set, level consistency, tried []uint64) (spread.Copy, bool) {
	copies := set.Others
	if level.level == "session" {
		// Prefer replicas that are known to have the revision.
		var have []spread.Copy
		for _, c := range copies {
			if c.Revision >= level.revision {
				have = append(have, c)
			}
		}
		if c, ok := s.spread.Choose(have, s.sessionOf(rq), tried); ok {
			return c, true
		}
	}
	switch level.level {
	case "local":
		if session := string(rq.HTTP.Request.Header.Peek(headerSession)); session != "" {
			return s.spread.Choose(copies, session, tried)
		}
		return s.spread.Nearest(copies, tried)
	case "session", "bounded":
		return s.spread.Choose(copies, s.sessionOf(rq), tried)
	}
	return s.spread.Choose(copies, "", tried)
}

// sessionOf identifies the client's session by its header, or else by its connection.
func (s *Server) sessionOf(rq *Request) string {
	if session := rq.HTTP.Request.Header.Peek(headerSession); len(session) > 0 {
		return string(session)
	}
	conn := cmp.Or(rq.batchConn, rq.HTTP.ConnID())
	if conn == 0 {
		return ""
	}
	var id [8]byte
	for i := range id {
		id[i] = byte(conn >> (8 * i))
	}
	return s.idPrefix + string(id[:])
}

// attemptTime returns the timeout for one replica.
func attemptTime(rq *Request) time.Duration {
	if rq.has(longRead) {
		return rq.Timeout / 2 // queries may be slow
	}
	return max(localPatience, rq.Timeout/10)
}

// ask sends a read to one replica. It runs on its own goroutine.
func (s *Server) ask(ctx context.Context, until time.Time, c spread.Copy, raw []byte, results chan<- attempt) {
	defer s.recoverPanic("asking another copy")
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	node := s.spread.Node(c.Node)
	node.Begin()
	began := time.Now()
	s.metrics.forwarded.Inc()
	answer, err := s.cfg.Readers.Read(ctx, c.Node, raw)
	node.End(time.Since(began))
	results <- attempt{copy: c, raw: answer, err: err}
}

// takeAnswer relays a replica's response, unless another replica may do better.
func takeAnswer(rq *Request, a *attempt) bool {
	answer := fasthttp.AcquireResponse()
	defer fasthttp.ReleaseResponse(answer)
	if err := decodeAnswer(a.raw, answer); err != nil {
		a.err = err
		return false
	}
	switch answer.StatusCode() {
	case fasthttp.StatusServiceUnavailable, fasthttp.StatusGatewayTimeout, fasthttp.StatusTooManyRequests:
		return false
	}
	if rq.lacksRoute(answer) {
		return false
	}
	if rq.ignoredAtRevision(answer) {
		return false
	}
	relayResponse(rq, answer)
	rq.HTTP.Response.Header.Set(headerServedBy, a.copy.Name)
	return true
}

// bodyBytes is the body that was read, if any.
func (rq *Request) bodyBytes() []byte {
	if rq.body == nil {
		return nil
	}
	return rq.body.b
}

// readWithoutReplica serves a read on a node that has no replica of the group.
func (s *Server) readWithoutReplica(rq *Request, otherwise *api.Problem) *api.Problem {
	set := s.otherReplicas(rq)
	if set == nil {
		return s.forward(rq, otherwise)
	}
	level, p := readConsistency(rq)
	if p != nil {
		return p
	}
	done, last := s.readElsewhere(rq, set, level)
	switch {
	case done:
		return nil
	case last != nil && relayAnswer(rq, last, false) == nil:
		return nil
	}
	return s.forward(rq, otherwise)
}

// hedgeLocal waits for the local replica as long as a read usually takes, then tries another. ready
// means that the local replica is fresh enough, and done that another has answered. If both are
// false, the caller keeps waiting.
func (s *Server) hedgeLocal(rq *Request, f *localGroup, set *spread.Set, level consistency) (ready, done bool) {
	if level.level == "local" {
		return true, false
	}
	s.hedge.Earn()
	late := earlier(rq.Deadline, rq.Start.Add(s.hedge.After()))
	if p := s.await(rq, f, level, late, late); p == nil {
		s.hedge.Note(time.Since(rq.Start))
		return true, false
	}
	s.hedge.Note(time.Since(rq.Start)) // slow reads count too
	if !s.hedge.Spend() {
		return false, false
	}
	s.metrics.hedged.Inc()
	done, _ = s.readElsewhere(rq, set, level)
	return false, done
}
