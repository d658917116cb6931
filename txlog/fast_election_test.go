package txlog

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// A replica's clock runs twice as fast until there is a leader.
func TestTheClockRunsFasterUntilThereIsALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lost := LeaderEvent{Leader: 7, Replica: 2, Term: 3}
		g := &Group{id: 1, replica: 3, leaders: newLeaderFeed(), stopping: make(chan struct{})}
		defer g.leaders.close()
		g.leaders.post(lost)
		ticks := 0
		host := &transport{ctx: context.Background(), messages: func(b raftpb.MessageBatch) {
			if m := b.Requests[0]; m.Type != raftpb.LocalTick || m.To != 3 {
				t.Errorf("the library gets %v", m)
			}
			ticks++
			if ticks == 5 {
				g.leaders.post(LeaderEvent{Leader: 8, Replica: 4, Term: 4})
			}
		}}
		g.host = &Host{cfg: Config{Profile: LAN()}, transport: host}
		g.tickFaster(lost)
		if ticks != 5 {
			t.Errorf("%d ticks, but there has been a leader since the fifth", ticks)
		}
		g.leaders.post(LeaderEvent{Term: 5})
		g.tickFaster(lost)
		if most := int(2*LAN().ElectionTicks) + 5; ticks != most {
			t.Errorf("%d ticks without a leader, want %d at most", ticks, most)
		}
	})
}

// The invented TimeoutNow and its repeats keep their term, so they can't depose the leader of a later one.
func TestFollowersOfAKilledLeaderCampaignInTurn(t *testing.T) {
	const inTurn = "[25ms 26ms 28ms 32ms 40ms 56ms]"
	for name, c := range map[string]struct {
		state raftpb.State
		want  string
	}{
		"has heard nothing":       {raftpb.State{Term: 4, Vote: 3}, inTurn},
		"has refused the first":   {raftpb.State{Term: 5}, inTurn},
		"has voted for the first": {raftpb.State{Term: 5, Vote: 1}, "[]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			h, began := hostOf(2), time.Now()
			h.registry = withVoters(1, 2, 3)
			h.store = &logStore{replicas: map[replicaKey]*hardState{{1, 2}: {written: c.state}}}
			h.cfg.defaults()
			var asked []time.Duration
			h.transport = &transport{ctx: t.Context(), messages: func(b raftpb.MessageBatch) {
				if m := b.Requests[0]; m.Type == raftpb.TimeoutNow && m.Term == c.state.Term && m.From == 3 && m.To == 2 {
					asked = append(asked, time.Since(began))
				}
			}}
			g := h.groups[1]
			g.leaders = &leaderFeed{now: LeaderEvent{Term: c.state.Term}}
			g.waiters.Add(1)
			g.campaignEarly(LeaderEvent{Replica: 3, Term: 4})
			h.transport.serving.Wait()
			if got := fmt.Sprint(asked); got != c.want {
				t.Errorf("the second follower %s, and is asked after %s, want %s", name, got, c.want)
			}
		})
	}
}
