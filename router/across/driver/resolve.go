package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/order"
)

// Status returns the record of an id, or nil if no transaction across groups has it.
func (d *Driver) Status(ctx context.Context, group string, id entry.ID) (*coordinator.Record, error) {
	ctx = d.groups.Pin(ctx)
	home, err := d.groups.Find(ctx, group)
	if err != nil {
		return nil, err
	}
	r, _, err := d.settle(ctx, home, id)
	return r, err
}

// Decision is what somebody decides about a held transaction.
type Decision struct {
	// Abort is the reason for an abort; nil: commit.
	Abort *coordinator.Failure
	// Only selects the records that the sender may decide; nil: all. Others count as unknown.
	Only func(*coordinator.Record) bool
	// By is the sender, so that a former holder of a task decides nothing.
	By access.Who
}

// ByCaller returns the decision of a transaction's own caller.
func ByCaller(commit bool) Decision {
	if commit {
		return Decision{}
	}
	return Decision{Abort: &coordinator.Failure{Part: -1, Code: coordinator.CodeAbortedByCaller, Message: "the caller aborted the transaction"}}
}

// Decide commits or aborts a held transaction. It returns the final record, which has the other
// decision if that came first.
func (d *Driver) Decide(ctx context.Context, group string, id entry.ID, decision Decision) (*coordinator.Record, error) {
	ctx = d.groups.Pin(ctx)
	home, err := d.groups.Find(ctx, group)
	if err != nil {
		return nil, err
	}
	for n := 0; ; n++ {
		r, pos, err := d.settle(ctx, home, id)
		switch {
		case err != nil && n > 0:
			return nil, unknown(err)
		case err != nil:
			return nil, err
		case r == nil, decision.Only != nil && !decision.Only(r):
			return nil, ErrUnknown
		case r.Status.Decided():
			return r, nil
		case decision.Abort != nil:
			err = d.abortFor(ctx, decision.By, r, pos, *decision.Abort)
		case r.Status == coordinator.Preparing:
			return nil, ErrNotPrepared
		default:
			err = d.commitHeld(ctx, decision.By, r, pos)
		}
		if !errors.Is(err, errAgain) {
			return nil, err
		}
		if n > 0 && !pause(ctx, n) {
			return nil, order.ErrOutcomeUnknown
		}
	}
}

// Push continues an open record: it delivers the decision, or aborts after the deadline.
func (d *Driver) Push(ctx context.Context, r *coordinator.Record) error {
	ctx = d.groups.Pin(ctx)
	_, _, err := d.settle(ctx, r.Coordinator, r.ID)
	return err
}

// Resolve asks the coordinating group about parts that group g has prepared with a note, and
// decides them if their attempt has ended.
func (d *Driver) Resolve(ctx context.Context, g coordinator.Group, note []byte) error {
	ctx = d.groups.Pin(ctx)
	asked, err := coordinator.Decode(note)
	if err != nil {
		return err
	}
	if asked.FirstPart(g) < 0 { // g was copied from the group that took part, and must not speak for it
		_, err = d.tell(ctx, g, asked.Decision().Operation())
		return err
	}
	r, pos, err := d.groups.Lookup(ctx, asked.Coordinator, asked.ID)
	switch {
	case errors.Is(err, ErrGone):
		if r, _, err = d.survey(ctx, asked); r == nil {
			r = asked
		}
	case err != nil:
	case r == nil || r.Attempt != asked.Attempt:
		if err = d.abort(ctx, asked, pos, coordinator.Abort); errors.Is(err, errAgain) {
			return nil
		}
	case !r.Status.Decided():
		return nil
	}
	if err == nil {
		_, err = d.tell(ctx, g, r.Decision().Operation())
	}
	return err
}

// settle reads a record, which may be nil, and advances it as far as possible.
func (d *Driver) settle(ctx context.Context, home coordinator.Group, id entry.ID) (*coordinator.Record, Position, error) {
	for n := 0; ; n++ {
		r, pos, err := d.groups.Lookup(ctx, home, id)
		if r != nil {
			r, err = d.advance(ctx, r, pos)
		}
		if !errors.Is(err, errAgain) {
			return r, pos, err
		}
		if n > 0 && !pause(ctx, n) {
			return nil, pos, order.ErrDeadline
		}
	}
}

// advance takes the step that is due for a record. Like the functions below, it returns errAgain
// after it has proposed a change: the record must be read again, whoever came first.
func (d *Driver) advance(ctx context.Context, r *coordinator.Record, pos Position) (*coordinator.Record, error) {
	switch {
	case r.Status.Decided():
		return d.complete(ctx, r)
	case r.Late(pos.NowMillis):
		return nil, d.abort(ctx, r, pos, coordinator.Expire)
	}
	return r, d.recall(ctx, r, pos)
}

