package txlog_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/txlog"
	"lockstep/txlog/txlogtest"
)

// farAway is what a round trip to a distant replica takes.
const farAway = 40 * time.Millisecond

// addFar adds a replica without a vote. What the leader sends to it arrives after farAway.
func addFar(t *testing.T, c *txlogtest.Cluster) int {
	t.Helper()
	replica, node := c.Next()
	leader := c.Leader()
	if err := c.Group(leader).AddNonVoting(c.Context(), replica, node); err != nil {
		t.Fatal(err)
	}
	i := c.Join()
	// The new node tells its own address when it dials the leader, so that must happen first.
	if _, err := c.Group(i).ReadIndex(c.Context()); err != nil {
		t.Fatal(err)
	}
	delayTo(t, c, leader, i)
	return i
}

// delayTo makes what the leader sends to a node arrive after farAway.
func delayTo(t *testing.T, c *txlogtest.Cluster, leader, i int) {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	target := c.Peers(i).Addr()
	var dialled atomic.Bool
	go func() {
		for {
			from, err := listener.Accept()
			if err != nil {
				return
			}
			dialled.Store(true)
			go delay(from, target)
		}
	}()
	c.Peers(leader).Learn(uint64(c.ID(i)), listener.Addr().String())
	c.Eventually("the leader to take the long way", dialled.Load)
}

// delay passes a connection on, farAway later.
func delay(from net.Conn, target string) {
	defer from.Close()
	to, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer to.Close()
	go func() { _, _ = io.Copy(from, to); _ = from.Close() }()
	type piece struct {
		bytes string
		due   time.Time
	}
	pieces := make(chan piece, 4096)
	go func() {
		defer close(pieces)
		for buf := make([]byte, 256<<10); ; {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			pieces <- piece{string(buf[:n]), time.Now().Add(farAway)}
		}
	}()
	for p := range pieces {
		<-time.After(time.Until(p.due))
		_, _ = io.WriteString(to, p.bytes)
	}
}

// A distant replica without a vote executes nothing for a while. Its group goes on, and the replica
// takes only so much. Then it catches up and serves reads.
func TestAStuckNonVoterDoesNotStopItsGroup(t *testing.T) {
	t.Parallel()
	const large = 1 << 20
	var stuck sync.Mutex
	c := txlogtest.Start(t, 1, txlogtest.Options{Machine: func(node int, m *txlogtest.Machine) {
		if node == 1 {
			m.OnApply = func([]entry.Raw) error { stuck.Lock(); defer stuck.Unlock(); return nil }
		}
	}})
	far := addFar(t, c)
	c.Propose("first")
	c.Same(1)
	stuck.Lock()
	resume := sync.OnceFunc(stuck.Unlock)
	defer resume()
	waiting := func() int { _, n := c.Group(far).Progress(); return int(n) }
	for i := range txlog.MaxInMemoryBytes/large + 8 {
		c.Propose(strings.Repeat("x", large))
		if i < txlog.MaxInMemoryBytes/large/2 { // so that they don't wait in a queue, uncounted
			c.Eventually("the entry to arrive", func() bool { return waiting() > i })
		}
	}
	// The library reports a replica's memory once per election timeout.
	calm := txlogtest.Calm()
	for end := time.Now().Add(3 * time.Duration(calm.ElectionTicks) * calm.Tick); time.Now().Before(end); {
		c.Propose("small")
	}
	if n := waiting(); n*large > txlog.MaxInMemoryBytes {
		t.Errorf("the replica has taken %d entries that it can't execute", n)
	}
	// However long that takes, the leader keeps the log that the replica lacks.
	for range 3 {
		txlog.ExpireRetentions(c.Group(0))
		c.Eventually("the log to be retained", func() bool {
			applied, waiting := c.Group(far).Progress()
			return txlog.Retains(c.Group(0), applied+waiting+1)
		})
	}
	resume()
	if _, err := c.Group(far).ReadIndex(c.Context()); err != nil {
		t.Fatal(err)
	}
	if got, want := c.Machine(far).Len(), c.Machine(0).Len(); got != want {
		t.Errorf("%d entries of %d after a read index", got, want)
	}
}

// The log stays within its limit while a replica without a vote is stopped. It is then sent the state.
func TestAStoppedNonVoterDoesNotKeepTheLog(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{Host: func(_ int, cfg *txlog.Config) { cfg.LogBytes = 20_000 }})
	far := addFar(t, c)
	c.Propose("first")
	c.Same(1)
	if err := c.Host(far).StopGroup(c.Context(), txlogtest.Shard); err != nil {
		t.Fatal(err)
	}
	for range 200 {
		c.Propose(strings.Repeat("x", 1000))
	}
	c.Stop(far)
	c.Eventually("the log to be compacted", func() bool {
		c.Propose(strings.Repeat("y", 1000))
		first, err := c.Group(0).FirstEntry()
		return err == nil && first > 100
	})
	c.Restart(far)
	c.Same(c.Machine(0).Len())
	if c.Machine(far).Recoveries() == 0 {
		t.Error("the replica was not sent the state")
	}
}

