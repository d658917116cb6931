package router

import (
	"bytes"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/router/api"
)

const paramAtRevision = "at_revision"

// atRevision returns the revision that a read asks for, or 0 for the present one.
func (rq *Request) atRevision() uint64 {
	text := rq.HTTP.QueryArgs().Peek(paramAtRevision)
	if len(text) == 0 {
		return 0
	}
	revision, _ := strconv.ParseUint(string(text), 10, 64) // parameters has checked it
	return revision
}

// openView returns the state that a read asks for.
func (s *Server) openView(rq *Request, f *localGroup) (View, error) {
	revision := rq.atRevision()
	if rq.streamsTable() {
		return f.PinnedView(rq.Caller.Who(), revision, rq.sql.pollHistory)
	}
	if revision == 0 {
		return f.View(rq.Caller.Who())
	}
	// Reading the feed is part of a statement's work, and has the same limits.
	if q := rq.sql; q != nil {
		return f.ViewAt(rq.Caller.Who(), revision, q.pollHistory)
	}
	deadline := rq.Deadline
	return f.ViewAt(rq.Caller.Who(), revision, func() error {
		switch {
		case s.ctx.Err() != nil:
			return &api.Problem{Code: "draining", Detail: "this node is stopping"}
		case !time.Now().Before(deadline):
			return tooLate("the deadline passed while the changes after at_revision were read: try again, or allow more time (timeout=)")
		}
		return nil
	})
}

func (q *sqlRequest) pollHistory() error { return q.running.poll(q.running.spent) }

// ignoredAtRevision reports whether another node answered from the wrong revision. Earlier
// versions ignore the parameter.
func (rq *Request) ignoredAtRevision(answer *fasthttp.Response) bool {
	revision := rq.atRevision()
	if revision == 0 || string(answer.Header.PeekBytes(headerRevision)) == strconv.FormatUint(revision, 10) {
		return false
	}
	status := answer.StatusCode()
	return status == fasthttp.StatusOK || status == fasthttp.StatusConflict || isNotFound(answer)
}

func pastUnsupported() *api.Problem {
	return &api.Problem{Code: "not_implemented", Detail: "the nodes with the group's copies run an earlier version without at_revision: " +
		"upgrade them, then run `lockstep cluster format 3`"}
}

// pastCatalog is the schema of an earlier revision. compiled is nil before the first schema.
type pastCatalog struct{ compiled *program.Compiled }

func (c pastCatalog) Version() uint64 {
	if c.compiled == nil {
		return 0
	}
	return c.compiled.Version
}

func (c pastCatalog) Compiled() *program.Compiled     { return c.compiled }
func (c pastCatalog) Document() []byte                { return c.compiled.Doc.Canonical() }
func (c pastCatalog) AppendDerived(dst []byte) []byte { return c.compiled.AppendDerived(dst) }

func (c pastCatalog) ParseTransaction(raw []byte) (program.Typed, *program.Refusal) {
	return program.ParseTransaction(raw, c.compiled)
}

func isNotFound(answer *fasthttp.Response) bool {
	return bytes.HasPrefix(answer.Body(), []byte(`{"type":"/problems/not_found"`))
}
