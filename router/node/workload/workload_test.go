package workload

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

func TestARunTriesTheHolderFirstAndThePrimaryLast(t *testing.T) {
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 2, Name: "n2"}, {ID: 3, Name: "n3"}, {ID: 4, Name: "n4"}}}
	for _, n := range cat.Nodes {
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: "bank", Node: n.ID, Kind: catalog.KindData})
	}
	cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: "bank", Node: 5, Kind: catalog.KindStandby}) // it is never asked
	peers := &cluster{holder: "n4", primary: "n2"}
	wl := New(Deps{Self: nodetest.Process(t), Catalog: fixedCatalog{current: cat}, Replicas: peers, Monitor: peers, Placer: peers, Remote: peers})
	defer wl.Close()
	_, err := wl.RunTask(t.Context(), "bank", "verify", false)
	if err == nil || !slices.Equal(peers.asked, []txlog.NodeID{4, 3, 2}) {
		t.Errorf("asked %v with error %v, want 4, 3, 2 and an error", peers.asked, err)
	}
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != "outcome_unknown" {
		t.Errorf("the nodes may have got the question, but the error is %v", err)
	}
	peers.failure = peer.ErrUnknownNode
	_, err = wl.RunTask(t.Context(), "bank", "verify", false)
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != "behind" {
		t.Errorf("no node has got the question, but the error is %v", err)
	}
}

// An error would make the client start another run.
func TestARunIsReportedEvenIfTheCatalogCloses(t *testing.T) {
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 2, Name: "n2"}}}
	peers := &cluster{holder: "n2", starts: true}
	wl := New(Deps{Self: nodetest.Process(t), Catalog: fixedCatalog{current: cat}, Replicas: peers, Monitor: peers, Placer: peers, Remote: peers})
	defer wl.Close()
	if run, err := wl.RunTask(t.Context(), "bank", "verify", true); err != nil || run.Status != jobs.Running {
		t.Errorf("got %+v, %v", run, err)
	}
}

func TestARunThatIsNotConfirmedInTimeIsInDoubt(t *testing.T) {
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 2, Name: "n2"}}}
	peers := &cluster{holder: "n2"}
	wl := New(Deps{Self: nodetest.Process(t), Catalog: fixedCatalog{current: cat}, Replicas: peers, Monitor: peers, Placer: peers, Remote: peers})
	defer wl.Close()
	over, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := wl.RunTask(over, "bank", "verify", false)
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != "outcome_unknown" || len(peers.asked) != 1 {
		t.Errorf("asked %v, and got %v", peers.asked, err)
	}
}

func TestAReleaseIsRepeatableAndFenced(t *testing.T) {
	now := partition.Tasks{List: []engine.Task{{
		Name: "sweep#2", Assignment: engine.Assignment{Epoch: 4, Holder: 3},
		History: []engine.Assignment{{Epoch: 1, Holder: 1}, {Epoch: 2}, {Epoch: 3, Holder: 2}},
	}}}
	if slot, done, err := heldUnder(now, "bank", "sweep", 4); slot != "sweep#2" || done || err != nil {
		t.Errorf("current epoch: got %q, %t, %v", slot, done, err)
	}
	if _, done, err := heldUnder(now, "bank", "sweep", 1); !done || err != nil {
		t.Errorf("released epoch: got %t, %v", done, err)
	}
	var p *api.Problem
	if _, _, err := heldUnder(now, "bank", "sweep", 3); !errors.As(err, &p) || p.Code != "fenced" {
		t.Errorf("superseded epoch: got %v, want fenced", err)
	}
}

// replaying has one replica that has not caught up.
type replaying struct {
	Replicas
	bank *replica.Replica
}

func (r replaying) All() []*replica.Replica     { return []*replica.Replica{r.bank} }
func (r replaying) Get(string) *replica.Replica { return r.bank }

// Its assignments are those of the past. It has no state here, so they must not even be read.
func TestAReplicaThatCatchesUpHoldsNothing(t *testing.T) {
	cat := &catalog.Catalog{Groups: []catalog.Group{{Name: "bank"}}}
	wl := &Runner{Deps: Deps{Catalog: fixedCatalog{current: cat}, Replicas: replaying{bank: &replica.Replica{Group: "bank"}}}}
	if jobs, pushes := wl.heldJobs(), (&pushWork{replicas: wl.Replicas}).held(); jobs != nil || pushes != nil {
		t.Errorf("it holds %v and %v", jobs, pushes)
	}
}

type fixedCatalog struct {
	Catalog
	current *catalog.Catalog
}

func (c fixedCatalog) Current() *catalog.Catalog               { return c.current }
func (c fixedCatalog) Runs(string, string) ([]jobs.Run, error) { return nil, partition.ErrClosed }

// cluster is a group on other nodes.
type cluster struct {
	Replicas
	Monitor
	Placer
	holder, primary string
	starts          bool // a node starts a run if it is asked
	failure         error
	asked           []txlog.NodeID
}

func (c *cluster) System() *replica.Replica {
	return &replica.Replica{State: partition.New(partition.Config{})}
}
func (c *cluster) Get(string) *replica.Replica               { return nil }
func (c *cluster) PrimaryOf(*catalog.Catalog, string) string { return c.primary }

func (c *cluster) TaskInput(string, string) (policy.Input, error) {
	return policy.Input{}, errors.New("no reports")
}

func (c *cluster) AskGroup(_ context.Context, _ string, q remote.Question, into any) error {
	*into.(*api.TaskStatus) = api.TaskStatus{Task: q.Task, Holder: c.holder}
	return nil
}

func (c *cluster) AskNode(_ context.Context, at txlog.NodeID, _ remote.Question, into any) error {
	if c.asked = append(c.asked, at); !c.starts {
		return cmp.Or(c.failure, errors.New("down"))
	}
	into.(*api.TaskRun).Status = jobs.Running
	return nil
}
