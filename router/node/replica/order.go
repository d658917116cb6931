package replica

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/node/timing"
	"lockstep/router/order"
)

// EnableFeed has the feed tell of rows from here on. Where that fails it is tried again
// later.
func (c *Replica) EnableFeed(ctx context.Context) {
	_, _ = c.Order(ctx, &order.Request{Feed: &entry.Feed{}})
}

// RaiseFormat has a group go on in a format, if it has an earlier one.
func (c *Replica) RaiseFormat(ctx context.Context, version uint32) error {
	if c.State.Position().Format >= version {
		return nil
	}
	if _, err := c.Order(ctx, &order.Request{Format: &entry.Format{Version: version}}); err != nil {
		return fmt.Errorf("have group %s go on in format %d: %w", c.Group, version, err)
	}
	return nil
}

// Order submits a request and waits for its answer.
func (c *Replica) Order(ctx context.Context, r *order.Request) (outcome.Verdict, error) {
	done := make(chan order.Answer, 1)
	r.Deadline = DeadlineOf(ctx)
	r.Done = func(a order.Answer) { done <- a }
	c.Submit(r)
	a := <-done             // by the deadline, whatever happens
	return a.Verdict, a.Err // the router knows the orderer's errors
}

func DeadlineOf(ctx context.Context) time.Time {
	if at, ok := ctx.Deadline(); ok {
		return at
	}
	return time.Now().Add(timing.DefaultWait)
}

// Seal orders an entry that changes nothing. A member's log says of a change of members
// that it holds only when something came after it: a last one that was killed before
// would ask those for their votes that are gone.
func (c *Replica) Seal(ctx context.Context) error {
	at := c.State.Position()
	_, err := c.Order(ctx, &order.Request{Settings: &entry.Settings{Version: max(at.Settings, 1), KeyRetentionMillis: at.KeyRetentionMillis}})
	if err != nil {
		return fmt.Errorf("order an entry after a change of members: %w", err)
	}
	return nil
}

// PendingBegin is what the log of a copy's group has yet to be told before anything else: after
// what the group begins. Nil: nothing.
func (rs *Set) PendingBegin(c *Replica) *entry.Begin {
	cat := rs.Catalog.Current()
	g, ok := cat.Group(c.Group)
	after := cat.BeginsAfter(c.Group)
	if !ok || g.Shard != c.Shard || cat.Format < engine.FormatBegin || after.Revision == 0 || c.State.Position().Revision != 0 {
		return nil
	}
	return &entry.Begin{Revision: after.Revision, Epoch: after.Epoch}
}

// BeginGroup tells it, and waits until it is told.
func (rs *Set) BeginGroup(ctx context.Context, c *Replica) error {
	b := rs.PendingBegin(c)
	if b == nil {
		return nil
	}
	if _, err := c.Order(ctx, &order.Request{Begin: b}); err != nil {
		return fmt.Errorf("have group %s begin after those that had its name: %w", c.Group, err)
	}
	return nil
}

// Execute runs one transaction on the group and returns its outcome, which is a
// commit: an abort is a *router.Problem. It is for the node's own transactions.
func (c *Replica) Execute(ctx context.Context, doc []byte) (outcome.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	fingerprint, err := value.Fingerprint(doc)
	if err != nil {
		return outcome.Outcome{}, err
	}
	r := order.Request{}
	r.Item.Fingerprint = fingerprint
	for {
		compiled := c.State.Compiled()
		if compiled == nil {
			return outcome.Outcome{}, errors.New("the group has no schema yet")
		}
		typed, refusal := program.ParseTransaction(doc, compiled)
		if refusal != nil {
			return outcome.Outcome{}, refusal
		}
		r.Item = entry.Item{ID: r.Item.ID, Fingerprint: fingerprint, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source}
		r.SchemaVersion = compiled.Version
		v, err := c.Order(ctx, &r)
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
			return v.Outcome, &router.Problem{Code: v.Outcome.Code, Group: c.Group, Step: v.Outcome.Step, Detail: v.Outcome.Message}
		}
		// The node reads the catalog next: its copy must have the change.
		return v.Outcome, c.State.WaitRevision(ctx, v.Outcome.Revision)
	}
}

// Assign orders an assignment under the epoch after last; false where another one
// came first.
func (c *Replica) Assign(ctx context.Context, last uint64, a entry.Assign) (committed bool, err error) {
	a.Epoch = last + 1
	v, err := c.Order(ctx, &order.Request{Assign: &a})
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
