package repair

import (
	"context"
	"errors"
	"slices"
	"time"

	"lockstep/engine/across/coordinator"
	"lockstep/router/node/across"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
)

// A search makes each group ban the recovered group's former incarnations: see coordinator.Ban. The catalog can lose
// that recovery later. The former incarnation is then the real one again, and its ban must end.

// banPatience is how long a primary's catalog must contradict a ban. A node whose catalog is merely outdated hears of
// the newer one much sooner.
const banPatience = 10 * time.Second

// ban returns what the other groups must know of the inquiry's recoveries.
func (in *inquiry) ban() coordinator.Ban {
	var lastLost uint64
	for _, kept := range in.Kept {
		lastLost = max(lastLost, in.lastLostAfter(kept))
	}
	// lastLost is an estimate from the catalog. A ban above the present revision would refuse new parts.
	return coordinator.Ban{Group: in.Group, Incarnation: in.Incarnation, Revision: min(lastLost, in.Revision)}
}

func (rp *Repairer) watchBans(c *replica.Replica) {
	review := banReview{Repairer: rp, replica: c}
	for ; rp.isOpen(c); process.Sleep(rp.Self.Ctx, idlePause) {
		if err := review.step(rp.Self.Ctx); err != nil && rp.isOpen(c) {
			rp.Self.Log.Info("a group can't review which recovered groups it shuts out; retrying", "group", c.Group, "reason", err)
		}
	}
}

// banReview lifts the bans that the catalog contradicts. Only one goroutine uses it.
type banReview struct {
	*Repairer
	replica *replica.Replica
	// since is when this node, as the primary, first saw a contradiction. It is zero while there is none.
	since time.Time
}

func (b *banReview) step(ctx context.Context) error {
	outdated, err := b.outdated()
	switch {
	case err != nil || len(outdated) == 0:
		b.since = time.Time{}
		return err
	case b.since.IsZero():
		b.since = time.Now()
		return nil
	case time.Since(b.since) < banPatience:
		return nil
	}
	return b.lift(ctx)
}

// outdated returns the bans that this node's catalog contradicts, if this node is the primary.
func (b *banReview) outdated() ([]coordinator.Ban, error) {
	if !b.replica.Log.IsLeader() {
		return nil, nil
	}
	v, err := b.replica.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	bans, err := v.Bans()
	cat := b.Catalog.Current()
	return slices.DeleteFunc(bans, func(ban coordinator.Ban) bool { return confirms(cat, ban) }), err
}

func confirms(cat *catalog.Catalog, ban coordinator.Ban) bool {
	g, exists := cat.Group(ban.Group.Name)
	return exists && across.Identity(g) == ban.Group && g.Incarnation >= ban.Incarnation
}

func (b *banReview) lift(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settleWait)
	defer cancel()
	if err := b.Updates.CatchUp(ctx); err != nil {
		return err
	}
	outdated, err := b.outdated()
	for _, ban := range outdated {
		_, failed := b.replica.Operate(ctx, coordinator.Ban{Group: ban.Group}.Operation())
		err = errors.Join(err, failed)
	}
	return err
}
