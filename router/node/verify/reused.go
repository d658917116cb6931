package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
	"lockstep/txlog/sleep"
)

// A replica that reuses data gives that up after reuseTries checkpoints without a comparison, which
// are reusePause apart.
const (
	reuseTries = 5
	reusePause = time.Second
)

// CheckReused compares a replica that has started from its predecessor's data with a voter, at a checkpoint
// of its own. If all contents are equal, the replica serves. Otherwise it has diverged like any other.
func (ver *Verifier) CheckReused(c *replica.Replica) {
	if !c.Unverified() {
		return
	}
	ctx, cancel := context.WithCancel(ver.Self.Ctx)
	defer cancel()
	ver.Self.Go(func() {
		defer cancel()
		select {
		case <-c.State.Closed():
		case <-ctx.Done():
		}
	})
	log := loglimit.Exempt(ver.Self.Log).With("group", c.Group, "replica", c.Log.Replica())
	for tries := 0; ctx.Err() == nil; sleep.For(ctx, reusePause) {
		p, err := orderOwnCheckpoint(ctx, c)
		if err != nil || ver.Self.Halted("compare "+c.Group) {
			continue // the replica is behind, or the group has no primary: LogProgress says that
		}
		if tries++; tries == 1 && c.Log.StateReceived() > 0 {
			log.Warn("a standby can't reuse the data of its predecessor, and was sent the whole state", "reason", "the primary's log no longer reached back to it")
		}
		finding, err := ver.compareWithVoters(ctx, c, p)
		if finding != nil {
			c.State.Reject(*finding)
			return
		}
		if err == nil {
			if err = c.Verified(); err == nil {
				log.Info("a standby's reused data matches the group's digests", "took", time.Since(c.Opened).Round(time.Millisecond))
				return
			}
		}
		if tries >= reuseTries && ctx.Err() == nil {
			log.Warn("a standby's reused data can't be compared, so its successor is sent the whole state", "reason", err)
			replacing, stop := context.WithTimeout(ctx, timing.CatalogWait)
			err = c.StartAnew(replacing)
			if stop(); err == nil {
				return
			}
		}
	}
}

// orderOwnCheckpoint waits until the replica has caught up, and then orders a checkpoint.
func orderOwnCheckpoint(ctx context.Context, c *replica.Replica) (*poll, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.MembersWait)
	defer cancel()
	members, err := c.Log.Members(ctx)
	if err != nil {
		return nil, err
	}
	p := &poll{checkpoint: checkpointID()}
	p.voters = slices.DeleteFunc(members.Members, func(m txlog.Member) bool { return !m.Voting || m.Witness || m.Replica == c.Log.Replica() })
	_, err = c.Order(ctx, &order.Request{Command: &entry.Checkpoint{ID: p.checkpoint, Contents: entry.ContentsAsked}})
	return p, err
}

// compareWithVoters asks one voter after the other, until one has this replica's digests. Each reads all its
// data for that, so the replicas of one switch begin with different ones. An error means that nothing is known.
func (ver *Verifier) compareWithVoters(ctx context.Context, c *replica.Replica, p *poll) (*partition.Finding, error) {
	if ver.Self.Halted("ask the voters of " + c.Group) {
		return nil, errHalted
	}
	ctx, cancel := context.WithTimeout(ctx, scrubLimit)
	defer cancel()
	var own digestSet
	var failed error
	computed, self := make(chan struct{}), c.Log.Replica()
	ver.Self.Go(func() {
		defer close(computed)
		own, failed = ver.awaitDigests(ctx, ver.Self.ID, digestQuestion{Group: c.Group, Checkpoint: p.checkpoint, Replica: self})
	})
	for i := range p.voters {
		m := p.voters[(int(self)+i)%len(p.voters)]
		d, err := ver.awaitDigests(ctx, m.Node, digestQuestion{Group: c.Group, Checkpoint: p.checkpoint, Replica: m.Replica})
		switch <-computed; {
		case failed != nil:
			return nil, failed
		case err != nil || d.unreadable != "":
			p.silent = append(p.silent, fmt.Errorf("replica %d: %w", m.Replica, cmp.Or(err, errors.New(d.unreadable))))
		case d == own:
			return nil, nil
		default:
			p.answers = append(p.answers, vote{m.Replica, m.Node, d})
		}
	}
	if len(p.answers) == 0 {
		return nil, fmt.Errorf("none of %d voters answered: %w", len(p.voters), errors.Join(p.silent...))
	}
	v := verdictFor(&p.answers[0], p.answers)
	v.Checkpoint = p.checkpoint
	f := &partition.Finding{Kind: partition.ByContent, Verdict: &v}
	f.Own = partition.Digests{Revision: own.revision, Running: parseDigest(own.running), HasContent: true, Content: parseDigest(own.content)}
	if own.unreadable != "" {
		f.Unreadable = errors.New(own.unreadable)
	} else if f.Own.Running != v.Running {
		f.Kind = partition.ByRunning
	}
	return f, nil
}

// awaitDigests gives a replica little time to reach the checkpoint, which it may have missed, and much to
// read its data. It doesn't poll, because replicas remember only the last checkpoints.
func (ver *Verifier) awaitDigests(ctx context.Context, at txlog.NodeID, q digestQuestion) (digestSet, error) {
	reaching, cancel := context.WithTimeout(ctx, silenceLimit)
	defer cancel()
	q.Soon = true
	a, err := ver.digestOf(reaching, at, q)
	if q.Soon = false; err == nil && a.Pending {
		a, err = ver.digestOf(ctx, at, q)
	}
	return digestSet{a.Revision, a.Running, a.Content, a.Unreadable}, err
}
