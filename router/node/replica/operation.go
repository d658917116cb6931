package replica

import (
	"context"
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/order"
)

// Operate runs an operation as the group's own, without a caller's rights. When it succeeds,
// views of this replica show its effect. An abort is a *program.Abort.
func (c *Replica) Operate(ctx context.Context, op program.Typed) (outcome.Outcome, error) {
	if c.State.Position().Format < engine.FormatServices {
		return outcome.Outcome{}, fmt.Errorf("this needs format %d: upgrade all nodes, then run: lockstep cluster format %[1]d", engine.FormatServices)
	}
	ctx, cancel := context.WithDeadline(ctx, DeadlineOf(ctx))
	defer cancel()
	op = op.Own()
	o, err := c.executeTyped(ctx, op.Fingerprint(), func(*program.Compiled) (program.Typed, *program.Refusal) { return op, nil })
	if err == nil && !o.Committed {
		err = &program.Abort{Code: o.Code, Step: o.Step, Message: o.Message}
	}
	return o, err
}

// executeTyped orders a transaction without a caller, and types it again if the schema has changed.
func (c *Replica) executeTyped(ctx context.Context, fingerprint entry.Fingerprint, typeFor func(*program.Compiled) (program.Typed, *program.Refusal)) (outcome.Outcome, error) {
	var r order.Request
	for {
		compiled := c.State.Compiled()
		if compiled == nil {
			return outcome.Outcome{}, errors.New("the group has no schema yet")
		}
		typed, refusal := typeFor(compiled)
		if refusal != nil {
			return outcome.Outcome{}, refusal
		}
		r.Item = entry.Item{ID: r.Item.ID, Fingerprint: fingerprint, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source}
		r.SchemaVersion = compiled.Version
		v, err := c.orderUnheld(ctx, &r)
		switch {
		case err != nil:
			return outcome.Outcome{}, err
		case v.Kind == outcome.StaleSchema:
			if err := c.State.WaitRevision(ctx, compiled.Version+1); err != nil {
				return outcome.Outcome{}, err
			}
			continue
		case v.Kind != outcome.Executed && v.Kind != outcome.Duplicate:
			return outcome.Outcome{}, fmt.Errorf("the log gave no outcome (verdict %d)", v.Kind)
		case !v.Outcome.Committed:
			return v.Outcome, nil
		}
		// The node reads its replica next, so that must have the change.
		return v.Outcome, c.State.WaitRevision(ctx, v.Outcome.Revision)
	}
}
