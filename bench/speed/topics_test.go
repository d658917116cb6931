package speed

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

func TestSlowMessagesSurviveKills(t *testing.T) {
	r, err := RunTopics(benchtest.Context(t), TopicsConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"}, Connections: 4,
		Messages: 4000, Kills: 2, Lease: time.Second, Repeat: 1, Duration: 200 * time.Millisecond, Backlog: 1050,
	})
	if err != nil {
		t.Fatal(err)
	}
	last := r.Backlog[len(r.Backlog)-1]
	if r.Abandoned == 0 || int64(r.Repeated) < r.Abandoned || r.Appends <= 0 || last.Waiting != 1050 || min(last.Topic, last.Memory, last.Disk) <= 0 {
		t.Errorf("got %+v, %+v, %+v", r.Deliveries, r.AppendRate, r.Backlog)
	}
}

func TestALargeBacklogHasTimeToBeVerified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), cluster.StartTime)
		defer cancel()
		slow := func(ctx context.Context, _ string, _ time.Duration) (*client.Verification, error) {
			await.Sleep(ctx, 2*await.ProbeTime)
			return &client.Verification{}, ctx.Err()
		}
		if err := awaitOpenCopies(ctx, slow, "bench"); err != nil {
			t.Error(err)
		}
	})
}
