package driver

import (
	"cmp"
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/order"
)

const (
	// HeldWait is how long a transaction tries again after it first met a mark.
	HeldWait = time.Second
	// prepareWait ends an attempt that the coordinating group would no longer commit.
	prepareWait = coordinator.PrepareMillis * time.Millisecond
)

// call is one prepare with its answer.
type call struct {
	Prepare
	reply    outcome.Reply
	err      error
	answered bool
	// overdue marks an own part that was ready in an earlier round than the calls after it.
	overdue bool
}

// prepare begins the attempt and prepares parts, until all are prepared or one has aborted. If the
// attempt concludes instead, the record is decided.
//
// At first, everything that can be sent is sent at once. After a conflict, parts go one by one in
// the order of their groups' names. Waiting in that order can't deadlock. An attempt that would
// wait out of order gives up after a few tries.
func (a *attempt) prepare(whole context.Context) (err error) {
	ctx, cancel := context.WithTimeout(whole, prepareWait)
	defer cancel()
	begin := func() error { return a.begin(ctx) }
	var calls []call
	switch {
	case a.own >= 0:
		late := newLateBegin(begin)
		if calls, err = a.shorten(whole, ctx, late); calls == nil {
			return err
		}
		begin = late.now
	case a.attempts == 0:
		calls = a.next(false)
	}
	together(len(calls)+1, func(i int) {
		if i == len(calls) {
			err = begin()
		} else {
			a.send(ctx, &calls[i])
		}
	})
	for waits, spare := 0, a.spareTries(); ; {
		held, failed := a.collect(calls)
		if err := cmp.Or(err, failed); err != nil || a.record.Failure != nil {
			return err
		}
		if calls = a.next(a.held != nil); len(calls) == 0 {
			return nil
		}
		if held {
			if time.Since(a.heldSince) >= HeldWait {
				return a.held
			}
			if a.lastGroup() >= a.tx.Parts[calls[0].Index].Group {
				if spare--; spare < 0 {
					return errAgain
				}
			}
			if !pause(ctx, waits) {
				return a.held
			}
			waits++
		}
		together(len(calls), func(i int) { a.send(ctx, &calls[i]) })
	}
}

// spareTries returns how often the attempt may wait out of order. Rivals must differ in that. It
// follows from the attempt's random name, so that the model check can repeat an attempt.
func (a *attempt) spareTries() int {
	return int(crc32.ChecksumIEEE([]byte(a.record.Attempt)) % uint32(2+2*a.attempts))
}

// lastGroup returns the highest name of a group with a prepared part.
func (a *attempt) lastGroup() (name string) {
	for i, result := range a.results {
		if result != nil {
			name = max(name, a.tx.Parts[i].Group)
		}
	}
	return name
}

// ready reports whether a part is the next of its group and has the results that it needs.
func (a *attempt) ready(i int) bool {
	p := &a.tx.Parts[i]
	for j := range i {
		if a.results[j] == nil && (a.tx.Parts[j].Group == p.Group || slices.Contains(p.Needs, j)) {
			return false
		}
	}
	return a.results[i] == nil
}

// next returns the calls for all ready parts, or only for the first in the order of groups.
func (a *attempt) next(ordered bool) []call {
	parts := a.tx.Parts
	ready := make([]int, 0, coordinator.MaxParts)
	for i := range parts {
		if a.ready(i) {
			ready = append(ready, i)
		}
	}
	if ordered && len(ready) > 1 {
		ready = append(ready[:0], slices.MinFunc(ready, func(i, j int) int { return cmp.Compare(parts[i].Group, parts[j].Group) }))
	}
	calls := make([]call, len(ready))
	for n, i := range ready {
		c := &calls[n]
		c.Attempt, c.Index, c.ID, c.Note, c.Who = a.record.Attempt, i, a.tx.ID, a.note, a.tx.Who
		c.Needed = a.tx.needs(i)
		c.Typed = c.Needed
		c.Waits = ordered && a.lastGroup() <= parts[i].Group
		if c.Barrier = parts[i].Barrier; !c.Barrier {
			c.Document, c.err = parts[i].Document(a.results)
		}
	}
	return calls
}

// send sends a call, unless it has its answer.
func (a *attempt) send(ctx context.Context, c *call) {
	if c.err == nil && !c.answered {
		c.reply, c.err = a.groups.Prepare(ctx, a.record.Parts[c.Index].Group, &c.Prepare)
		c.answered = true
	}
}

// collect notes the answers to calls. It returns whether one met a mark, and the first error.
func (a *attempt) collect(calls []call) (held bool, err error) {
	if len(calls) > 0 && calls[0].overdue {
		calls[0].overdue = false
		held, err = a.collect(calls[:1])
		// After its abort, the others would not have been sent, so their errors don't count.
		aborted := a.record.Failure != nil
		laterHeld, later := a.collect(calls[1:])
		if aborted {
			later = nil
		}
		return held || laterHeld, cmp.Or(err, later)
	}
	for i := range calls {
		c := &calls[i]
		p, o := &a.record.Parts[c.Index], &c.reply.Outcome
		if o.Committed || errors.Is(c.err, order.ErrOutcomeUnknown) {
			a.touch(p.Group)
		}
		switch abort, aborted := errors.AsType[*program.Abort](c.err); {
		case aborted:
			a.fail(c.Index, abort.Code, abort.Step, abort.Message)
		case c.err != nil:
			err = cmp.Or[error](err, &PartError{c.Index, p.Group.Name, c.err})
		case c.reply.IsFull():
			err = cmp.Or[error](err, &PartError{c.Index, p.Group.Name, FullError(o.Message)})
		case c.reply.Kind == outcome.Held:
			if a.held == nil {
				a.heldSince = time.Now()
			}
			held, a.held = true, &PartError{c.Index, p.Group.Name, heldError(o.Message)}
		case o.Committed:
			p.Document, p.Result, p.PreparedAt = c.Document, withoutPoints(participant.ParseResult(o.Result).JSON), o.Revision
			a.results[c.Index] = o.Result
		case o.Code == participant.CodeDecided && o.Step == program.OperationStep:
			err = cmp.Or(err, errAgain)
		default:
			p.PreparedAt = o.Revision
			a.fail(c.Index, o.Code, o.Step, o.Message)
		}
	}
	return held, err
}

func (a *attempt) fail(index int, code, step, message string) {
	if a.record.Failure == nil {
		a.record.Failure = &coordinator.Failure{Part: index, Code: code, Step: step, Message: message}
	}
}

func (a *attempt) touch(g coordinator.Group) {
	if !slices.Contains(a.touched, g) {
		a.touched = append(a.touched, g)
	}
}
