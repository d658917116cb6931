package replica

import (
	"context"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/txlog/sleep"
)

const (
	// heldPause is short enough to renew the claim of a held entry (package participant).
	heldPause = 50 * time.Millisecond
	// heldClaimTime is how long a transaction's claim can be renewed (package participant).
	heldClaimTime = time.Second
	// heldMargin is left of the deadline, so that the last try gets a definite answer.
	heldMargin = 500 * time.Millisecond
	// heldAssignWait is short, because the supervisor has other tasks to assign and comes back.
	heldAssignWait = time.Second
)

// orderUnheld orders a change of the schema or of a task, or one of the group's own transactions.
// It waits for the transactions across groups that hold what it needs.
func (c *Replica) orderUnheld(ctx context.Context, r *order.Request) (outcome.Reply, error) {
	began, deadline := time.Now(), DeadlineOf(ctx)
	_, assigns := r.Command.(*entry.Assign)
	for {
		v, err := c.orderOnce(ctx, r)
		if err != nil || v.Kind != outcome.Held {
			return v, err
		}
		if v.IsFull() {
			return v, &api.Problem{Code: outcome.CodeFull, Group: c.Group, Detail: v.Outcome.Message}
		}
		held := &api.Problem{Code: outcome.CodeHeld, Group: c.Group, Detail: v.Outcome.Message}
		for {
			if time.Until(deadline) < heldMargin || assigns && time.Since(began) > heldAssignWait {
				return v, held
			}
			if !sleep.For(ctx, heldPause) {
				return v, held
			}
			// A barrier may last for minutes, and each try would be an entry in the log.
			if changesSetup(r) || time.Since(began) < heldClaimTime || !c.State.HasBarrier() {
				break
			}
		}
	}
}

// changesSetup reports whether a request changes the schema or a task. Its claim never gets too old.
func changesSetup(r *order.Request) bool {
	switch r.Command.(type) {
	case *entry.Schema, *entry.Language, *entry.Assign:
		return true
	}
	return false
}
