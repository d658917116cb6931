package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/stats"
	"lockstep/bench/wire"
	"lockstep/router/api"
	"lockstep/router/client"
)

const (
	// failoverGoalSeconds is the goal for the time from a site's loss to a write in every group.
	failoverGoalSeconds = 15
	// silenceGoalMillis is the goal for the time from a link's return to the last answer from old data.
	silenceGoalMillis = 5000
)

// tearTime is long enough for the standby to learn that an entry is committed.
const tearTime = 600 * time.Millisecond

// takeover is the state of a scenario in which west takes over from east.
type takeover struct {
	*twoSites
	clients *siteClients
	eras    eras
	stayed  check.Finding // votes that aren't in west

	oldEpoch, newEpoch           uint64 // of the task
	planned, writable, completed time.Time
}

// newTakeover creates the groups and a task.
func (s *twoSites) newTakeover(ctx context.Context) (*takeover, error) {
	c := s.cluster
	groups := []string{c.Group}
	for i := 2; i <= s.Groups; i++ {
		groups = append(groups, fmt.Sprintf("%s-%d", c.Group, i))
		s.Progress("creating " + groups[i-1])
		if _, err := c.EnsureGroup(ctx, groups[i-1], s.Cluster.Schema); err != nil {
			return nil, err
		}
	}
	if err := (&payments{cluster: c, groups: groups}).prepare(ctx); err != nil {
		return nil, err
	}
	if err := (&taskHolders{cluster: c, task: siteTask}).prepare(ctx); err != nil {
		return nil, err
	}
	task, err := s.awaitHolder(ctx, s.east)
	if err != nil {
		return nil, err
	}
	t := &takeover{twoSites: s, clients: &siteClients{cluster: c, groups: groups, seed: s.Seed}, oldEpoch: task.Epoch}
	return t, s.awaitStandby(ctx)
}

// underLoad runs clients in east, first for a time and then as long as f runs.
func (t *takeover) underLoad(ctx context.Context, f func(context.Context) error) error {
	return await.Beside(ctx, t.clients.at(t.east, singleWrite, singleWrite, acrossWrite, acrossWrite, linearizableRead), func(ctx context.Context) error {
		if err := t.pass(ctx, "transfers in east"); err != nil {
			return err
		}
		if err := t.clients.await(ctx, "a transfer across groups commits", func(c *siteCall) bool { return c.kind == acrossWrite }); err != nil {
			return err
		}
		return f(ctx)
	})
}

