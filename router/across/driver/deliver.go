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
	together(len(groups), func(i int) { revisions[i], errs[i] = d.tell(ctx, groups[i], op) })
	if decision.Commit {
		for i, g := range groups {
			r.SetRevision(g, revisions[i])
		}
	}
	return cmp.Or(errs...)
}

// tell orders a decide in one group and returns its revision.
func (d *Driver) tell(ctx context.Context, g coordinator.Group, decide program.Typed) (uint64, error) {
	for n := 0; ; n++ {
		o, err := d.groups.Operate(ctx, g, decide)
		switch {
		case errors.Is(err, ErrGone):
			return 0, nil
		case (errors.Is(err, order.ErrOverloaded) || errors.Is(err, order.ErrOutcomeUnknown)) && pause(ctx, n):
			continue
		case err != nil:
			return 0, fmt.Errorf("group %s has not confirmed the decision: %w", g.Name, err)
		case !o.Committed:
			return 0, fmt.Errorf("group %s has not applied the decision: %s", g.Name, o.Code)
		}
		decided, err := participant.ParseDecided(o.Result)
		if decided.Status == participant.Missing { // a recovery has lost the part, so no revision has applied it
			return 0, err
		}
		return decided.Revision, err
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
