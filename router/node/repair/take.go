package repair

import (
	"context"
	"errors"
	"slices"
	"sync"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/node/replica"
)

// takeAll takes in manifests that a search has found.
func (rp *Repairer) takeAll(ctx context.Context, c *replica.Replica, in *inquiry, manifests [][]byte) error {
	v, err := freshView(ctx, c)
	if err != nil {
		return err
	}
	defer v.Close()
	errs := make([]error, len(manifests))
	var takers sync.WaitGroup
	for i, manifest := range manifests {
		r, known, err := in.read(v, manifest)
		if errs[i] = err; err == nil {
			takers.Go(func() { errs[i] = rp.take(ctx, c, in, r, known) })
		}
	}
	takers.Wait()
	return errors.Join(errs...)
}

// read decodes a manifest. If the group may have lost that record, it also returns the one that it has for the id, or nil.
func (in *inquiry) read(v *partition.View, manifest []byte) (r, known *coordinator.Record, err error) {
	if r, err = coordinator.Decode(manifest); err != nil || !in.mayLackRecord(r) {
		return r, nil, err
	}
	known, err = v.Across(r.ID)
	return r, known, err
}

// hasForgotten reports whether the group coordinated a commit, but must adopt it again.
func (in *inquiry) hasForgotten(r, known *coordinator.Record) bool {
	switch {
	case !in.mayLackRecord(r):
		return false
	case known == nil || !known.Status.Decided():
		return true
	case known.Attempt == r.Attempt:
		return known.Status != coordinator.Committed // the end of a recovered log can have an abort that never took effect
	}
	return in.Outvoted // a recovered group asks the others before it uses an id again
}

// take restores what it can of a commit, and lists the rest as missing.
func (rp *Repairer) take(ctx context.Context, c *replica.Replica, in *inquiry, r, known *coordinator.Record) error {
	if in.Outvoted {
		in.heard.Store(r.Attempt, true)
	}
	if isSettled, err := rp.settleRetry(ctx, r, known); isSettled || err != nil {
		return err
	}
	if in.mayLackParts(r) {
		if err := reportLoss(ctx, c, in, r); err != nil {
			return err
		}
		if in.allAnswer && r.Coordinator != in.Group {
			return rp.settleLostRetry(ctx, c, in.Group, r)
		}
	}
	if !in.hasForgotten(r, known) {
		return nil
	}
	return rp.Adopt(ctx, r, in.Incarnation)
}

// reportLoss repeats the decide, whose answer says how many of the group's parts have survived.
func reportLoss(ctx context.Context, c *replica.Replica, in *inquiry, r *coordinator.Record) error {
	o, err := c.Operate(ctx, r.Decision().Operation())
	if err != nil {
		return err
	}
	decided, err := participant.ParseDecided(o.Result)
	if err != nil {
		return err
	}
	v, err := c.State.View() // after the decide, because a receipt may have expired just before it
	if err != nil {
		return err
	}
	lost, err := in.unlistedParts(v, r, decided)
	v.Close()
	if err != nil {
		return err
	}
	loss := driver.LossOf(r, lost)
	if slices.ContainsFunc(loss.Documents, func(doc []byte) bool { return mayWrite(c.State.Compiled(), doc) }) {
		_, err = c.Operate(ctx, loss.Listing(c.State.Position().Format))
	}
	return err
}

// groupMemory is implemented by partition.View.
type groupMemory interface {
	ReceiptsSince() uint64
	WasReported(participant.Loss) (bool, error)
}

// unlistedParts is lostParts, unless a search with more receipts has listed these parts together with an earlier one.
func (in *inquiry) unlistedParts(group groupMemory, r *coordinator.Record, decided participant.Decided) ([]coordinator.Part, error) {
	own := driver.PartsIn(in.Group, r)
	lost := in.lostParts(r, decided, group.ReceiptsSince())
	isGuess := decided.Status == participant.Missing && len(lost) > 0 && len(lost) < len(own)
	if !isGuess {
		return lost, nil
	}
	listed, err := group.WasReported(driver.LossOf(r, own))
	if listed || err != nil {
		return nil, err
	}
	return lost, nil
}

// lostParts returns the group's parts of a commit that it has not applied.
func (in *inquiry) lostParts(r *coordinator.Record, decided participant.Decided, receiptsSince uint64) []coordinator.Part {
	own := driver.PartsIn(in.Group, r)
	switch decided.Status {
	case participant.Committed:
		return own[min(decided.Parts, len(own)):]
	case participant.Missing:
		return in.partsWithoutReceipt(own, receiptsSince)
	default:
		return own
	}
}

// partsWithoutReceipt returns the lost ones among the parts of an attempt of which the group knows nothing.
func (in *inquiry) partsWithoutReceipt(own []coordinator.Part, receiptsSince uint64) []coordinator.Part {
	mayHaveExpired := func(p coordinator.Part) bool { return p.PreparedAt < receiptsSince }
	switch {
	case !slices.ContainsFunc(own, mayHaveExpired):
		return own // any decide would have left a receipt
	case in.Outvoted:
		return nil // the group has used these revisions too, perhaps for these very parts
	}
	return own[max(0, slices.IndexFunc(own, in.mayLackPart)):]
}

// mayWrite is also true if the document doesn't fit the schema, whose last change may be lost too.
func mayWrite(schema *program.Compiled, doc []byte) bool {
	typed, refusal := program.ParseTransaction(doc, schema)
	if refusal != nil {
		return true
	}
	if typed.Proc >= 0 {
		return !schema.Procs[typed.Proc].ReadOnly
	}
	prog, refusal := schema.Inline(typed.Source)
	return refusal != nil || !prog.ReadOnly
}