// The library ignores a transfer to a replica without a vote, so Transfer would never end.
func TestANonVoterIsRefusedTheLeadership(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	far := addFar(t, c)
	if err := c.Group(0).Transfer(c.Context(), c.ID(far)); !errors.Is(err, txlog.ErrRefused) {
		t.Error(err)
	}
}

// Commits wait for a new voter, so its link must not finish a pause first.
func TestAPromotionEndsThePauses(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	replica, node := c.Next()
	addFar(t, c)
	ends, err := txlog.PauseEnds(c.Host(0))
	if err == nil {
		err = c.Group(0).Promote(c.Context(), replica, node)
	}
	if err != nil {
		t.Fatal(err)
	}
	c.Eventually("the pause to end", func() bool { return len(ends) > 0 })
}

func TestAHostForgetsTheFollowersOfARemovedGroup(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 1, txlogtest.Options{})
	addFar(t, c)
	leader := c.Host(0)
	if txlog.KnownFollowers(leader) == 0 {
		t.Fatal("the leader knows no follower")
	}
	if err := errors.Join(leader.StopGroup(c.Context(), txlogtest.Shard), leader.RemoveData(c.Context(), txlogtest.Shard, 1)); err != nil {
		t.Fatal(err)
	}
	if n := txlog.KnownFollowers(leader); n > 0 {
		t.Errorf("%d notes are left", n)
	}
}

// readAllTheTime keeps reads pending on a leader whose other voter is far away, until stop is called.
func readAllTheTime(t *testing.T, c *txlogtest.Cluster, leader int) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var readers sync.WaitGroup
	g := c.Group(leader)
	readers.Go(func() {
		for tick := time.Tick(farAway / 20); ctx.Err() == nil; <-tick {
			readers.Go(func() { _, _ = g.ReadIndex(ctx) })
		}
	})
	if _, err := g.ReadIndex(c.Context()); err != nil {
		t.Error(err)
	}
	return func() { cancel(); readers.Wait() }
}

// The library sends no heartbeats to a replica without a vote while a read is pending. After a
// restart in a group without writes, nothing else would tell that replica of its leader.
func TestARestartedNonVoterCatchesUpDuringReads(t *testing.T) {
	t.Parallel()
	for _, missed := range []int{0, 5} {
		t.Run(fmt.Sprint(missed, " entries missed"), func(t *testing.T) {
			t.Parallel()
			c := txlogtest.Start(t, 2, txlogtest.Options{})
			c.Propose("first")
			leader := c.Leader()
			replica, node := c.Next()
			if err := c.Group(leader).AddNonVoting(c.Context(), replica, node); err != nil {
				t.Fatal(err)
			}
			standby := c.Join()
			c.Same(1)
			delayTo(t, c, leader, 1-leader) // so that reads overlap
			c.Stop(standby)
			for range missed {
				c.Propose("missed")
			}
			defer readAllTheTime(t, c, leader)()
			c.Restart(standby)
			c.Eventually("the replica to find its leader", func() bool { _, _, ok := c.Group(standby).Leader(); return ok })
			c.Same(1 + missed)
		})
	}
}

// A read that is pending when the last other voter is removed stays pending for the whole term.
func TestNonVotersFollowAGroupThatShrankToOneVoter(t *testing.T) {
	t.Parallel()
	c := txlogtest.Start(t, 2, txlogtest.Options{})
	c.Propose("first")
	leader := c.Leader()
	delayTo(t, c, leader, 1-leader)
	stop := readAllTheTime(t, c, leader)
	err := c.Group(leader).Remove(c.Context(), c.Group(1-leader).Replica())
	stop()
	if err != nil {
		t.Fatal(err)
	}
	c.Stop(1 - leader)

	replica, node := c.Next()
	if err := c.Group(leader).AddNonVoting(c.Context(), replica, node); err != nil {
		t.Fatal(err)
	}
	c.Propose("sent before the replica runs")
	standby := c.Join()
	c.Same(2)

	// Only a heartbeat can tell it of its leader now.
	c.Stop(standby)
	c.Restart(standby)
	if _, err := c.Group(standby).ReadIndex(c.Context()); err != nil {
		t.Fatal(err)
	}
	c.Same(2)
}
