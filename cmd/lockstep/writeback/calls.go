package writeback

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"reflect"
	"time"

	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/timer"
	"lockstep/router/client"
)

// maxKeys limits the keys that are tried for one call. Each run that sends the call uses one up.
const maxKeys = 20

// checkCalls finds a wrong expression, missing rights and an old format before anything is written.
func (r *restorer) checkCalls(ctx context.Context) (err error) {
	if r.Calls == "" {
		return nil
	}
	if r.calls, err = selection.ParseCalls(r.Calls); err != nil {
		return err
	}
	for _, group := range []string{r.Source, r.Target} {
		if _, err := r.storedCall(ctx, group, "any"); err != nil {
			return fmt.Errorf("group %s: %w", group, err)
		}
	}
	r.summary.Calls = r.newReport("delayed calls", Skipped)
	return nil
}

// storedCall returns nil if the group has no such call.
func (r *restorer) storedCall(ctx context.Context, group, id string) (*client.StoredCall, error) {
	c, err := r.cl.Timers(group).StoredCall(ctx, id)
	if client.HasCode(err, timer.CodeUnknownCall) {
		return nil, nil
	}
	return &c, err
}

// eachCall visits the selected calls of a group, and names the others if the expression fails for them.
func (r *restorer) eachCall(ctx context.Context, group string, visit func(*client.DelayedCall) error) (selection.Tally, error) {
	var tally selection.Tally
	for d, err := range r.calls.Each(ctx, r.cl, group, &tally) {
		if err == nil {
			err = visit(d)
		}
		if err != nil {
			return tally, err
		}
		r.Progress("delayed calls of "+group, tally.Selected)
	}
	if tally.Undecided > 0 {
		r.leaveOut("in %s, %s", group, tally.Warning())
	}
	return tally, nil
}

func (r *restorer) removeExtraCalls(ctx context.Context) error {
	if r.calls == nil || !r.DeleteExtra {
		return nil
	}
	_, err := r.eachCall(ctx, r.Target, func(d *client.DelayedCall) error {
		inSource, err := r.storedCall(ctx, r.Source, d.ID)
		switch {
		case err != nil:
			return err
		case inSource != nil && r.selects(inSource): // copyCalls compares them
		case inSource != nil:
			r.note(r.summary.Calls, d.ID, Kept, "--calls doesn't select the call with this id in "+r.Source)
		case d.Schedule != "":
			r.note(r.summary.Calls, d.ID, Skipped, setAside(d))
		case r.protects(d.Revision):
			r.note(r.summary.Calls, d.ID, Kept, r.onlyInTarget(d.Revision))
		default:
			return r.putCall(ctx, d.ID, client.PutCallOptions{Replaces: d.Revision}, Deleted, "")
		}
		return nil
	})
	return err
}

// selects is false for a call for which the expression fails.
func (r *restorer) selects(c *client.StoredCall) bool {
	matches, err := r.calls.Matches(&c.DelayedCall)
	return err == nil && matches
}

func setAside(d *client.DelayedCall) string {
	return "it belongs to a run of the schedule " + d.Schedule
}

func (r *restorer) copyCalls(ctx context.Context) error {
	if r.calls == nil {
		return nil
	}
	tally, err := r.eachCall(ctx, r.Source, func(d *client.DelayedCall) error { return r.copyCall(ctx, d.ID) })
	if tally.Others > 0 {
		r.leaveOut("delayed calls of %s that --calls doesn't select: %d", r.Source, tally.Others)
	}
	return err
}

func (r *restorer) copyCall(ctx context.Context, id string) error {
	wanted, err := r.storedCall(ctx, r.Source, id)
	if err != nil {
		return err
	}
	present, err := r.storedCall(ctx, r.Target, id)
	if err != nil {
		return err
	}
	if result, detail := r.whyNot(wanted, present); result != "" {
		r.note(r.summary.Calls, id, result, detail)
		return nil
	}
	o := client.PutCallOptions{Stored: wanted.Stored, Revision: wanted.Revision}
	result, detail := Inserted, "due at "+wanted.Due.UTC().Format(time.RFC3339)
	if present != nil {
		result, o.Replaces = Overwritten, present.Revision
	}
	key, wasRestored, err := r.nextKey(ctx, wanted)
	if errors.Is(err, errOftenRefused) {
		r.note(r.summary.Calls, id, Refused, err.Error())
		return nil
	}
	if err != nil {
		return err
	}
	o.Key, o.Overdue = key, r.Overdue && !wasRestored // the group's clock may be ahead of ours
	if r.Overdue && isOverdue(wanted) {
		if wasRestored {
			r.note(r.summary.Calls, id, Skipped, "it is overdue, and an earlier run has restored it")
			return nil
		}
		detail = "overdue: it is made at once, and may have been made in " + r.Target + " before"
	}
	if r.DryRun {
		r.warnOfOtherProcedure(wanted.Procedure)
	}
	return r.putCall(ctx, id, o, result, detail)
}

