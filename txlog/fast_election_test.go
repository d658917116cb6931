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
	synctest.Test(t, func(t *testing.T) {
		h, began := hostOf(2), time.Now()
		h.registry = withVoters(1, 2, 3)
		h.cfg.defaults()
		var asked []time.Duration
		h.transport = &transport{ctx: t.Context(), messages: func(b raftpb.MessageBatch) {
			if m := b.Requests[0]; m.Type == raftpb.TimeoutNow && m.Term == 4 && m.From == 3 && m.To == 2 {
				asked = append(asked, time.Since(began))
			}
		}}
		g, lost := h.groups[1], LeaderEvent{Replica: 3, Term: 4}
		g.leaders = &leaderFeed{now: lost}
		g.waiters.Add(1)
		g.campaignEarly(lost)
		h.transport.serving.Wait()
		if got, want := fmt.Sprint(asked), "[25ms 26ms 28ms 32ms 40ms 56ms]"; got != want {
			t.Errorf("the second follower is asked after %s, want %s", got, want)
		}
	})
}
