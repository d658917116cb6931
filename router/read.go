package router

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/spread"
)

const (
	// revisionPatience is how long a read waits for a revision before it checks that the revision
	// exists. Usually the replica is only milliseconds behind.
	revisionPatience = 200 * time.Millisecond
	// maxConsistencyLag is the longest max_lag_ms that is accepted.
	maxConsistencyLag = time.Hour
	// localPatience is how long a read waits for the local replica before it tries another.
	localPatience = time.Second
)

// errBehind means that the local replica didn't catch up in time.
var errBehind = errors.New("this node's copy is behind")

// linearize waits until the local replica has everything that was acknowledged before the call. It
// waits for a shared read-index round until patience, then for the replica until deadline.
func (s *Server) linearize(f *localGroup, deadline, patience time.Time) *api.Problem {
	w := s.readers.Get().(*reader)
	index, err := f.rounds.index(w, patience)
	s.readers.Put(w)
	if err != nil {
		if s.ctx.Err() != nil {
			return &api.Problem{Code: "draining", Detail: "this node is stopping"}
		}
		return &api.Problem{Code: "no_quorum", Detail: err.Error()}
	}
	return s.reach(f, index, deadline)
}

// reach waits until the local replica has applied an index.
func (s *Server) reach(f *localGroup, index uint64, deadline time.Time) *api.Problem {
	if at, _ := f.Applied(); at >= index {
		return nil
	}
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	return behind(f.WaitIndex(ctx, index))
}

// reachRevision waits until the local replica has a revision. After a short wait it checks with the
// majority, and refuses a revision that the group hasn't reached.
func (s *Server) reachRevision(f *localGroup, revision uint64, deadline time.Time) *api.Problem {
	if _, at := f.Applied(); at >= revision {
		return nil
	}
	soon, cancel := context.WithDeadline(s.ctx, earlier(deadline, time.Now().Add(revisionPatience)))
	err := f.WaitRevision(soon, revision)
	cancel()
	if err == nil || !time.Now().Before(deadline) {
		return behind(err)
	}
	ctx, cancel := context.WithDeadline(s.ctx, deadline)
	defer cancel()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	go func() {
		if s.linearize(f, deadline, deadline) != nil {
			return // unknown, so keep waiting
		}
		if _, at := f.Applied(); at < revision {
			end(api.UnknownRevision("min_revision", revision, at))
		}
	}()
	err = f.WaitRevision(ctx, revision)
	if p, refused := context.Cause(ctx).(*api.Problem); refused && err != nil {
		return p
	}
	return behind(err)
}

// behind returns the problem for a replica that didn't catch up.
func behind(err error) *api.Problem {
	if err == nil {
		return nil
	}
	return &api.Problem{Code: "behind", Detail: errBehind.Error()}
}

// consistency is how fresh a read must be.
type consistency struct {
	level    string
	revision uint64        // session
	lag      time.Duration // bounded
}

// readConsistency takes the level from the query parameters.
func readConsistency(rq *Request) (consistency, *api.Problem) {
	c := consistency{level: "linearizable"}
	if len(rq.HTTP.URI().QueryString()) == 0 {
		return c, nil
	}
	args := rq.HTTP.QueryArgs()
	if level := args.Peek("consistency"); level != nil {
		c.level = string(level)
	}
	var err error
	switch c.level {
	case "session":
		if c.revision, err = strconv.ParseUint(string(args.Peek("min_revision")), 10, 64); err != nil {
			return c, &api.Problem{Code: "malformed", Detail: "min_revision: consistency=session needs a revision, a whole number, that the copy must have"}
		}
	case "bounded":
		millis, err := strconv.ParseUint(string(args.Peek("max_lag_ms")), 10, 63)
		if err != nil {
			return c, &api.Problem{Code: "malformed", Detail: "max_lag_ms: consistency=bounded needs a whole number of milliseconds"}
		}
		c.lag = time.Duration(min(millis, uint64(maxConsistencyLag.Milliseconds()))) * time.Millisecond
	}
	// A linearizable read is at least as recent as any min_revision and max_lag_ms.
	if c.level != "linearizable" && (c.level != "session" && args.Has("min_revision") || c.level != "bounded" && args.Has("max_lag_ms")) {
		return c, &api.Problem{Code: "malformed", Detail: "consistency=" + c.level + ": min_revision is for session, and max_lag_ms for bounded; leave out what has no effect"}
	}
	// Every replica that has the revision gives the same answer.
	if at := rq.atRevision(); at > 0 {
		c = consistency{level: "session", revision: max(c.revision, at)}
	}
	return c, nil
}

// await waits until the local replica is fresh enough for the read.
// It waits for the replica until deadline, and for a read-index round until majority.
func (s *Server) await(rq *Request, f *localGroup, c consistency, deadline, majority time.Time) *api.Problem {
	switch c.level {
	case "local":
		return nil
	case "session":
		p := s.reachRevision(f, c.revision, deadline)
		if p != nil && p.Code == "unknown_revision" && c.revision == rq.atRevision() {
			return api.UnknownPastRevision(c.revision, p.Revision)
		}
		return p
	case "bounded":
		if index, ok := f.rounds.recent(c.lag); ok {
			return s.reach(f, index, deadline)
		}
	}
	return s.linearize(f, deadline, earlier(majority, rq.Start.Add(s.cfg.ReadPatience)))
}

// patience returns the deadline of a wait for a majority that starts now.
func (s *Server) patience(deadline time.Time) time.Time {
	return earlier(deadline, time.Now().Add(s.cfg.ReadPatience))
}

// readFunc answers a read from a snapshot. schemaBound reports that a refusal depends on the schema.
type readFunc func(rq *Request, f *localGroup, v View) (p *api.Problem, schemaBound bool)

