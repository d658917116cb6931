package txlog

import (
	"errors"
	"time"

	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/peer"
	"lockstep/txlog/system"
)

// If a leader's process is gone, its followers start elections at once, one after the other. A leader
// that is only slow, paused or cut off isn't treated this way. See txlog/RAFT.md.

// processGone reports whether an error of dialling means that the peer's process doesn't run.
func processGone(err error) bool {
	return system.Refused(err) || errors.Is(err, peer.ErrUnknownService)
}

// lost is called if the process of a peer that we were connected to is gone.
func (h *Host) lost(node NodeID) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	if h.closed {
		return
	}
	on := func(shard, replica uint64) bool {
		at, ok := h.registry.node(shard, replica)
		return ok && at == node
	}
	h.withheld.processEnded(func(key replicaKey) bool { return on(key.shard, key.replica) })
	h.grace.processEnded(node, time.Now())
	for _, g := range h.groups {
		if at := g.leaders.current(); at.Leader == node && node != h.cfg.NodeID && !g.witness && g.votes() && g.begin() {
			go g.campaignEarly(at)
		}
	}
}

// campaignEarly starts an election in which this replica is the candidate, unless another one wins
// first.
func (g *Group) campaignEarly(lost LeaderEvent) {
	defer g.waiters.Done()
	wait := time.NewTimer(time.Duration(g.host.registry.rank(g.id, g.replica, lost.Replica)) * g.host.election() / campaignShare)
	defer wait.Stop()
	for {
		at, changed := g.leaders.wait()
		if at.Replica != 0 && at != lost {
			return // there is a new leader
		}
		select {
		case <-wait.C:
			if !g.hasVotedAfter(lost.Term) {
				g.host.log().Info("the leader's process is gone; starting an election", "group", g.id, "leader", lost.Leader)
				g.host.transport.campaign(g.id, g.replica, lost.Replica, at.Term)
			}
			g.tickFaster(lost)
			return
		case <-changed:
		case <-g.stopping:
			return
		}
	}
}

// hasVotedAfter reports whether this replica backs a candidate of a later term. That one has probably won, and only its
// first message is late. Another election would depose it.
func (g *Group) hasVotedAfter(term uint64) bool {
	state := g.host.store.state(g.id, g.replica)
	return state.Term > term && state.Vote != 0
}

// tickFaster lets this replica's clock run twice as fast until there is a leader. An election can
// end without a winner, because hosts notice the loss at different times and two candidates may
// split the votes. All other rules of Raft still apply, so a leader that has won isn't disturbed.
// The library's timeouts of requests depend on its real ticks, and these extra ones don't count. A
// request that begins before the next real tick may end as Unknown.
func (g *Group) tickFaster(lost LeaderEvent) {
	tick := time.NewTicker(g.host.ticks(1))
	defer tick.Stop()
	for range 2 * g.host.cfg.Profile.ElectionTicks {
		select {
		case <-tick.C:
		case <-g.stopping:
			return
		}
		if at := g.leaders.current(); at.Replica != 0 && at != lost {
			return
		}
		g.host.transport.tick(g.id, g.replica)
	}
}

// tick gives a replica on this host an extra tick.
func (t *transport) tick(shard, replica uint64) {
	if t.begin() {
		t.deliver(t.own(raftpb.Message{Type: raftpb.LocalTick, ShardID: shard, To: replica, From: replica}))
		t.serving.Done()
	}
}

// campaign gives a replica on this host the message with which a leader asks its successor to start
// an election.
func (t *transport) campaign(shard, replica, leader, term uint64) {
	t.timeoutNow(raftpb.Message{
		Type: raftpb.TimeoutNow, ShardID: shard, To: replica, From: leader, Term: term,
	}, 0)
}

// own makes a batch like those of peers.
func (t *transport) own(m ...raftpb.Message) raftpb.MessageBatch {
	return raftpb.MessageBatch{Requests: m, DeploymentId: t.deployment, BinVer: raftio.TransportBinVersion}
}

// timeoutNow delivers a TimeoutNow message, and repeats it a few times within the next
// milliseconds. The library ignores the message while the replica has committed entries that it
// hasn't applied, which is nearly always the case under load. But the leader that asked for the
// transfer accepts no proposals until the successor has won or an election timeout has passed. A
// message that arrives late has an old term and is ignored.
func (t *transport) timeoutNow(m raftpb.Message, first time.Duration) {
	if !t.begin() {
		return
	}
	go func() {
		defer t.serving.Done()
		for wait, n := first, 0; n < timeoutNowTimes; n++ {
			timer := time.NewTimer(wait)
			select {
			case <-timer.C:
			case <-t.ctx.Done():
				timer.Stop()
				return
			}
			t.deliver(t.own(m))
			wait = max(time.Millisecond, 2*wait)
		}
	}()
}