// commitHeld commits unless a group has lost its part while the application was deciding.
func (d *Driver) commitHeld(ctx context.Context, by access.Who, r *coordinator.Record, pos Position) error {
	manifest, lost, err := d.survey(ctx, r)
	switch {
	case err != nil:
		return err
	case manifest != nil:
		return errAgain
	case lost >= 0:
		message := fmt.Sprintf("group %s has lost its prepared part", r.Parts[lost].Group.Name)
		return d.abortFor(ctx, by, r, pos, coordinator.Failure{Part: lost, Code: coordinator.CodePartLost, Message: message})
	}
	if _, err := d.operateFor(ctx, by, r.Coordinator, coordinator.Commit(r, pos.Incarnation)); err != nil {
		return err
	}
	return errAgain
}

// operateFor orders a decision that a caller has asked for.
func (d *Driver) operateFor(ctx context.Context, by access.Who, g coordinator.Group, op program.Typed) (outcome.Outcome, error) {
	if by.IsTask() {
		return d.groups.OperateAs(ctx, g, by, op)
	}
	return d.groups.Operate(ctx, g, op)
}

func (d *Driver) abortFor(ctx context.Context, by access.Who, r *coordinator.Record, pos Position, why coordinator.Failure) error {
	r = r.Clone()
	r.Failure = &why
	return d.abortBy(ctx, by, r, pos, coordinator.Abort)
}

// abort proposes the end of an undecided or unknown attempt. Everybody but its driver does it here.
func (d *Driver) abort(ctx context.Context, r *coordinator.Record, pos Position, op func(*coordinator.Record, uint64) program.Typed) error {
	return d.abortBy(ctx, access.Who{}, r, pos, op)
}

func (d *Driver) abortBy(ctx context.Context, by access.Who, r *coordinator.Record, pos Position, op func(*coordinator.Record, uint64) program.Typed) error {
	if err := d.recall(ctx, r, pos); err != nil {
		return err
	}
	o, err := d.operateFor(ctx, by, r.Coordinator, op(r, pos.Incarnation))
	if err != nil {
		return err
	}
	if o.Committed && r.Status == coordinator.Preparing && r.Failure == nil {
		_ = d.deliver(ctx, r) // no record is left to deliver it from; groups that miss it will ask
	}
	return errAgain
}

// recall looks for a commit that the coordinating group has lost in a recovery. It returns nil if
// there is none.
func (d *Driver) recall(ctx context.Context, r *coordinator.Record, pos Position) error {
	if r.Incarnation == pos.Incarnation {
		return nil
	}
	manifest, _, err := d.survey(ctx, r)
	if manifest == nil {
		return err
	}
	if err := d.Adopt(ctx, manifest, pos.Incarnation); err != nil {
		return err
	}
	return errAgain
}

// Adopt records a commit again in a later incarnation of its coordinating group, and delivers it.
func (d *Driver) Adopt(ctx context.Context, manifest *coordinator.Record, incarnation uint64) error {
	ctx = d.groups.Pin(ctx)
	r := manifest.Clone()
	// One group has committed, so all must, even if the id has been taken meanwhile.
	_, err := d.groups.Operate(ctx, r.Coordinator, coordinator.Adopt(r, incarnation))
	if err == nil && r.FirstPart(r.Coordinator) >= 0 {
		var own participant.Decided
		own, err = d.tell(ctx, r.Coordinator, r.Decision().Operation())
		if err == nil && own.Status == participant.Aborted {
			err = d.reportAborted(ctx, r.Coordinator, r)
		}
	}
	if err != nil {
		return err
	}
	return d.deliver(ctx, r)
}

// survey asks an attempt's groups. It returns the manifest if one of them has committed. Otherwise
// all must answer, and lost is a part that is not prepared, or -1.
func (d *Driver) survey(ctx context.Context, r *coordinator.Record) (manifest *coordinator.Record, lost int, err error) {
	groups := r.Groups()
	found, errs := make([]Inspection, len(groups)), make([]error, len(groups))
	together(len(groups), func(i int) { found[i], errs[i] = d.groups.Inspect(ctx, groups[i], r.Attempt) })
	for i, g := range groups {
		if len(found[i].Manifest) > 0 {
			manifest, err = coordinator.Decode(found[i].Manifest)
			return manifest, -1, err
		}
		if errs[i] != nil && !errors.Is(errs[i], ErrGone) {
			err = &PartError{r.FirstPart(g), g.Name, errs[i]}
		}
	}
	for i, p := range r.Parts {
		if !slices.Contains(found[slices.Index(groups, p.Group)].Prepared, i) {
			return nil, i, err
		}
	}
	return nil, -1, err
}
