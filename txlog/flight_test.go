package txlog

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/peer"
	"lockstep/txlog/testkit/wait"
)

// behindMessage has one committed entry of a MiB.
func behindMessage(to, index uint64) *raftpb.Message {
	return &raftpb.Message{Type: raftpb.Replicate, ShardID: 1, From: 1, To: to, Term: 1, LogIndex: index - 1, Commit: 100,
		Entries: []raftpb.Entry{{Index: index, Cmd: make([]byte, 1<<20)}}}
}

func TestEntriesOnTheirWayAreNotSentAgain(t *testing.T) {
	var f flight
	now := time.Now()
	if f.send(behindMessage(2, 5), now) || !f.send(behindMessage(2, 5), now) {
		t.Error("only the second message should be a repeat")
	}
	if f.send(behindMessage(2, 5), now.Add(2*flightTime)) {
		t.Error("entries that nobody confirms are never sent again")
	}
	for what, answer := range map[string]raftpb.Message{"rejected": {Reject: true, LogIndex: 4}, "refused": {LogIndex: 4, LogTerm: refusesEntries}} {
		if f.answer(&answer, now); f.send(behindMessage(2, 5), now) {
			t.Errorf("%s entries are not sent again", what)
		}
	}
}

func TestAFollowerIsSentNoMoreThanItsWindow(t *testing.T) {
	w := newWithholding(time.Second)
	w.votes = func(replicaKey) bool { return false }
	next := uint64(1)
	for ; w.hasRoom(1, next) && next < 50; next++ {
		w.sent(behindMessage(2, next))
	}
	if sent := (next - 1) << 20; sent != flightBytes {
		t.Errorf("%d bytes are on their way", sent)
	}
	if !w.hasRoom(1, 2) {
		t.Error("another follower must wait too")
	}
	w.heard([]raftpb.Message{{Type: raftpb.ReplicateResp, ShardID: 1, From: 2, To: 1, Term: 1, LogIndex: 1}})
	if !w.hasRoom(1, next) {
		t.Error("a confirmation makes no room")
	}
}

func TestOnlyVotersGetMoreWhileCommitsWait(t *testing.T) {
	now := time.Now()
	p := pace{last: 9, commit: 8, committed: now.Add(-2 * strainTime), at: now, read: now.Add(-time.Second)}
	if !p.strained(now) || p.earn(now, false) != 0 {
		t.Errorf("a replica without a vote may read %d bytes", p.left)
	}
	if p.earn(now, true) != behindBytes {
		t.Errorf("a voter may read only %d bytes", p.left)
	}
	if p.left, p.read = 0, now; !p.inBurst(now) || p.earn(now, true) != 0 {
		t.Error("each answer of a burst gets a new allowance")
	}
}

func TestALinkDropsARepeat(t *testing.T) {
	l := &link{transport: &transport{transportFactory: transportFactory{withheld: newWithholding(time.Second)}}, closed: true}
	synctest.Test(t, func(t *testing.T) {
		batch := raftpb.MessageBatch{Requests: []raftpb.Message{*behindMessage(2, 5), *behindMessage(2, 5)}}
		l.transport.withheld.saved[replicaKey{1, 1}] = 100
		if l.withhold(&batch); len(batch.Requests) != 1 {
			t.Errorf("%d messages are sent", len(batch.Requests))
		}
	})
}

// The library asks with the entry after the lost ones, and goes back when the follower rejects that.
func TestLostEntriesAreSentAgainAtOnce(t *testing.T) {
	var f flight
	now := time.Now()
	f.send(behindMessage(2, 5), now)
	if f.answer(&raftpb.Message{Reject: true, LogIndex: 5}, now); f.send(behindMessage(2, 5), now) {
		t.Error("they count as a repeat")
	}
}

// twoNetworks opens the networks of nodes 1 and 2. The first can dial the second.
func twoNetworks(t *testing.T) (networks [2]*peer.Network) {
	for i := range networks {
		n, err := peer.Open(peer.Config{Listen: "127.0.0.1:0", Self: uint64(i + 1), Cluster: peer.ClusterID{1}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Close)
		networks[i] = n
	}
	networks[0].Learn(2, networks[1].Addr())
	return networks
}

func TestEntriesAreNotOnTheirWayAfterTheConnectionHasEnded(t *testing.T) {
	const service = 9
	networks := twoNetworks(t)
	w := newWithholding(time.Second)
	w.sent(behindMessage(2, 5))
	tr := &transport{transportFactory: transportFactory{peers: networks[0], service: service, withheld: w, log: slog.New(slog.DiscardHandler), lost: func(NodeID) {}}, ctx: t.Context()}
	l := &link{transport: tr, node: 2}
	defer tr.serving.Wait()
	defer l.Close()
	networks[1].Handle(service, func(_ uint64, c *peer.Conn) { _ = c.Close() })
	wait.Until(t, "the entries are forgotten", func() (int, bool) {
		l.connection()
		w.mu.Lock()
		defer w.mu.Unlock()
		parts := len(w.copies[replicaKey{1, 2}].flight.parts)
		return parts, parts == 0
	})
}

func TestAVoterDoesNotWaitForTheWindowOfAnother(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWithholding(time.Second)
		w.votes = withVoters(1, 3).votes
		for index := range uint64(4) {
			w.sent(behindMessage(2, index+1))
		}
		w.copies[replicaKey{1, 3}] = &follower{term: 1, acked: 4}
		if !w.hasRoom(1, 5) {
			t.Error("a voter that lacks the next entry must wait for a replica without a vote")
		}
	})
}

func TestAWitnessIsAssumedUnlessANonVoterLacksTheEntry(t *testing.T) {
	w := newWithholding(time.Second)
	w.votes = withVoters(1, 2).votes
	w.copies[replicaKey{1, 2}], w.copies[replicaKey{1, 3}] = &follower{term: 1, acked: 9}, &follower{term: 1, acked: 5}
	for index, want := range map[uint64]bool{5: true, 6: false, 10: true} {
		if got := w.voterLacks(1, index); got != want {
			t.Errorf("a voter may lack entry %d: %t", index, got)
		}
	}
}

func TestReadsForNonVotersSlowDownWhileCommitsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := wrap(sized{each: 100})
		s.forFollower = func(uint64, uint64, uint64) bool { return true }
		s.voterLacks = func(uint64, uint64) bool { return false }
		s.prepareUpdate(&update(raftpb.State{Commit: 8}, 9)[0])
		for _, c := range []struct {
			after time.Duration
			want  int
		}{{2 * strainTime, 4}, {strainTime / 2, 0}, {strainTime / 2, 4}} {
			<-time.After(c.after)
			if n := library(t, s, 1, 5); n != c.want {
				t.Errorf("%v after the last try, %d entries are read, want %d", c.after, n, c.want)
			}
		}
	})
}

func TestAStateForANonVoterWaitsWhileCommitsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &Host{registry: withVoters(1, 2), store: wrap(nil)}
		h.store.prepareUpdate(&update(raftpb.State{Commit: 8}, 9)[0])
		<-time.After(2 * strainTime)
		tr := &transport{transportFactory: transportFactory{yields: h.yields}, ctx: t.Context()}
		for to, want := range map[uint64]time.Duration{2: 0, 3: time.Second} {
			began := time.Now()
			if tr.yield(&raftpb.Chunk{ShardID: 1, From: 1, ReplicaID: to}); time.Since(began) != want {
				t.Errorf("a chunk for replica %d waits %v, want %v", to, time.Since(began), want)
			}
		}
	})
}
