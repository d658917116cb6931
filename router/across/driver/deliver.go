package driver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/program"
	"lockstep/router/order"
)

const (
	// releaseWait limits the delivery of an abort. A group that misses it asks later.
	releaseWait = time.Second
	// maxFinishes limits the records that wait for a group's next Flush. Push finds any others.
	maxFinishes = 4096
)

// complete delivers a recorded decision and returns the record with its revisions. A commit is
// reported only when every group has applied it, so that later reads see all parts.
func (d *Driver) complete(ctx context.Context, r *coordinator.Record) (*coordinator.Record, error) {
	if r.Finished {
		return r, nil
	}
	r = r.Clone()
	if err := d.deliver(ctx, r); err == nil {
		d.finishLater(r, d.groups.Era(ctx))
	} else if r.Status == coordinator.Committed || d.groups.Era(ctx) < d.groups.Era(context.Background()) {
		return nil, unknown(err)
	}
	return r, nil
}

// deliver tells the other groups how an attempt has ended, and notes the revisions of a commit.
func (d *Driver) deliver(ctx context.Context, r *coordinator.Record) error {
	decision := r.Decision()
	if !decision.Commit {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, releaseWait)
		defer cancel()
	}
	op := decision.Operation()
	groups := slices.DeleteFunc(r.Groups(), func(g coordinator.Group) bool { return g == r.Coordinator })
	revisions, errs := make([]uint64, len(groups)), make([]error, len(groups))
	together(len(groups), func(i int) {
		decided, err := d.tell(ctx, groups[i], op)
		switch {
		case err == nil && decision.Commit && decided.Status == participant.Aborted:
			err = d.reportAborted(ctx, groups[i], r)
		case decided.Status != participant.Missing: // a recovery has lost a missing part, so no revision has applied it
			revisions[i] = decided.Revision
		}
		errs[i] = err
	})
	if decision.Commit {
		for i, g := range groups {
			r.SetRevision(g, revisions[i])
		}
	}
	return cmp.Or(errs...)
}

// reportAborted lists a commit's parts as missing in a group that has aborted them. That happens if the coordinating
// group has had two histories, and one of them lacks the commit. A recovery or an outvoted copy makes such a history.
func (d *Driver) reportAborted(ctx context.Context, g coordinator.Group, r *coordinator.Record) error {
	loss := LossOf(r, PartsIn(g, r))
	if len(loss.Documents) == 0 {
		return nil
	}
	if err := ListLoss(ctx, d.groups, g, loss); err != nil {
		return fmt.Errorf("group %s has aborted its part, and has not listed it as missing: %w", g.Name, err)
	}
	return nil
}

// ListLoss lists a loss in a group, unless it has been listed before.
func ListLoss(ctx context.Context, groups Groups, g coordinator.Group, loss participant.Loss) error {
	at, err := groups.Position(ctx, g)
	if err != nil {
		return err
	}
	o, err := groups.Operate(ctx, g, loss.Listing(at.Format))
	if err == nil && !o.Committed {
		return errors.New(o.Code)
	}
	return err
}

// LossOf describes some parts of a commit as a loss.
func LossOf(r *coordinator.Record, lost []coordinator.Part) participant.Loss {
	loss := participant.Loss{ID: r.ID, Attempt: r.Attempt, Coordinator: r.Coordinator.Name, SinceMillis: r.SinceMillis}
	if len(lost) > 0 {
		loss.Revision = lost[0].PreparedAt
	}
	for _, p := range lost {
		if len(p.Document) > 0 {
			loss.Documents = append(loss.Documents, p.Document)
		}
	}
	return loss
}

// PartsIn returns a group's parts of a transaction.
func PartsIn(g coordinator.Group, r *coordinator.Record) []coordinator.Part {
	return slices.DeleteFunc(slices.Clone(r.Parts), func(p coordinator.Part) bool { return p.Group != g })
}

// tell orders a decide in one group and returns its answer. That is empty if the group is gone.
func (d *Driver) tell(ctx context.Context, g coordinator.Group, decide program.Typed) (participant.Decided, error) {
	for n := 0; ; n++ {
		o, err := d.groups.Operate(ctx, g, decide)
		switch {
		case errors.Is(err, ErrGone):
			return participant.Decided{}, nil
		case (errors.Is(err, order.ErrOverloaded) || errors.Is(err, order.ErrOutcomeUnknown)) && pause(ctx, n):
			continue
		case err != nil:
			return participant.Decided{}, fmt.Errorf("group %s has not confirmed the decision: %w", g.Name, err)
		case !o.Committed:
			return participant.Decided{}, fmt.Errorf("group %s has not applied the decision: %s", g.Name, o.Code)
		}
		return participant.ParseDecided(o.Result)
	}
}

// unknown hides the type of a cause, which might claim that nothing has happened.
func unknown(cause error) error {
	if cause == nil || errors.Is(cause, order.ErrOutcomeUnknown) {
		return cmp.Or(cause, order.ErrOutcomeUnknown)
	}
	return fmt.Errorf("%w: %v", order.ErrOutcomeUnknown, cause)
}

// finishQueue names the records that one operation finishes.
type finishQueue struct {
	coordinator coordinator.Group
	era         uint64 // of their delivery
}

func (d *Driver) finishLater(r *coordinator.Record, era uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if q := (finishQueue{r.Coordinator, era}); len(d.delivered[q]) < maxFinishes {
		d.delivered[q] = append(d.delivered[q], r)
	}
	select {
	case d.due <- struct{}{}:
	default:
	}
}

// FlushDue signals that Flush has work.
func (d *Driver) FlushDue() <-chan struct{} { return d.due }

// Flush finishes the delivered decisions, with one operation per coordinating group. If it fails,
// the records stay open until the next Push.
func (d *Driver) Flush(ctx context.Context) error {
	ctx = d.groups.Pin(ctx)
	era := d.groups.Era(ctx)
	d.mu.Lock()
	// The groups of a new site may lack what was delivered before the failover.
	maps.DeleteFunc(d.delivered, func(q finishQueue, _ []*coordinator.Record) bool { return q.era != era })
	lists := slices.Collect(maps.Values(d.delivered))
	clear(d.delivered)
	d.mu.Unlock()
	errs := make([]error, len(lists))
	together(len(lists), func(i int) {
		_, errs[i] = d.groups.Operate(ctx, lists[i][0].Coordinator, coordinator.Finish(lists[i]))
	})
	return errors.Join(errs...)
}
