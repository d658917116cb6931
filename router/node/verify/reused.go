package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockstep/engine"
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
// of its own. If their digests are equal, the replica serves. Otherwise it has diverged like any other.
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
				what := "contents"
				if p.contents == entry.ContentsNone {
					what = "writes"
				}
				log.Info("a standby's reused data matches the group's digests", "compared", what, "took", time.Since(c.Opened).Round(time.Millisecond))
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

// reuseContents decides what a comparison must cover. The running digest proves that the replica has the
// group's history, and the store's checksums that it reads what was written. Only a scrub finds more. A replica
// that continues a serving one can wait for the next, like all others, so its demotion takes no longer with more data.
//
// Other data is read completely. Nobody knows what happened to it while it was out of service, and its
// predecessor may have left before a verdict against it.
func reuseContents(continues bool, j engine.Judged) entry.Contents {
	if continues && j.Held == nil && (j.Content == nil || len(j.Content.Differed) == 0) {
		return entry.ContentsNone
	}
	return entry.ContentsAsked
}

// orderOwnCheckpoint waits until the replica has caught up, and then orders a checkpoint.
func orderOwnCheckpoint(ctx context.Context, c *replica.Replica) (*poll, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.MembersWait)
	defer cancel()
	members, err := c.Log.Members(ctx)
	if err != nil {
		return nil, err
	}
	p := &poll{checkpoint: checkpointID(), contents: reuseContents(c.Continues(), c.State.Judged())}
	p.voters = slices.DeleteFunc(members.Members, func(m txlog.Member) bool { return !m.Voting || m.Witness || m.Replica == c.Log.Replica() })
	_, err = c.Order(ctx, &order.Request{Command: &entry.Checkpoint{ID: p.checkpoint, Contents: p.contents}})
	return p, err
}

// compareWithVoters asks one voter after the other, until one has this replica's digests. Each may read all
// its data for that, so the replicas of one switch begin with different ones. An error means that nothing is known.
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
	f.Own = partition.Digests{Revision: own.revision, Running: parseDigest(own.running), HasContent: p.contents != entry.ContentsNone, Content: parseDigest(own.content)}
	if own.unreadable != "" {
		f.Unreadable = errors.New(own.unreadable)
	} else if f.Own.Running != v.Running || !f.Own.HasContent {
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
