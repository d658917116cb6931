package repair

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/replica"
)

// A recovery or an outvoted copy can revive a commit from the end of a log. The former majority has aborted that attempt,
// and the client may have repeated its id there. Then the coordinating group has the revived attempt, and all others have
// the retry. Each has executed the transaction once, so no part is missing.

// settleRetry reports whether a commit is such a retry of the coordinating group's record. It delivers that record to
// find out. Then it withdraws one of the two attempts in each group, so that none lists a part that has run.
func (rp *Repairer) settleRetry(ctx context.Context, retry, revived *coordinator.Record) (isRetry bool, err error) {
	isOtherCommit := revived != nil && revived.Status == coordinator.Committed && revived.Attempt != retry.Attempt
	if !isOtherCommit || revived.Fingerprint != retry.Fingerprint {
		return false, nil
	}
	var lacking []coordinator.Group
	for _, g := range revived.Groups() {
		if g == revived.Coordinator || preparedAt(g, retry) <= preparedAt(g, revived) { // an earlier use of the id is no retry
			continue
		}
		status, err := rp.deliverTo(ctx, g, revived)
		if err != nil {
			return false, err
		}
		if status == participant.Aborted || status == participant.Missing {
			lacking = append(lacking, g)
		}
		isRetry = isRetry || status == participant.Aborted // otherwise a client has used an expired id again
	}
	if !isRetry {
		return false, nil
	}
	for _, g := range lacking {
		if err := rp.withdrawRevived(ctx, g, retry, revived); err != nil {
			return false, err
		}
	}
	// A later search may find the retry when the receipts of the aborts have expired.
	return true, rp.withdraw(ctx, retry.Coordinator, retry)
}

// withdrawRevived leaves the part listed in a group that has aborted the retry too.
func (rp *Repairer) withdrawRevived(ctx context.Context, g coordinator.Group, retry, revived *coordinator.Record) error {
	status, err := rp.deliverTo(ctx, g, retry)
	if err != nil || status == participant.Aborted {
		return err
	}
	return rp.withdraw(ctx, g, revived)
}

// settleElsewhere is settleRetry for a group that doesn't coordinate the commit.
func (rp *Repairer) settleElsewhere(ctx context.Context, retry *coordinator.Record) error {
	revived, _, err := rp.Groups.Lookup(ctx, retry.Coordinator, retry.ID)
	if errors.Is(err, driver.ErrGone) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("ask group %s: %w", retry.Coordinator.Name, err)
	}
	_, err = rp.settleRetry(ctx, retry, revived)
	return err
}

// settleBeforeRepair withdraws a loss whose retry the group has committed. The coordinating group's search does
// that too, but the loss may be listed before that search has got an answer.
func (rp *Repairer) settleBeforeRepair(ctx context.Context, c *replica.Replica, loss participant.Loss) error {
	commits, err := commitsOf(c, loss.ID)
	if err != nil {
		return err
	}
	for _, r := range commits {
		isLater := slices.ContainsFunc(r.Parts, func(p coordinator.Part) bool {
			return p.Group.Name == c.Group && p.PreparedAt > loss.Revision
		})
		if !isLater {
			continue
		}
		if err := rp.settleElsewhere(rp.Groups.Pin(ctx), r); err != nil {
			detail := fmt.Sprintf("the group has committed the id %q again, so the part may not be missing: %v; try again", loss.ID.Key, err)
			return &api.Problem{Code: "unavailable", Group: c.Group, Detail: detail}
		}
	}
	return nil
}

// commitsOf returns the manifests with an id that a group's receipts have.
func commitsOf(c *replica.Replica, id entry.ID) (commits []*coordinator.Record, err error) {
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	key := []byte(id.Key)
	scanErr := v.Receipts(func(receipt participant.Receipt) bool {
		if len(receipt.Manifest) == 0 || !bytes.Contains(receipt.Manifest, key) { // that spares decoding most of them
			return true
		}
		var r *coordinator.Record
		if r, err = coordinator.Decode(receipt.Manifest); err == nil && r.ID == id {
			commits = append(commits, r)
		}
		return err == nil
	})
	return commits, errors.Join(err, scanErr)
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