// failover kills all nodes of the active site under load, and lets the standby take over.
func (s *twoSites) failover(ctx context.Context) (check.Results, error) {
	t, err := s.newTakeover(ctx)
	if err != nil {
		return nil, err
	}
	var killed time.Time
	err = t.underLoad(ctx, func(context.Context) error {
		killed = time.Now()
		s.cluster.Kill(s.east.nodes...)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if err := t.takeOver(ctx); err != nil {
		return nil, err
	}
	s.note("groups", float64(s.Groups), "groups")
	s.note("from the kill to the plan", t.planned.Sub(killed).Seconds(), "s")
	s.note("from the kill to a write in every group", t.writable.Sub(killed).Seconds(), "s").atMost(failoverGoalSeconds)
	s.note("from the kill to the command's end", t.completed.Sub(killed).Seconds(), "s")
	return t.audit(ctx, t.planned)
}

// takeOver does what lockstep site failover --yes does, and writes to each group as soon as it can.
func (t *takeover) takeOver(ctx context.Context) error {
	if err := t.cluster.Use(t.west.nodes...); err != nil {
		return err
	}
	t.Progress("failing over to west")
	operator, err := t.cluster.ClientOf(t.west.nodes[0].HTTP)
	if err != nil {
		return err
	}
	defer operator.Close()
	ctx, cancel := t.limit(ctx)
	defer cancel()
	var plan api.FailoverPlan
	err = await.Until(ctx, "a failover is offered", func(context.Context) error {
		doc, err := operator.FailoverPlan(ctx, t.west.name) // it asks the silent nodes, which takes longer than a probe
		if err != nil {
			return err
		}
		return json.Unmarshal(doc, &plan)
	})
	if err != nil {
		return err
	}
	t.planned = time.Now()
	groups := t.clients.groups
	first := make([]siteCall, len(groups))
	g, running := errgroup.WithContext(ctx)
	g.Go(func() error {
		defer func() { t.completed = time.Now() }()
		return t.order(running, "failing over", func(ctx context.Context) (json.RawMessage, error) {
			return operator.FailoverWith(ctx, t.west.name, plan.Token, client.RecoverOptions{By: "bench", ReviveAccess: true})
		})
	})
	for i, group := range groups {
		g.Go(func() error {
			return await.Until(running, group+" takes a write", func(ctx context.Context) (err error) {
				first[i], err = t.clients.send(ctx, t.cluster.Client(), siteCall{kind: singleWrite, groups: []string{group}}, 0)
				return err
			})
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	t.eras = eras{kept: map[string]uint64{}, first: map[string]uint64{}}
	for _, kept := range plan.Groups {
		t.eras.kept[kept.Group] = kept.Revision
	}
	for i, call := range first {
		t.eras.first[groups[i]] = call.revisions[0]
	}
	t.writable = slices.MaxFunc(first, func(a, b siteCall) int { return a.answered.Compare(b.answered) }).answered
	if err := t.checkVotes(ctx, t.west, "after the failover", &t.stayed); err != nil {
		return err
	}
	task, err := t.awaitHolder(ctx, t.west)
	if err == nil {
		t.newEpoch = task.Epoch
	}
	return err
}

// oldSiteReturns starts the lost site again after a failover: first alone, then connected.
func (s *twoSites) oldSiteReturns(ctx context.Context) (check.Results, error) {
	t, err := s.newTakeover(ctx)
	if err != nil {
		return nil, err
	}
	err = t.underLoad(ctx, func(ctx context.Context) error {
		defer s.cluster.Kill(s.east.nodes...)
		if err := t.tear(ctx); err != nil {
			return err
		}
		s.cut() // so that east has data that it must give up
		cut := time.Now()
		return t.clients.await(ctx, "east commits alone", func(c *siteCall) bool { return c.kind == singleWrite && c.sent.After(cut) })
	})
	if err != nil {
		return nil, err
	}
	if err := t.takeOver(ctx); err != nil {
		return nil, err
	}
	started := time.Now()
	if err := fault.Start(s.cluster, s.east.nodes...); err != nil {
		return nil, err
	}
	var connected time.Time
	err = await.Beside(ctx, t.clients.at(s.east, singleWrite, acrossWrite, linearizableRead), func(ctx context.Context) error {
		if _, err := t.awaitKnown(ctx); err != nil {
			return err
		}
		if err := s.pass(ctx, "east runs alone"); err != nil {
			return err
		}
		connected = time.Now()
		s.connect()
		return t.rejoin(ctx, connected)
	})
	if err != nil {
		return nil, err
	}
	since := map[string]time.Time{}
	for _, n := range s.east.nodes {
		since[n.Name] = started
	}
	return t.auditOldSite(ctx, since, connected)
}

// tear cuts off the first group's primary before the second group's, so that the standby gets only
// one part of some transfers. A site that fails at one instant rarely leaves such a transfer.
func (t *takeover) tear(ctx context.Context) error {
	c, groups := t.cluster, t.clients.groups[:2]
	for i, group := range groups {
		err := t.order(ctx, "moving the primary of "+group, func(ctx context.Context) (json.RawMessage, error) {
			_, err := c.Client().HandOver(ctx, group, t.east.nodes[i].Name)
			return nil, err
		})
		if err != nil {
			return err
		}
	}
	for i := range t.west.nodes {
		c.Wire().Between(1, len(t.east.nodes)+i+1, wire.Condition{Cut: true})
	}
	cut := time.Now()
	err := t.clients.await(ctx, "a transfer between "+strings.Join(groups, " and ")+" commits", func(call *siteCall) bool {
		return call.sent.After(cut) && slices.Contains(call.groups, groups[0]) && slices.Contains(call.groups, groups[1])
	})
	await.Sleep(ctx, t.RoundTrip+tearTime)
	return err
}

// cutOff fails over while the active site is only cut off and keeps running. Then the sites meet.
func (s *twoSites) cutOff(ctx context.Context) (check.Results, error) {
	t, err := s.newTakeover(ctx)
	if err != nil {
		return nil, err
	}
	var connected time.Time
	var knew map[string]time.Time
	err = t.underLoad(ctx, func(ctx context.Context) (err error) {
		cut := time.Now()
		s.cut()
		if err := t.takeOver(ctx); err != nil {
			return err
		}
		s.note("from the cut to a write in every group", t.writable.Sub(cut).Seconds(), "s")
		if err := s.pass(ctx, "both sites take writes"); err != nil {
			return err
		}
		err = t.clients.await(ctx, "east commits after the failover", func(c *siteCall) bool { return s.east.has(c.node) && c.sent.After(t.writable) })
		if err != nil {
			return err
		}
		connected = time.Now()
		s.connect()
		if knew, err = t.awaitKnown(ctx); err != nil {
			return err
		}
		return t.rejoin(ctx, connected)
	})
	if err != nil {
		return nil, err
	}
	last := connected
	for _, call := range t.clients.calls {
		if t.eras.old(&call) && call.answered.After(last) {
			last = call.answered
		}
	}
	s.note("from the link's return to the last answer from old data", stats.Millis(last.Sub(connected)), "ms").below(silenceGoalMillis)
	return t.auditOldSite(ctx, knew, connected)
}

// awaitKnown waits until each node of east says that it is fenced, or that there was a failover. It
// returns when each first said so.
func (t *takeover) awaitKnown(ctx context.Context) (map[string]time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	times := make([]time.Time, len(t.east.nodes))
	g, ctx := errgroup.WithContext(ctx)
	for i, n := range t.east.nodes {
		g.Go(func() error {
			one, err := t.cluster.NewClient(client.Config{Servers: []string{n.HTTP}})
			if err != nil {
				return err
			}
			defer one.Close()
			return await.Until(ctx, n.Name+" is fenced", func(ctx context.Context) error {
				status, err := siteStatus(ctx, one)
				if times[i] = time.Now(); err == nil && status.Fenced == "" && status.Failovers == 0 {
					err = fmt.Errorf("it says that site %s is active", status.Active)
				}
				return err
			})
		})
	}
	err := g.Wait()
	known := map[string]time.Time{}
	for i, n := range t.east.nodes {
		known[n.Name] = times[i]
	}
	return known, err
}

// rejoin waits until east is the standby, and each of its nodes forwards writes.
func (t *takeover) rejoin(ctx context.Context, connected time.Time) error {
	if err := t.awaitStandby(ctx); err != nil {
		return err
	}
	t.note("from the link's return until east is the standby", time.Since(connected).Seconds(), "s")
	for _, n := range t.east.nodes {
		err := t.clients.await(ctx, n.Name+" forwards a write", func(c *siteCall) bool { return c.node == n.Name && c.kind == singleWrite && !t.eras.old(c) })
		if err != nil {
			return err
		}
	}
	return nil
}

// auditOldSite is audit for an old site that has returned. since is when each of its nodes had to stop.
func (t *takeover) auditOldSite(ctx context.Context, since map[string]time.Time, connected time.Time) (check.Results, error) {
	checks, err := t.audit(ctx, connected)
	if err != nil {
		return nil, err
	}
	equal, err := t.checkAllCopies(ctx, t.clients.groups...)
	return append(checks, t.eras.checkSilent(t.clients.calls, since), equal), err
}
