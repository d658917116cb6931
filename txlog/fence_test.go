package txlog_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/txlog"
	"lockstep/txlog/testkit/wait"
	"lockstep/txlog/txlogtest"
)

// startShard starts another group on the first n nodes.
func startShard(t *testing.T, c *txlogtest.Cluster, n int, shard uint64) (replicas []*txlog.Group) {
	t.Helper()
	members := map[uint64]txlog.NodeID{}
	for i := range n {
		members[uint64(i+1)] = c.ID(i)
	}
	for i := range n {
		g, err := c.Host(i).StartGroup(txlog.GroupConfig{Shard: shard, Replica: uint64(i + 1), Members: members, StateMachine: txlogtest.NewMachine(t.TempDir())})
		if err != nil {
			t.Fatal(err)
		}
		replicas = append(replicas, g)
	}
	return replicas
}

// wantWorking waits until a group commits an entry and each replica confirms a read.
func wantWorking(t *testing.T, c *txlogtest.Cluster, replicas []*txlog.Group) {
	t.Helper()
	c.Eventually("a commit", func() bool {
		for _, g := range replicas {
			result := make(chan txlog.Result, 1)
			if g.Propose([]byte("x"), func(r txlog.Result) { result <- r }) == nil {
				return wait.For(t, "a result", result) == txlog.Committed
			}
		}
		return false
	})
	for _, g := range replicas {
		if _, err := g.ReadIndex(c.Context()); err != nil {
			t.Fatal(err)
		}
	}
}

// wantFenced lets the read wait for patience, and checks the rest afterwards.
func wantFenced(t *testing.T, g *txlog.Group, patience time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if _, err := g.ReadIndex(ctx); !errors.Is(err, txlog.ErrNoLeader) {
		t.Errorf("a read behind the fence: %v", err)
	}
	if err := g.Propose([]byte("fenced"), nil); !errors.Is(err, txlog.ErrNotLeader) {
		t.Errorf("a proposal behind the fence: %v", err)
	}
	if node, _, known := g.Leader(); known || g.IsLeader() {
		t.Errorf("node %s leads behind the fence", node)
	}
}

func TestAFenceStopsItsGroupsUntilItOpens(t *testing.T) {
	t.Parallel()
	const other, later = txlogtest.Shard + 1, txlogtest.Shard + 2
	election := time.Duration(txlogtest.Calm().ElectionTicks) * txlogtest.Calm().Tick
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprint(n, " voters"), func(t *testing.T) {
			t.Parallel()
			c := txlogtest.Start(t, n, txlogtest.Options{})
			open := startShard(t, c, n, other)
			var early []*txlog.Group
			watched := make([]atomic.Pointer[txlog.LeaderEvent], n)
			for i := range n {
				early = append(early, c.Group(i))
				defer c.Group(i).Watch(func(e txlog.LeaderEvent) { watched[i].Store(&e) })()
			}
			wantWatched := func(leader bool) {
				t.Helper()
				for i := range watched {
					c.Eventually(fmt.Sprint("watchers to know a leader: ", leader), func() bool {
						e := watched[i].Load()
						return e != nil && (e.Replica != 0 || e.Leader != 0 || e.Self) == leader
					})
				}
			}
			wantWorking(t, c, early)
			wantWatched(true)

			for i := range n {
				c.Host(i).Fence(func(shard uint64) bool { return shard != other })
			}
			late := startShard(t, c, n, later)
			wantWatched(false)
			wantFenced(t, late[0], 3*election) // time for an election
			for i := range n {
				wantFenced(t, early[i], election/4)
				wantFenced(t, late[i], election/4)
				if applied, _ := late[i].Progress(); n > 1 && applied > uint64(n) { // it begins with an entry per member
					t.Errorf("entry %d was committed behind the fence", applied)
				}
			}
			wantWorking(t, c, open)
			wantWatched(false)

			for i := range n {
				c.Host(i).Fence(nil)
			}
			wantWorking(t, c, early)
			wantWorking(t, c, late)
			wantWatched(true)
		})
	}
}
