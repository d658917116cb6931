package supervisor

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
)

func TestOnlyOneJobOfAKindRuns(t *testing.T) {
	sup := New(Deps{Self: nodetest.Process(t)})
	var running atomic.Bool
	var started atomic.Int32
	for range 3 {
		sup.startJob(&running, time.Hour, func(ctx context.Context) {
			started.Add(1)
			<-ctx.Done()
		})
	}
	sup.Self.Cancel()
	sup.Self.Wait()
	if started.Load() != 1 || running.Load() {
		t.Errorf("%d jobs started and the flag is %v, want 1 and false", started.Load(), running.Load())
	}
}

func TestOnlyAHealthyReplicaIsAskedToLead(t *testing.T) {
	in := &policy.Input{Candidates: []policy.Candidate{
		{Node: policy.Node{Name: "healthy", Status: policy.Available}, Partition: &policy.Partition{}},
		{Node: policy.Node{Name: "slow", Status: policy.Available}, Partition: &policy.Partition{LagTime: time.Minute}},
		{Node: policy.Node{Name: "suspect", Status: policy.Suspect}, Partition: &policy.Partition{}},
	}}
	for node, want := range map[string]string{"healthy": "", "slow": "its copy is 1m0s behind", "suspect": "the node is suspect"} {
		if got := takeOverBlocker(in, node); got != want {
			t.Errorf("%s: %q, want %q", node, got, want)
		}
	}
}

// Shard 2 is in the catalog, shard 3 is still open on this node, and shard 4 is gone.
func TestOnlyTheHistoryOfDeletedGroupsIsRemoved(t *testing.T) {
	sup := New(Deps{Self: nodetest.Process(t), Dir: &datadir.Dir{Path: t.TempDir()}, Replicas: openShard{shard: 3}})
	if err := os.Mkdir(filepath.Join(sup.Dir.Path, historyDir), 0o700); err != nil {
		t.Fatal(err)
	}
	kept := map[uint64]bool{2: true, 3: true, 4: false}
	for shard := range kept {
		if err := os.WriteFile(sup.historyPath(shard), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sup.sweepHistory(&catalog.Catalog{}, nil) // an unread catalog removes nothing
	sup.sweepHistory(&catalog.Catalog{Version: 1, Groups: []catalog.Group{{Name: "bank", Shard: 2}}}, nil)
	for shard, want := range kept {
		if _, err := os.Stat(sup.historyPath(shard)); (err == nil) != want {
			t.Errorf("shard %d: %v, want kept=%v", shard, err, want)
		}
	}
}

type openShard struct {
	Replicas
	shard uint64
}

func (r openShard) All() []*replica.Replica { return []*replica.Replica{{Shard: r.shard}} }

func TestATaskMovesOnlyWhenItsHolderKnowsOrHasEnded(t *testing.T) {
	for name, c := range map[string]struct {
		status         supervision.Status
		reports, waits bool
	}{
		"it answers":                  {supervision.Status{State: supervision.Available}, true, false},
		"it refuses, but is heard":    {supervision.Status{State: supervision.Available}, false, true},
		"it refuses, and is silent":   {supervision.Status{State: supervision.Suspect, Code: supervision.CodeDown}, false, false},
		"it is silent within a lease": {supervision.Status{State: supervision.Unavailable, Code: supervision.CodeSilent, Age: time.Second}, true, true},
		"it is silent beyond a lease": {supervision.Status{State: supervision.Unavailable, Code: supervision.CodeSilent, Age: 2 * time.Second}, false, false},
	} {
		if got := mayStillRun(c.status, c.reports, 2*time.Second); got != c.waits {
			t.Errorf("%s: waits: %t", name, got)
		}
	}
}
