package repair

import (
	"context"
	"errors"
	"fmt"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/node/replica"
)

// A recovery or an outvoted copy can revive a commit from the end of a log. The former majority has aborted that attempt,
// and the client may have repeated its id there. Then the coordinating group has the revived attempt, and all others have
// the retry. Each has executed the transaction once, so no part is missing.

// settleRetry reports whether a commit is such a retry of the coordinating group's record. It delivers that record to
// find out. Then it withdraws one of the two attempts in each group that has decided the revived one.
func (rp *Repairer) settleRetry(ctx context.Context, retry, revived *coordinator.Record) (isRetry bool, err error) {
	isOtherCommit := revived != nil && revived.Status == coordinator.Committed && revived.Attempt != retry.Attempt
	if !isOtherCommit || revived.Fingerprint != retry.Fingerprint {
		return false, nil
	}
	statuses := map[coordinator.Group]participant.Status{}
	for _, g := range revived.Groups() {
		if g == revived.Coordinator || preparedAt(g, retry) <= preparedAt(g, revived) { // an earlier use of the id is no retry
			continue
		}
		if statuses[g], err = rp.deliverTo(ctx, g, revived); err != nil {
			return false, err
		}
		isRetry = isRetry || statuses[g] == participant.Aborted // otherwise a client has used an expired id again
	}
	if !isRetry {
		return false, nil
	}
	for _, g := range revived.Groups() {
		status, wasAsked := statuses[g]
		if !wasAsked {
			if status, err = rp.deliverAfterReuse(ctx, g, retry, revived); err != nil {
				return false, err
			}
		}
		if err := rp.withdrawOne(ctx, g, status, retry, revived); err != nil {
			return false, err
		}
	}
	// Otherwise a search would list the retry there when the receipts of the aborts have expired.
	return true, rp.withdrawLost(ctx, retry.Coordinator, retry)
}

// deliverAfterReuse delivers a revived attempt to a group whose retry has no later revision, because it has used revisions again.
// It leaves out an earlier format, in which withdrawing one attempt could hit the other.
func (rp *Repairer) deliverAfterReuse(ctx context.Context, g coordinator.Group, retry, revived *coordinator.Record) (participant.Status, error) {
	if g == revived.Coordinator || retry.FirstPart(g) < 0 {
		return "", nil
	}
	at, err := rp.Groups.Position(ctx, g)
	switch {
	case errors.Is(err, driver.ErrGone):
		return "", nil
	case err != nil || at.Format < participant.WithdrawFormat:
		return "", err
	}
	return rp.deliverTo(ctx, g, revived)
}

// withdrawOne chooses by what a group has done with both attempts. Missing may only mean that a receipt has expired.
func (rp *Repairer) withdrawOne(ctx context.Context, g coordinator.Group, ofRevived participant.Status, retry, revived *coordinator.Record) error {
	switch ofRevived {
	case "": // the group wasn't asked, or is gone
		return nil
	case participant.Committed:
		return rp.withdraw(ctx, g, retry)
	}
	ofRetry, err := rp.deliverTo(ctx, g, retry)
	if err != nil {
		return err
	}
	switch {
	case ofRetry == participant.Committed && ofRevived == participant.Aborted:
		return rp.withdraw(ctx, g, revived)
	case ofRetry == participant.Committed:
		return rp.withdrawLost(ctx, g, revived)
	case ofRevived == participant.Aborted:
		if err := rp.listRevived(ctx, g, retry, revived); err != nil {
			return err
		}
	}
	canMerge, err := rp.merge(ctx, g, revived, retry)
	switch {
	case canMerge || err != nil || ofRevived != participant.Aborted:
		return err
	case ofRetry == participant.Aborted:
		return rp.withdraw(ctx, g, retry)
	default: // the group's own search lists the retry
		return rp.withdraw(ctx, g, revived)
	}
}

// merge sends a participant.Merge, if the group's format has that.
func (rp *Repairer) merge(ctx context.Context, g coordinator.Group, first, second *coordinator.Record) (canMerge bool, err error) {
	at, err := rp.Groups.Position(ctx, g)
	if err != nil || at.Format < participant.WithdrawFormat {
		return false, err
	}
	op := participant.Merge(driver.LossOf(first, driver.PartsIn(g, first)), driver.LossOf(second, driver.PartsIn(g, second)))
	o, err := rp.Groups.Operate(ctx, g, op)
	if err == nil && !o.Committed {
		err = fmt.Errorf("group %s has not merged the attempts of %s: %s", g.Name, first.ID.Key, o.Code)
	}
	return true, err
}

