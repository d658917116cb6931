package router

import (
	"context"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Primaries performs planned handovers.
type Primaries interface {
	// HandOver makes a node's replica the primary and waits until it is. Requests wait during the
	// handover; none is refused or lost. Refusals are a *Problem.
	HandOver(ctx context.Context, group, node string) (api.Handover, error)
}

// primary hands a group over to another primary.
func (s *Server) primary(rq *Request) *api.Problem {
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	var wish struct {
		Node string `json:"node"`
	}
	if p := DecodeJSON(rq.body.b, &wish); p != nil {
		return p
	}
	if rq.About = wish.Node; wish.Node == "" {
		return invalidAt("/node", "name the node that should become primary")
	}
	if p := s.awaitPrimary(rq); p != nil {
		return p
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	h, err := s.cfg.Cluster.HandOver(ctx, rq.Group, wish.Node)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, h)
}

// awaitPrimary waits as long as a read does if the local replica knows no primary. Without it, an
// administrative request would wait for a lost majority until its deadline.
func (s *Server) awaitPrimary(rq *Request) *api.Problem {
	f, p := s.find(rq.Group)
	if f == nil {
		return p
	}
	if c, ok := f.Group.(elected); !ok || c.HasPrimary() {
		return nil
	}
	return s.linearize(f, rq.Deadline, s.patience(rq.Deadline))
}