func isOverdue(c *client.StoredCall) bool { return !c.Due.After(time.Now()) }

// whyNot returns the result for a call that isn't written, and otherwise an empty one.
func (r *restorer) whyNot(wanted, present *client.StoredCall) (Result, string) {
	isSame := wanted != nil && present != nil && bytes.Equal(present.Stored, wanted.Stored)
	switch {
	case wanted == nil || !r.selects(wanted):
		return Skipped, "it has changed in " + r.Source + " while this command ran"
	case wanted.Schedule != "":
		return Skipped, setAside(&wanted.DelayedCall)
	case isSame && present.Status == "failed" && wanted.Status != "failed":
		return Kept, "it has failed in " + r.Target + "; lockstep later retry makes it again"
	case isSame:
		return Equal, ""
	case present != nil && !r.selects(present):
		return Kept, "--calls doesn't select the call with this id in " + r.Target
	case present != nil && present.Revision > r.OverwriteUntil:
		return Kept, fmt.Sprintf("it differs; last written at revision %d", present.Revision)
	case wanted.Status == "failed":
		return Skipped, "it has failed; to restore it, retry it in " + r.Source + " while timers are paused there, and add --overdue"
	case isOverdue(wanted) && !r.Overdue:
		return Skipped, r.overdueText()
	}
	return "", ""
}

func (r *restorer) overdueText() string {
	return "it is overdue, and may have been made in " + r.Target + " already; --overdue makes it at once"
}

var errOftenRefused = fmt.Errorf("the target has refused it %d times; call its procedure yourself", maxKeys)

// nextKey returns the id of the transaction that restores a call, and whether an earlier one has committed.
// A call is gone once it is made, so only its used id keeps a later run from making it twice.
// That is also true of a call that wasn't overdue yet when it was restored.
func (r *restorer) nextKey(ctx context.Context, c *client.StoredCall) (key string, wasRestored bool, err error) {
	sum := sha256.Sum256([]byte(prose.Sprintf("%q %d %x", c.ID, c.Revision, c.Stored)))
	for attempt := range maxKeys {
		key := fmt.Sprintf("write-back-%x-%d", sum[:16], attempt)
		o, err := r.cl.Outcome(ctx, r.Target, key)
		p, isProblem := errors.AsType[*client.Problem](err)
		switch {
		case client.HasCode(err, "unknown_transaction"):
			return key, wasRestored, nil
		case client.HasCode(err, "id_used"):
			wasRestored = true
		case isProblem && p.Recorded():
		case err != nil:
			return "", false, err
		case o.Status == "committed":
			wasRestored = true
		case o.Status == "pending":
			return key, wasRestored, nil
		}
	}
	if wasRestored { // that is on record, so any key will do
		return "", true, nil
	}
	return "", false, errOftenRefused
}

// warnOfOtherProcedure is for a dry run, which can't ask the target whether a call fits.
func (r *restorer) warnOfOtherProcedure(name string) {
	ours := r.source.rules.Procedures[name]
	theirs, exists := r.rules.Procedures[name]
	if !exists || ours.Private != theirs.Private || !reflect.DeepEqual(ours.Params, theirs.Params) {
		r.warnOnce("the procedure " + name + " is missing or differs in " + r.Target + ", so the real run may refuse its calls")
	}
}

// putCall writes a call and records the result.
func (r *restorer) putCall(ctx context.Context, id string, o client.PutCallOptions, result Result, detail string) (err error) {
	if !r.DryRun {
		err = r.cl.Timers(r.Target).PutCall(ctx, id, o)
	}
	p, isProblem := errors.AsType[*client.Problem](err)
	switch {
	case err == nil:
	case client.HasCode(err, program.CodeConflict):
		result, detail = Kept, changedMeanwhile
	case client.HasCode(err, timer.CodeOverdue): // by the group's clock
		result, detail = Skipped, r.overdueText()
	case isProblem && p.Revision > 0: // the group has decided about this call
		result, detail = Refused, p.Code+": "+p.Detail
	default:
		return err
	}
	r.note(r.summary.Calls, id, result, detail)
	return nil
}
