package mover

import (
	"context"
	"errors"
	"fmt"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/heal"
	"lockstep/router/node/replica"
)

// movesKept is how many records a group keeps. They tell which nodes it has recently left.
const movesKept = 16

// carryOut writes the steps that change something to the catalog. One that fails doesn't stop the others.
func (s *Service) carryOut(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog, steps []heal.Step) (failed error) {
	for _, step := range steps {
		if step.Do == heal.Wait || step.Do == heal.Run {
			continue
		}
		if s.Self.Halted(fmt.Sprintf("%s the move of %s", step.Do, step.Group)) {
			continue
		}
		write := s.close
		if step.Do == heal.Begin {
			write = s.begin
		}
		failed = errors.Join(failed, write(ctx, sys, cat, step))
	}
	return failed
}

func (s *Service) begin(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog, step heal.Step) error {
	g, _ := cat.Group(step.Group)
	from, _ := cat.NodeNamed(step.From)
	to, _ := cat.NodeNamed(step.To)
	old, _ := cat.Replica(g.Name, from.ID)
	params := s.auditParams(step, "move begun", step.Cause+": "+step.Reason)
	params["revision"], params["replica"], params["keep"] = g.Revision, old.ID, movesKept
	params["from"], params["to"] = from.ID.String(), to.ID.String()
	params["cause"], params["reason"] = step.Cause, step.Reason
	if err := s.Catalog.Apply(ctx, sys, catalog.Call("begin_move", params)); err != nil {
		return err
	}
	s.Self.Log.Info("a copy begins to move", "group", g.Name, "from", step.From, "to", step.To, "cause", step.Cause, "reason", step.Reason)
	return nil
}

func (s *Service) close(ctx context.Context, sys *replica.Replica, cat *catalog.Catalog, step heal.Step) error {
	status := api.MoveCancelled
	if step.Do == heal.Finish {
		status = api.MoveDone
	}
	m, _ := runningMove(cat, step.Group)
	params := s.auditParams(step, "move "+status, step.Obstacle.Why)
	params["id"], params["withdraw"] = m.ID, step.Do == heal.Withdraw
	params["status"], params["detail"] = status, step.Obstacle.Why
	if err := s.Catalog.Apply(ctx, sys, catalog.Call("close_move", params)); err != nil {
		return err
	}
	s.ended.WithLabelValues(step.Cause, status).Inc()
	s.Self.Log.Info("the move of a copy is "+status, "group", step.Group, "from", step.From, "to", step.To, "detail", step.Obstacle.Why)
	return nil
}

// auditParams returns the params that both procedures have.
func (s *Service) auditParams(step heal.Step, action, detail string) map[string]any {
	return map[string]any{
		"group":      step.Group,
		"audit_node": s.Self.Config.Name, "audit_keep": api.MaxActions,
		"audit_action": action, "audit_target": step.From + " to " + step.To, "audit_detail": detail,
	}
}
