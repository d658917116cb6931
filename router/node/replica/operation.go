package replica

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/router/internal/turns"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/order"
)

// Operate runs an operation as the group's own, without a caller's rights. When it succeeds,
// views of this replica show its effect. An abort is a *program.Abort.
func (c *Replica) Operate(ctx context.Context, op program.Typed) (outcome.Outcome, error) {
	if c.State.Position().Format < engine.FormatServices {
		return outcome.Outcome{}, errors.New(upgrade.Refusal("this needs", engine.FormatServices))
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

// OperateAll orders the group's own operations together and in order, and returns an answer for
// each. Unlike Operate, it tries none again, and this replica may not show their effects yet. The
// group must have a schema.
func (c *Replica) OperateAll(ctx context.Context, ops []program.Typed) []order.Answer {
	requests, answers := make([]*order.Request, len(ops)), make([]order.Answer, len(ops))
	version, deadline := c.State.Compiled().Version, DeadlineOf(ctx)
	var open sync.WaitGroup
	open.Add(len(ops))
	for i, op := range ops {
		op = op.Own()
		requests[i] = &order.Request{
			Item:          entry.Item{Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source},
			SchemaVersion: version, Deadline: deadline,
			Linger: time.Millisecond, // the next entry must not wait for them as for returning clients
			Done: func(a order.Answer) {
				answers[i] = a
				open.Done()
			},
		}
	}
	c.SubmitAll(requests)
	open.Wait() // the answers always arrive by the deadline
	return answers
}

// TakesDirectSQL reports whether the group's log can evaluate simple statements by itself.
func (c *Replica) TakesDirectSQL() bool { return c.State.Position().Format >= engine.FormatTenants }

// Conflicts returns the keys at which the SQL transactions of any node have just conflicted.
func (c *Replica) Conflicts() *turns.Recent { return &c.conflicts }

// checkFormat refuses an operation that older programs in the cluster can't execute. If only the
// group lags behind the cluster's format, the request waits for it.
func (c *Replica) checkFormat(t *program.Typed) *program.Refusal {
	if !program.IsOperation(t.Source) && !program.IsSQL(t.Source) {
		return nil
	}
	format := max(c.State.Position().Format, c.set.Catalog.ClusterFormat())
	if format >= engine.NewestFormat {
		return nil
	}
	p := programOf(c.State.Compiled(), t)
	if p == nil || engine.FormatFor(p) <= format {
		return nil
	}
	what := "SQL that writes"
	if p.Operation != nil {
		what = p.Operation.Name
	}
	return &program.Refusal{Status: 422, Code: program.CodeInvalid, Detail: upgrade.Refusal(what+" needs", engine.FormatFor(p))}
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
				if r.Attempted {
					err = order.ErrOutcomeUnknown
				}
				return outcome.Outcome{}, err
			}
			continue
		case v.Kind != outcome.Executed && v.Kind != outcome.Duplicate:
			return outcome.Outcome{}, fmt.Errorf("the log gave no outcome (reply %d)", v.Kind)
		case !v.Outcome.Committed:
			return v.Outcome, nil
		}
		// The node reads its replica next, so that must have the change.
		if c.State.WaitRevision(ctx, v.Outcome.Revision) != nil {
			return v.Outcome, order.ErrOutcomeUnknown // any other error would say that nothing was applied
		}
		return v.Outcome, nil
	}
}
