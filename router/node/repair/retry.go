package repair

import (
	"context"
	"errors"
	"fmt"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
)

// A recovery can revive a commit from the end of its copy's log. The former majority has aborted that attempt, and the
// client may have repeated its id there. Then the recovered group has the revived attempt, and all others have the retry.
// Each has executed the transaction once, so no part is missing.

// mayBeRetry reports whether a commit is from before a recovery. A returning copy of the former majority starts the
// search for an outvoted one. That must agree with the recovery's search, or it would list a part that has run.
func (in *inquiry) mayBeRetry(r *coordinator.Record) bool {
	return !in.Outvoted || r.Incarnation < in.Incarnation
}

// settleRetry reports whether a commit is such a retry of the group's own record. It delivers that record to
// find out, and withdraws the parts that such a delivery lists.
func (rp *Repairer) settleRetry(ctx context.Context, retry, revived *coordinator.Record) (isRetry bool, err error) {
	isOtherCommit := revived != nil && revived.Status == coordinator.Committed && revived.Attempt != retry.Attempt
	if !isOtherCommit || revived.Fingerprint != retry.Fingerprint {
		return false, nil
	}
	for _, g := range revived.Groups() {
		if g == revived.Coordinator || preparedAt(g, retry) <= preparedAt(g, revived) { // an earlier use of the id is no retry
			continue
		}
		aborted, err := rp.withdrawIfAborted(ctx, g, revived)
		if err != nil && !errors.Is(err, driver.ErrGone) {
			return false, fmt.Errorf("ask group %s: %w", g.Name, err)
		}
		isRetry = isRetry || aborted // otherwise a client has used an expired id again
	}
	return isRetry, nil
}

// preparedAt returns the revision of a group's first part, or 0.
func preparedAt(g coordinator.Group, r *coordinator.Record) uint64 {
	if i := r.FirstPart(g); i >= 0 {
		return r.Parts[i].PreparedAt
	}
	return 0
}

func (rp *Repairer) withdrawIfAborted(ctx context.Context, g coordinator.Group, r *coordinator.Record) (aborted bool, err error) {
	o, err := rp.Groups.Operate(ctx, g, r.Decision().Operation())
	if err != nil {
		return false, err
	}
	decided, err := participant.ParseDecided(o.Result)
	if err != nil || decided.Status != participant.Aborted {
		return false, err
	}
	return true, rp.withdraw(ctx, g, driver.LossOf(r, driver.PartsIn(g, r)))
}

// withdraw makes sure that a group doesn't list a loss, now or after a later delivery.
func (rp *Repairer) withdraw(ctx context.Context, g coordinator.Group, loss participant.Loss) error {
	at, err := rp.Groups.Position(ctx, g)
	if err != nil {
		return err
	}
	steps := []program.Typed{loss.Withdrawal()}
	if at.Format < participant.WithdrawFormat { // a loss is listed only once, so this has the same effect
		report := participant.Report{Losses: []participant.Loss{loss}}
		discard := participant.Repair{Revision: loss.Revision}
		steps = []program.Typed{report.Operation(), discard.Operation()}
	}
	for _, step := range steps {
		o, err := rp.Groups.Operate(ctx, g, step)
		if err != nil {
			return err
		}
		if !o.Committed && o.Code != participant.CodeRepaired {
			return fmt.Errorf("it has not withdrawn the part of %s: %s", loss.ID.Key, o.Code)
		}
	}
	return nil
}