// reading returns the handler of a read.
func reading(answer readFunc) Handler {
	return func(rq *Request) *api.Problem { return rq.srv.read(rq, rq.local, answer) }
}

// Read calls answer with a snapshot of the local replica, once that is as fresh as the request demands.
// If the replica is behind, another node answers instead.
func (rq *Request) Read(answer func(View) *api.Problem) *api.Problem {
	return rq.srv.read(rq, rq.local, func(_ *Request, _ *localGroup, v View) (*api.Problem, bool) { return answer(v), false })
}

// read serves a read from the local replica once it is fresh enough, or from another.
func (s *Server) read(rq *Request, f *localGroup, answer readFunc) *api.Problem {
	level, p := readConsistency(rq)
	if p != nil {
		return p
	}
	set := s.otherReplicas(rq)
	if answered, p := s.prepareRead(rq, f, set, level); answered || p != nil {
		return p
	}
	if rq.has(longRead) {
		defer s.beginLongRead(set)()
	}
	caught := level.level == "linearizable" || rq.atRevision() > 0
	for {
		if !time.Now().Before(rq.Deadline) {
			return &api.Problem{Code: "deadline_exceeded", Detail: "the deadline passed before the read"}
		}
		p, schemaBound := s.answerFrom(rq, f, answer)
		if p == nil || !schemaBound || caught {
			return p
		}
		caught = true
		if p := s.linearize(f, rq.Deadline, s.patience(rq.Deadline)); p != nil {
			return p
		}
	}
}

// beginLongRead counts a query as open at the local replica, so that later ones may prefer another.
func (s *Server) beginLongRead(set *spread.Set) (end func()) {
	if set == nil {
		return func() {}
	}
	own, began := s.spread.Node(set.Own.Node), time.Now()
	own.Begin()
	return func() { own.End(time.Since(began)) }
}

// prepareRead waits until the local replica is fresh enough. answered reports that another replica served
// the read instead.
func (s *Server) prepareRead(rq *Request, f *localGroup, set *spread.Set, level consistency) (answered bool, p *api.Problem) {
	if set != nil {
		if s.prefersRemote(rq, set, level.level) {
			if done, _ := s.readElsewhere(rq, set, level); done {
				return true, nil
			}
		}
		if ready, done := s.hedgeLocal(rq, f, set, level); ready || done {
			return done, nil
		}
	}
	local := rq.Deadline
	if !rq.Forwarded && level.level != "local" {
		// Leave time for another replica.
		half := rq.Start.Add(rq.Timeout / 2)
		local = earlier(half, rq.Start.Add(max(localPatience, rq.Timeout/10)))
	}
	// A read waits as long for a majority as a write, even if the local replica gets less time. A
	// short request keeps half of its time for another node.
	majority := rq.Start.Add(max(local.Sub(rq.Start), rq.Timeout/2))
	if p = s.await(rq, f, level, local, majority); p == nil || p.Code != "behind" {
		return false, p
	}
	if set != nil {
		if done, _ := s.readElsewhere(rq, set, level); done {
			return true, nil
		}
	}
	p = s.forward(rq, p)
	return p == nil, p
}

// answerFrom takes a snapshot for one answer.
func (s *Server) answerFrom(rq *Request, f *localGroup, answer readFunc) (*api.Problem, bool) {
	v, err := s.openView(rq, f)
	if err != nil {
		return ReadFailed(err), false
	}
	defer func() {
		if !rq.stream { // a stream closes its own snapshot
			v.Close()
		}
	}()
	rq.Stamp(v.Revision())
	return answer(rq, f, v)
}

// ReadFailed returns the problem for a storage error.
func ReadFailed(err error) *api.Problem {
	p := ProblemOf(err)
	if p.Code == "internal" {
		p.Code, p.Detail = "behind", "this node's copy can't be read: "+err.Error()
	}
	return p
}

// refusedRead is a parser's refusal of a read.
func refusedRead(r *program.Refusal) (*api.Problem, bool) {
	return refused(r), dependsOnSchema(r)
}

// getRows answers with one row, a page, or a complete table.
func (s *Server) getRows(rq *Request) *api.Problem {
	if rq.wantsTable() {
		return s.serveSQL(rq, true)
	}
	return rq.AtReplica(func(rq *Request) *api.Problem { return s.read(rq, rq.local, s.rows) })
}

// rows answers one row by its key, or a page.
func (s *Server) rows(rq *Request, f *localGroup, v View) (*api.Problem, bool) {
	args := rq.HTTP.QueryArgs()
	if !args.Has("key") {
		return s.page(rq, f, v)
	}
	if args.Has("prefix") || args.Has("index") || args.Has("after") || args.Has("limit") {
		return &api.Problem{Code: "malformed", Detail: "key names one row; index, prefix, limit and after are for pages"}, false
	}
	row, refusal, err := v.Row(rq.Arg, texts(args, "key"))
	switch {
	case err != nil:
		return ReadFailed(err), false
	case refusal != nil:
		return refusedRead(refusal)
	case row.IsNull():
		return &api.Problem{Code: "not_found", Detail: "there is no row with this key", Revision: v.Revision()}, false
	}
	s.usage.Spend(rq.Caller, rowCost, rq.Start)
	out := s.getBuffer()
	out.b = value.AppendJSON(out.b, row)
	s.answerJSON(rq, out)
	return nil, false
}

// texts returns all values of a query parameter in order.
func texts(args *fasthttp.Args, name string) []string {
	var all []string
	for _, b := range args.PeekMulti(name) {
		all = append(all, string(b))
	}
	return all
}
