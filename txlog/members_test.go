package txlog_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// A replica is added without a vote, gets the state as a stream if the log no longer has all
// entries, is promoted, and votes.
func TestANewReplicaIsStreamedTheStateAndPromoted(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{Host: func(_ int, cfg *txlog.Config) {
		cfg.SnapshotEntries, cfg.KeepEntries = 40, 5
	}})
	filler := strings.Repeat("x", 100<<10) // 10 MB: several chunks of a stream
	for i := range 100 {
		c.Propose(fmt.Sprint(i, filler))
	}
	ctx := c.Context()
	replica, node := c.Next()
	g := c.Group(c.Leader())
	for range 2 { // each step can be repeated
		if err := g.AddNonVoting(ctx, replica, node); err != nil {
			t.Fatal(err)
		}
	}
	i := c.Join()
	c.Same(100)
	if c.Machine(i).Recoveries() == 0 {
		t.Fatal("the new replica was not sent the state")
	}
	for range 2 {
		if err := g.Promote(ctx, replica, node); err != nil {
			t.Fatal(err)
		}
	}
	m, err := c.Group(i).Members(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if have, ok := m.Find(replica); !ok || !have.Voting || have.Node != node || len(m.Members) != 4 {
		t.Fatalf("members %+v", m)
	}
	entries := 100
	for range 2 { // soon after the promotion, and after the next snapshot
		c.Crash(i)
		c.Restart(i) // still started with NonVoting, although it has a vote by now
		c.Eventually("the replica to know that it votes", func() bool { return txlog.Votes(c.Group(i)) })
		for range 60 {
			c.Propose("after the restart")
		}
		entries += 60
		c.Same(entries)
	}
	if err := c.Group(c.Leader()).Transfer(ctx, node); err != nil {
		t.Fatal(err)
	}
	c.Propose("led by the new one")
	c.Same(entries + 1)
}

// A removed replica can't come back, and invalid changes are refused.
func TestMembersAreRemovedForGood(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{})
	ctx := c.Context()
	leader := c.Leader()
	g := c.Group(leader)
	gone := (leader + 1) % 3
	for range 2 {
		if err := g.Remove(ctx, uint64(gone+1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := g.AddNonVoting(ctx, uint64(gone+1), c.ID(gone)); !errors.Is(err, txlog.ErrRefused) {
		t.Errorf("a removed id came back: %v", err)
	}
	if err := g.AddNonVoting(ctx, 9, c.ID(leader)); !errors.Is(err, txlog.ErrRefused) {
		t.Errorf("two replicas on one node: %v", err)
	}
	if err := g.Promote(ctx, 9, c.ID(gone)); !errors.Is(err, txlog.ErrRefused) {
		t.Errorf("promoting a replica that is not a member: %v", err)
	}
	if err := g.Transfer(ctx, 0xbad); !errors.Is(err, txlog.ErrRefused) {
		t.Errorf("transfer to a node without a replica: %v", err)
	}
	c.Propose("two are enough")
	for _, i := range []int{leader, (leader + 2) % 3} { // KnownVoters needs no majority
		c.Eventually("a replica to know by itself who votes", func() bool {
			voters, version := c.Group(i).KnownVoters()
			return version > 0 && len(voters) == 2 && !slices.Contains(voters, uint64(gone+1))
		})
	}
	// A new id on the same node is accepted once the old replica and its data are gone. The old
	// replica would stop by itself if it learned of its removal, but nobody sends it anything any
	// more.
	host := c.Host(gone)
	_ = host.StopGroup(ctx, txlogtest.Shard)
	c.Eventually("the removed replica to stop", func() bool { return c.Machine(gone).Closed() })
	if err := host.RemoveData(ctx, txlogtest.Shard, uint64(gone+1)); err != nil {
		t.Fatal(err)
	}
	if err := g.AddNonVoting(ctx, 9, c.ID(gone)); err != nil {
		t.Fatal(err)
	}
	machine := txlogtest.NewMachine(t.TempDir())
	if _, err := host.StartGroup(txlog.GroupConfig{
		Shard: txlogtest.Shard, Replica: 9, Join: true, NonVoting: true, StateMachine: machine,
	}); err != nil {
		t.Fatal(err)
	}
	c.Eventually("the new replica to catch up", func() bool { return machine.Len() == 1 })
}

// A change of leader drops the reads that are under way. Members must not wait for them.
func TestMembersAreReadWhileTheLeaderChanges(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{})
	c.Propose("x")
	ctx := c.Context()
	var readers sync.WaitGroup
	var done atomic.Bool
	for i := range 6 {
		readers.Go(func() {
			for !done.Load() {
				if m, err := c.Group(i % 3).Members(ctx); err != nil || len(m.Members) != 3 {
					t.Errorf("got %+v, %v", m, err)
					return
				}
			}
		})
	}
	defer readers.Wait()
	defer done.Store(true)
	for range 10 {
		leader := c.Leader()
		if err := c.Group(leader).Transfer(ctx, c.ID((leader+1)%3)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRequestsAboutMembersEndWithTheirDeadline(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 3, txlogtest.Options{})
	c.Propose("x")
	g := c.Group(c.Leader())
	for i := range uint64(16) {
		for _, ask := range []func(context.Context) error{
			func(ctx context.Context) error { _, err := g.Members(ctx); return err },
			func(ctx context.Context) error { return g.AddNonVoting(ctx, 100+i, txlog.NodeID(100+i)) },
		} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Duration(i)*time.Millisecond)
			if err := ask(ctx); err != nil && !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("within %d ms: %v", i, err)
			}
			cancel()
		}
	}
}

// A replica that forgot the removal would wait forever for the other's vote.
func TestTheLastVoterLeadsAfterAKill(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	g := c.Group(c.Leader())
	replica, node := c.Next()
	other := c.JoinWitness() // it can't become the leader and remove itself
	if err := errors.Join(g.AddWitness(c.Context(), replica, node), g.Remove(c.Context(), replica)); err != nil {
		t.Fatal(err)
	}
	c.Stop(other)
	txlog.LoseHeldCommit(g)
	c.Crash(0)
	c.Restart(0)
	c.Propose("alone")
}