// listRevived repeats what the delivery of the revived attempt has reported, because the group may have lost that.
// It takes the retry's documents, since a finished record has none.
func (rp *Repairer) listRevived(ctx context.Context, g coordinator.Group, retry, revived *coordinator.Record) error {
	loss := driver.LossOf(retry, driver.PartsIn(g, retry))
	if len(loss.Documents) == 0 {
		return nil
	}
	loss.Attempt, loss.Revision, loss.SinceMillis = revived.Attempt, preparedAt(g, revived), revived.SinceMillis
	if err := driver.ListLoss(ctx, rp.Groups, g, loss); err != nil {
		return fmt.Errorf("group %s has not listed the part of %s: %w", g.Name, loss.ID.Key, err)
	}
	return nil
}

// withdrawLost withdraws an attempt that a group has lost. It does nothing in an earlier format, which could only
// discard by a revision that the group may have used again.
func (rp *Repairer) withdrawLost(ctx context.Context, g coordinator.Group, r *coordinator.Record) error {
	at, err := rp.Groups.Position(ctx, g)
	if err != nil || at.Format < participant.WithdrawFormat {
		return err
	}
	return rp.withdraw(ctx, g, r)
}

// settleElsewhere is settleRetry for a group that doesn't coordinate the commit. It returns the revived attempt, or nil.
func (rp *Repairer) settleElsewhere(ctx context.Context, retry *coordinator.Record) (*coordinator.Record, error) {
	revived, _, err := rp.Groups.Lookup(ctx, retry.Coordinator, retry.ID)
	if errors.Is(err, driver.ErrGone) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("ask group %s: %w", retry.Coordinator.Name, err)
	}
	if isRetry, err := rp.settleRetry(ctx, retry, revived); !isRetry || err != nil {
		return nil, err
	}
	return revived, nil
}

// settleLostRetry leaves one attempt listed in a group that has lost both. In a format without merges, that is the retry.
func (rp *Repairer) settleLostRetry(ctx context.Context, c *replica.Replica, own coordinator.Group, retry *coordinator.Record) error {
	revived, err := rp.settleElsewhere(ctx, retry)
	if revived == nil {
		return err
	}
	if canMerge, err := rp.merge(ctx, own, revived, retry); canMerge || err != nil {
		return err
	}
	if preparedAt(own, revived) == preparedAt(own, retry) { // such a format takes them for one loss
		return nil
	}
	v, err := freshView(ctx, c)
	if err != nil {
		return err
	}
	isListed := false
	err = v.Losses(func(l participant.Loss) bool {
		isListed = l.ID == retry.ID && l.Revision == preparedAt(own, retry)
		return !isListed
	})
	v.Close()
	if !isListed || err != nil {
		return err
	}
	return rp.withdraw(ctx, own, revived)
}

// preparedAt returns the revision of a group's first part, or 0.
func preparedAt(g coordinator.Group, r *coordinator.Record) uint64 {
	if i := r.FirstPart(g); i >= 0 {
		return r.Parts[i].PreparedAt
	}
	return 0
}

// deliverTo tells a group of a commit, and returns what it has done with its parts. That is empty if the group is gone.
func (rp *Repairer) deliverTo(ctx context.Context, g coordinator.Group, r *coordinator.Record) (participant.Status, error) {
	o, err := rp.Groups.Operate(ctx, g, r.Decision().Operation())
	if errors.Is(err, driver.ErrGone) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("ask group %s: %w", g.Name, err)
	}
	decided, err := participant.ParseDecided(o.Result)
	return decided.Status, err
}

// withdraw makes sure that a group doesn't list its parts of a commit, now or after a later delivery.
func (rp *Repairer) withdraw(ctx context.Context, g coordinator.Group, r *coordinator.Record) error {
	if r.FirstPart(g) < 0 {
		return nil
	}
	loss := driver.LossOf(r, driver.PartsIn(g, r))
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
			return fmt.Errorf("group %s has not withdrawn the part of %s: %s", g.Name, loss.ID.Key, o.Code)
		}
	}
	return nil
}
