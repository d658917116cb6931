package repair

import (
	"context"
	"fmt"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
)

const (
	// settleWait is how long a deletion waits for transactions to end, and a repair for held rows.
	settleWait  = time.Second
	settlePause = 50 * time.Millisecond
)

// MayDelete refuses to delete a group that has a prepared part or coordinates an open transaction.
// A group without any answering copy may be deleted, because restoring it needs its name. The
// others then end their transactions among themselves, as they do if one begins after this check.
// barrier is the id of the deletion's own transaction, or "".
func (rp *Repairer) MayDelete(ctx context.Context, group, barrier string) error {
	cat := rp.Catalog.Current()
	if _, ok := cat.Group(group); !ok || cat.Format < engine.FormatServices {
		return nil
	}
	for giveUp := time.Now().Add(settleWait); ; process.Sleep(ctx, settlePause) {
		id, err := rp.askUnfinished(ctx, group, barrier)
		if err != nil || id == "" || id == barrier { // an earlier version doesn't pass over the barrier
			return ctx.Err()
		}
		if time.Now().After(giveUp) {
			return &api.Problem{Code: "in_doubt", Group: group, Detail: fmt.Sprintf("the group takes part in the unfinished transaction %q: let its caller commit or abort it, or wait until it ends; see lockstep status", id)}
		}
	}
}

func (rp *Repairer) askUnfinished(ctx context.Context, group, except string) (id string, err error) {
	if rp.Replicas.Serving(group) != nil {
		return rp.unfinished(ctx, group, except)
	}
	ctx, cancel := context.WithTimeout(ctx, 2*settleWait)
	defer cancel()
	err = rp.Remote.AskGroup(ctx, group, remote.Question{Op: OpUnfinished, Group: group, Document: except}, &id)
	return id, err
}

// unfinished returns the id of a transaction that still needs a local group, or "".
func (rp *Repairer) unfinished(ctx context.Context, group, except string) (string, error) {
	c, err := rp.local(group)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	_ = c.CatchUp(ctx) // without a majority, this replica's state is the best evidence
	v, err := c.State.View()
	if err != nil {
		return "", err
	}
	defer v.Close()
	prepared, err := v.Prepared()
	if err != nil {
		return "", err
	}
	for _, p := range prepared {
		if p.ID.Key != except {
			return p.ID.Key, nil
		}
	}
	open, err := v.Coordinated()
	for _, r := range open {
		if r.ID.Key != except {
			return r.ID.Key, nil
		}
	}
	return "", err
}
