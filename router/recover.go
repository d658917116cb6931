package router

import (
	"context"
	"time"

	"github.com/valyala/fasthttp"
)

// Recovery rebuilds groups that lost their majority. Its methods may block until ctx ends. Refusals
// are a *Problem.
type Recovery interface {
	// RecoveryPlan reports which replicas survive, which one the group would be rebuilt from, and
	// what may be lost. It changes nothing.
	RecoveryPlan(ctx context.Context, group string) (RecoveryPlan, error)
	// Recover executes the plan with the given token and waits until the group accepts updates.
	// Repeating the call only waits again.
	Recover(ctx context.Context, group string, order RecoveryOrder) (RecoveryResult, error)
}

// RecoveryPlan is a proposed recovery for an operator to approve.
type RecoveryPlan struct {
	Group string `json:"group"`
	// Token identifies the plan. Sending it back executes the plan, unless the facts have changed.
	Token string `json:"token"`
	// Node has the replica to rebuild from: the reachable one that would win an election.
	Node string `json:"node"`
	// Revision is that replica's applied revision. Unapplied counts its later log entries, which
	// are applied first.
	Revision  uint64 `json:"revision"`
	Unapplied uint64 `json:"unapplied"`
	// Copies lists all replicas. Unavailable ones have their last known state.
	Copies []SurvivingCopy `json:"copies"`
	// MayBeLost lists revisions that only unavailable replicas are known to have.
	MayBeLost []LostRevisions `json:"may_be_lost"`
	// Warnings are shown to the operator.
	Warnings []string `json:"warnings"`
}

// SurvivingCopy is a replica of a group without a majority.
type SurvivingCopy struct {
	Node string `json:"node"`
	// Status is available, unavailable, diverged, replaced (while its node was down, so it lacks
	// later updates) or none (it has no data).
	Status   string `json:"status"`
	Kind     string `json:"kind"`
	Revision uint64 `json:"revision"`
	// LastTerm and LastIndex identify its last log entry.
	LastTerm  uint64 `json:"last_term,omitempty"`
	LastIndex uint64 `json:"last_index,omitempty"`
	// LastHeard is the last contact with an unavailable replica.
	LastHeard *time.Time `json:"last_heard,omitempty"`
}

// LostRevisions are revisions on an unavailable replica.
type LostRevisions struct {
	Node string `json:"node"`
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// RecoveryOrder approves a plan.
type RecoveryOrder struct {
	Token string `json:"token"`
	// By is who decided, for the record.
	By string `json:"by,omitempty"`
}

// RecoveryResult is a group that was rebuilt.
type RecoveryResult struct {
	Group string `json:"group"`
	// Status is recovered, or recovering.
	Status string `json:"status"`
	Node   string `json:"node"`
	// Incarnation counts how often the group was rebuilt: each skips a million revisions.
	Incarnation uint64 `json:"incarnation"`
	Revision    uint64 `json:"revision"`
}

// Recovered is the record of a recovery.
type Recovered struct {
	Time time.Time `json:"time"`
	By   string    `json:"by,omitempty"`
	// Node and Revision identify the replica that the group was rebuilt from.
	Node     string `json:"node"`
	Revision uint64 `json:"revision"`
	// Backup names the recording that the group was restored from. It is empty if the group was
	// rebuilt from a replica.
	Backup    string          `json:"backup,omitempty"`
	MayBeLost []LostRevisions `json:"may_be_lost,omitempty"`
}

// recover shows or executes a recovery plan.
func (s *Server) recover(rq *request) *Problem {
	ctx, cancel := context.WithDeadline(s.ctx, rq.deadline)
	defer cancel()
	if methodOf(&rq.ctx.Request.Header) == get {
		plan, err := s.cfg.Cluster.RecoveryPlan(ctx, rq.group)
		if err != nil {
			return problemOf(err)
		}
		return s.answerDocument(rq, fasthttp.StatusOK, plan)
	}
	if p := s.readBody(rq, maxAdminBytes); p != nil {
		return p
	}
	var order RecoveryOrder
	if p := decodeStrict(rq.body.b, &order); p != nil {
		return p
	}
	switch {
	case order.Token == "":
		return invalidAt("/token", "give the token of the plan that GET answered with")
	case len(order.By) > maxRecoveryBy:
		return invalidAt("/by", "it is too long")
	}
	result, err := s.cfg.Cluster.Recover(ctx, rq.group, order)
	if err != nil {
		return problemOf(err)
	}
	return s.answerDocument(rq, fasthttp.StatusOK, result)
}

// maxRecoveryBy limits RecoveryOrder.By, in bytes.
const maxRecoveryBy = 200
