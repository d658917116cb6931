package replica

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/node/timing"
	"lockstep/router/order"
)

// Order submits a request and waits for its answer.
func (c *Replica) Order(ctx context.Context, r *order.Request) (outcome.Reply, error) {
	if changesSetup(r) {
		return c.orderUnheld(ctx, r)
	}
	return c.orderOnce(ctx, r)
}

func (c *Replica) orderOnce(ctx context.Context, r *order.Request) (outcome.Reply, error) {
	done := make(chan order.Answer, 1)
	r.Deadline = DeadlineOf(ctx)
	r.Done = func(a order.Answer) { done <- a }
	c.Submit(r)
	a := <-done           // always arrives by the deadline
	return a.Reply, a.Err // the router knows the orderer's errors
}

// DeadlineOf returns the context's deadline, or the default one.
func DeadlineOf(ctx context.Context) time.Time {
	if at, ok := ctx.Deadline(); ok {
		return at
	}
	return time.Now().Add(timing.DefaultWait)
}

// Execute runs one of the node's own transactions on the group. An abort is an *api.Problem.
func (c *Replica) Execute(ctx context.Context, doc []byte) (outcome.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	fingerprint, err := value.Fingerprint(doc)
	if err != nil {
		return outcome.Outcome{}, err
	}
	o, err := c.executeTyped(ctx, fingerprint, func(compiled *program.Compiled) (program.Typed, *program.Refusal) {
		return program.ParseTransaction(doc, compiled)
	})
	if err == nil && !o.Committed {
		err = &api.Problem{Code: o.Code, Group: c.Group, Step: o.Step, Detail: o.Message}
	}
	return o, err
}

// Assign orders an assignment with the epoch after last. It returns false if another one came
// first.
func (c *Replica) Assign(ctx context.Context, last uint64, a entry.Assign) (committed bool, err error) {
	a.Epoch = last + 1
	v, err := c.Order(ctx, &order.Request{Command: &a})
	if err != nil {
		return false, err
	}
	for {
		now := c.State.Tasks()
		if now.Epoch >= a.Epoch {
			return v.Outcome.Committed, nil
		}
		select {
		case <-now.Changed:
		case <-c.State.Closed():
			return v.Outcome.Committed, nil
		case <-ctx.Done():
			return v.Outcome.Committed, nil
		}
	}
}

// EnableFeed makes the change feed include rows from now on. After a failure, it is called again
// later.
func (c *Replica) EnableFeed(ctx context.Context) {
	_, _ = c.Order(ctx, &order.Request{Command: &entry.Feed{}})
}

// RaiseFormat raises the group's format, if that is older.
func (c *Replica) RaiseFormat(ctx context.Context, version uint32) error {
	if c.State.Position().Format >= version {
		return nil
	}
	if _, err := c.Order(ctx, &order.Request{Command: &entry.Format{Version: version}}); err != nil {
		return fmt.Errorf("raise group %s to format %d: %w", c.Group, version, err)
	}
	return nil
}

// Seal orders an entry that changes nothing. A member's log records a membership change as
// committed only when another entry follows. Without that, a last member that restarts would ask
// removed members for their votes.
func (c *Replica) Seal(ctx context.Context) error {
	at := c.State.Position()
	_, err := c.Order(ctx, &order.Request{Command: &entry.Settings{Version: max(at.Settings, 1), KeyRetentionMillis: at.KeyRetentionMillis}})
	if err != nil {
		return fmt.Errorf("order an entry after a change of members: %w", err)
	}
	return nil
}

// PendingBegin returns the entry that must come first in a group whose name was used before. It
// returns nil if none is needed.
func (rs *Set) PendingBegin(c *Replica) *entry.Begin {
	cat := rs.Catalog.Current()
	g, ok := cat.Group(c.Group)
	after := cat.BeginsAfter(c.Group)
	if !ok || g.Shard != c.Shard || cat.Format < engine.FormatBegin || after.Revision == 0 || c.State.Position().Revision != 0 {
		return nil
	}
	return &entry.Begin{Revision: after.Revision, Epoch: after.Epoch}
}

// BeginGroup orders the entry from PendingBegin and waits for it.
func (rs *Set) BeginGroup(ctx context.Context, c *Replica) error {
	b := rs.PendingBegin(c)
	if b == nil {
		return nil
	}
	if _, err := c.Order(ctx, &order.Request{Command: b}); err != nil {
		return fmt.Errorf("start group %s after the earlier groups of its name: %w", c.Group, err)
	}
	return nil
}
