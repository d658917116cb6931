package router

import (
	"context"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Formats manages the cluster's storage format.
type Formats interface {
	Format() api.FormatStatus
	// SetFormat raises the format permanently, and waits a while for all groups to follow. Refusals
	// are a *Problem.
	SetFormat(ctx context.Context, version uint32) error
}

// format reports or raises the cluster's format.
func (s *Server) format(rq *Request) *api.Problem {
	if methodOf(&rq.HTTP.Request.Header) == PUT {
		var o struct {
			Version *uint32 `json:"version"`
		}
		if p := s.adminBody(rq, &o); p != nil {
			return p
		}
		if o.Version == nil {
			return invalidAt("/version", "specify the format that the cluster should write")
		}
		ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
		defer cancel()
		if err := s.cfg.Cluster.SetFormat(ctx, *o.Version); err != nil {
			return ProblemOf(err)
		}
	}
	return s.answerDocument(rq, fasthttp.StatusOK, s.cfg.Cluster.Format())
}
