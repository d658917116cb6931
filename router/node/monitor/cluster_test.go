package monitor

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/mirror"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
	"lockstep/router/node/rollout"
	"lockstep/router/tasks"
)

// plainHooks have no list of services, like those of a program that connects the parts itself.
type plainHooks struct{ *afterFailover }

func (plainHooks) ClusterFormat() uint32       { return engine.NewestFormat }
func (plainHooks) Get(string) *replica.Replica { return nil }
func (plainHooks) System() *replica.Replica    { return &replica.Replica{} }

func (plainHooks) SiteTroubles(*api.ClusterStatus) ([]api.Trouble, []string) { return nil, nil }

func (plainHooks) CompleteReport(r *NodeReport) {
	r.Mirrors = []api.MirrorStatus{{Mirror: "copy", Group: "bank", Epoch: 1, Phase: mirror.Stopped}}
}

func TestAnyHooksGetTheStatusOfRolloutsAndMirrors(t *testing.T) {
	parts := plainHooks{&afterFailover{later: func() {}, cat: &catalog.Catalog{
		Nodes: []catalog.Node{{ID: 1, Name: "n1"}},
		Tasks: []catalog.Task{
			{Name: "copy", Group: "bank", Definition: &tasks.Definition{Mirror: &tasks.Mirror{Target: "pg"}}},
			{Name: "web", Group: "bank", Definition: &tasks.Definition{}, Rollout: &rollout.Rollout{Status: api.RolloutRunning}},
		},
	}}}
	self := nodetest.Process(t, func(cfg *config.Config) { cfg.Deployed = true })
	mon := New(Deps{Self: self, Dir: &datadir.Dir{}, Catalog: parts, Replicas: parts, Hooks: parts})
	if r := mon.OwnReport(); !r.NoBackups || !r.Deploys {
		t.Errorf("the report lacks the node's settings: %+v", r)
	}
	rest := mon.Status().Troubles
	for _, want := range []string{"mirror copy", "tasks.deployed is set on n1", "is being rolled out"} {
		for len(rest) > 0 && !strings.Contains(rest[0].What, want) {
			rest = rest[1:]
		}
		if len(rest) == 0 {
			t.Fatalf("%q is missing or out of order: %+v", want, mon.Status().Troubles)
		}
	}
}
