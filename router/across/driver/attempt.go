package driver

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"

	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/order"
)

// attemptLength gives the names of attempts 100 random bits.
const attemptLength = 20

// attempt is one try of a request. Only this value prepares its parts and proposes its first
// decision, so it may discard the parts until it has done that.
type attempt struct {
	*request
	record   *coordinator.Record
	note     []byte
	results  [][]byte            // by part; nil: not prepared
	touched  []coordinator.Group // may have prepared parts
	reserved bool                // the begin may have succeeded
	own      int                 // the part that may run within the decision, or -1
}

// try makes one attempt.
func (rq *request) try(ctx context.Context) (*coordinator.Record, error) {
	a, err := rq.newAttempt(ctx)
	if err != nil {
		// A group may have been deleted, or have got a policy, since the transaction ran.
		if r, _, failed := rq.earlier(ctx); failed != nil {
			return nil, failed
		} else if r != nil {
			return nil, errTaken
		}
		return nil, err
	}
	switch err = a.prepare(ctx); {
	case errors.Is(err, errUnconcluded):
		return nil, order.ErrOutcomeUnknown
	case err != nil:
	case a.record.Status.Decided():
		return a.complete(ctx, a.record)
	case a.record.Size() > coordinator.MaxRecordBytes:
		err = fmt.Errorf("the parts and their results have more than %d bytes together: %w", coordinator.MaxRecordBytes, order.ErrTooLarge)
	default:
		return a.decide(ctx)
	}
	a.abandon(ctx)
	if errors.Is(err, order.ErrOutcomeUnknown) { // of a step; the attempt certainly never commits
		err = errAgain
	}
	return nil, err
}

func (rq *request) newAttempt(ctx context.Context) (*attempt, error) {
	pos, err := rq.groups.Position(ctx, rq.home)
	if err != nil {
		return nil, err
	}
	_, session := access.SplitTokenID(rq.tx.Who.Token)
	sender := outcome.Sender{Known: rq.tx.ID.Caller != "", Role: session.Role}
	if pos.Format >= coordinator.ClaimsFormat {
		sender.Claims = session.User.ClaimsDigest()
	}
	name := coordinator.NameAttempt(rand.Text()[:attemptLength], sender)
	r := &coordinator.Record{
		ID: rq.tx.ID, Fingerprint: rq.tx.Fingerprint, Attempt: name, Coordinator: rq.home,
		Revision: max(pos.Revision, rq.revision), Incarnation: pos.Incarnation, Parts: make([]coordinator.Part, len(rq.tx.Parts)),
	}
	for i, p := range rq.tx.Parts {
		r.Parts[i].As = p.As
		if r.Parts[i].Group, err = rq.groups.Find(ctx, p.Group); err != nil {
			return nil, &PartError{i, p.Group, err}
		}
	}
	if rq.tx.Admit != nil {
		if err := rq.tx.Admit(ctx); err != nil {
			return nil, err
		}
	}
	return &attempt{request: rq, record: r, note: r.Encode(), results: make([][]byte, len(r.Parts)), own: rq.ownPart(pos)}, nil
}

// begin reserves the id. It sends the record as it was at first, because parts may have results by now.
func (a *attempt) begin(ctx context.Context) error {
	first, err := coordinator.Decode(a.note)
	if err != nil {
		return err
	}
	o, err := a.groups.Operate(ctx, a.home, coordinator.Begin(first))
	a.reserved = o.Committed || errors.Is(err, order.ErrOutcomeUnknown)
	a.revision = max(a.revision, o.Revision)
	if err != nil || o.Committed {
		a.record.SinceMillis = o.TimeMillis
		return err
	}
	return refusal(o.Code)
}

// refusal returns the error for an operation that the coordinating group has refused.
func refusal(code string) error {
	switch code {
	case coordinator.CodeTaken:
		return errTaken
	case coordinator.CodeReused:
		return ErrKeyReused
	case entry.CodeIDUsed:
		return ErrIDUsed
	case coordinator.CodeStale:
		return errAgain
	case coordinator.CodeFull:
		return fmt.Errorf("too many transactions across groups are unfinished; see lockstep status: %w", order.ErrOverloaded)
	}
	return fmt.Errorf("the coordinating group refused a step: %s", code)
}

// decide records the result of the prepares, and delivers it unless the application decides.
func (a *attempt) decide(ctx context.Context) (*coordinator.Record, error) {
	r := a.record
	var op program.Typed
	switch {
	case r.Failure != nil:
		r.DropResults()
		r.Status, op = coordinator.Aborted, coordinator.Abort(r, r.Incarnation)
	case a.tx.Hold > 0:
		r.Status, op = coordinator.Prepared, coordinator.Hold(r, a.tx.Hold.Milliseconds())
	default:
		r.Status, op = coordinator.Committed, coordinator.Commit(r, r.Incarnation)
	}
	o, err := a.groups.Operate(ctx, a.home, op)
	if err == nil && !o.Committed {
		err = refusal(o.Code)
	}
	switch {
	case errors.Is(err, order.ErrOutcomeUnknown):
		return nil, err
	case err != nil:
		a.abandon(ctx)
		return nil, err
	case r.Status == coordinator.Prepared:
		r.DeadlineMillis, err = strconv.ParseInt(string(o.Result), 10, 64)
		return r, err
	case r.Status == coordinator.Committed:
		r.SetRevision(a.home, o.Revision)
	}
	return a.complete(ctx, r)
}

// abandon frees the id and the rows of an attempt that has certainly recorded no decision. If that
// fails, the primaries do it later.
func (a *attempt) abandon(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseWait)
	defer cancel()
	r := a.record
	r.Status, r.Failure = coordinator.Aborted, nil
	r.DropResults()
	if a.reserved {
		a.touch(a.home)
	}
	together(len(a.touched), func(i int) {
		op := r.Decision().Operation()
		if a.reserved && a.touched[i] == a.home {
			op = coordinator.Abort(r, r.Incarnation)
		}
		_, _ = a.groups.Operate(ctx, a.touched[i], op)
	})
}
