package router

import (
	"context"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
)

// Recovery rebuilds groups that lost their majority. Its methods may block until ctx ends. Refusals
// are a *Problem.
type Recovery interface {
	// RecoveryPlan reports which replicas survive, which one the group would be rebuilt from, and
	// what may be lost. It changes nothing.
	RecoveryPlan(ctx context.Context, group string) (api.RecoveryPlan, error)
	// Recover executes the plan with the given token and waits until the group accepts updates.
	// Repeating the call only waits again.
	Recover(ctx context.Context, group string, order api.RecoveryOrder) (api.RecoveryResult, error)
}

// recover shows or executes a recovery plan.
func (s *Server) recover(rq *Request) *api.Problem {
	ctx, cancel := context.WithDeadline(s.ctx, rq.Deadline)
	defer cancel()
	if methodOf(&rq.HTTP.Request.Header) == GET {
		plan, err := s.cfg.Cluster.RecoveryPlan(ctx, rq.Group)
		if err != nil {
			return ProblemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, plan)
	}
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	var order api.RecoveryOrder
	if p := DecodeJSON(rq.body.b, &order); p != nil {
		return p
	}
	switch {
	case order.Token == "":
		return invalidAt("/token", "give the token of the plan that GET answered with")
	case len(order.By) > maxRecoveryBy:
		return invalidAt("/by", "it is too long")
	}
	result, err := s.cfg.Cluster.Recover(ctx, rq.Group, order)
	if err != nil {
		return ProblemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, result)
}

// maxRecoveryBy limits RecoveryOrder.By, in bytes.
const maxRecoveryBy = 200
