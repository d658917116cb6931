package router

import (
	"context"

	"github.com/valyala/fasthttp"
)

// Formats manages the cluster's storage format.
type Formats interface {
	Format() FormatStatus
	// SetFormat raises the format permanently, and waits a while for all groups to follow. Refusals
	// are a *Problem.
	SetFormat(ctx context.Context, version uint32) error
}

// FormatStatus describes the format of the cluster's logs and data. Versions that don't support it
// can't be part of the cluster.
type FormatStatus struct {
	Version uint32 `json:"version"`
	// Newest is the latest format that all nodes are known to support.
	Newest uint32 `json:"newest"`
	// Pending lists the groups that still write an older format.
	Pending []string `json:"pending,omitempty"`
}

// format reports or raises the cluster's format.
func (s *Server) format(rq *request) *Problem {
	if methodOf(&rq.ctx.Request.Header) == put {
		var o struct {
			Version *uint32 `json:"version"`
		}
		if p := s.adminBody(rq, &o); p != nil {
			return p
		}
		if o.Version == nil {
			return invalidAt("/version", "specify the format that the cluster should write")
		}
		ctx, cancel := context.WithDeadline(s.ctx, rq.deadline)
		defer cancel()
		if err := s.cfg.Cluster.SetFormat(ctx, *o.Version); err != nil {
			return problemOf(err)
		}
	}
	return s.answerDocument(rq, fasthttp.StatusOK, s.cfg.Cluster.Format())
}
