package router

import (
	"context"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/router/api"
)

// Repairs completes transactions across groups whose parts a local group has lost in a recovery.
type Repairs interface {
	// Missing lists the oldest missing parts.
	Missing(ctx context.Context, group string) (api.MissingParts, error)
	// Repair applies or discards a missing part. It succeeds at most once for each.
	Repair(ctx context.Context, group string, who access.Who, order api.RepairOrder) (api.Repaired, error)
}

// repair lists the missing parts of a group, or repairs one.
func (s *Server) repair(rq *Request) *api.Problem {
	if s.cfg.Repairs == nil {
		return &api.Problem{Code: "not_found", Detail: "this server has no transactions across groups"}
	}
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	if methodOf(&rq.HTTP.Request.Header) == GET {
		list, err := s.cfg.Repairs.Missing(ctx, rq.Group)
		if err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, list)
	}
	var order api.RepairOrder
	if p := DecodeJSON(rq.body.b, &order); p != nil {
		return p
	}
	if order.Revision == 0 {
		return invalidAt("/revision", "give the revision of a missing part, as GET lists it")
	}
	done, err := s.cfg.Repairs.Repair(ctx, rq.Group, rq.Caller.Who(), order)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, done)
}
