package leadership

import (
	"context"
	"errors"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
)

func TestHandOverAsksThePrimary(t *testing.T) {
	handOver := func(to string, answers ...string) (api.Handover, error) {
		cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}}}
		ld := New(Deps{Self: nodetest.Process(t), Catalog: fixedCatalog{current: cat}, Monitor: ledByN2{}, Peers: &scriptedPeers{answers}})
		return ld.HandOver(t.Context(), "bank", to)
	}

	// The request is repeated after a broken answer and after a change of leader. The result shows
	// the new roles although the monitor still has the old ones.
	h, err := handOver("n1", `{`, `{"elsewhere": true}`, `{"changed": true, "pause_ms": 3}`)
	if err != nil || !h.Changed || h.From != "n2" || h.Primary != "n1" || h.PauseMillis != 3 {
		t.Fatalf("got %+v (%v), want a handover from n2 to n1", h, err)
	}
	if h.Partitions[0].Role != "primary" || h.Partitions[1].Role != "subscriber" {
		t.Errorf("stale roles: %+v", h.Partitions)
	}

	var p *api.Problem
	if _, err := handOver("n1", `{"code": "behind"}`); !errors.As(err, &p) || p.Code != "behind" {
		t.Errorf("got %v, want the primary's refusal", err)
	}
	if _, err := handOver("n9"); !errors.As(err, &p) || p.Code != "not_found" {
		t.Errorf("unknown node: %v, want not_found", err)
	}
}

// Spreading would undo such a handover a moment later.
func TestAHandoverWithoutItsPinFails(t *testing.T) {
	cat := &catalog.Catalog{Format: engine.FormatSafety, Nodes: []catalog.Node{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}}, Groups: []catalog.Group{{Name: "bank"}}}
	peers := &scriptedPeers{[]string{`{"changed": true}`}}
	ld := New(Deps{Self: nodetest.Process(t), Catalog: stalledCatalog{fixedCatalog{current: cat}}, Monitor: ledByN2{}, Peers: peers})
	_, err := ld.HandOver(t.Context(), "bank", "n1")
	if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != "outcome_unknown" || !strings.Contains(p.Detail, "no majority") {
		t.Errorf("got %v, want a failure that a client repeats", err)
	}
}

type stalledCatalog struct{ fixedCatalog }

func (stalledCatalog) Refresh() {}

func (stalledCatalog) Execute(context.Context, *catalog.Catalog, []byte) (outcome.Outcome, error) {
	return outcome.Outcome{}, errors.New("the catalog has no majority")
}

type scriptedPeers struct{ answers []string }

func (p *scriptedPeers) Call(context.Context, uint64, byte, []byte) ([]byte, error) {
	next := p.answers[0]
	p.answers = p.answers[1:]
	return []byte(next), nil
}

type ledByN2 struct{ Monitor }

func (ledByN2) LeaderOf(string) (txlog.NodeID, bool) { return 2, true }

func (ledByN2) GroupStatus(*catalog.Catalog, catalog.Group) api.GroupStatus {
	return api.GroupStatus{Primary: "n2", Partitions: []api.PartitionStatus{{Node: "n1", Role: "subscriber"}, {Node: "n2", Role: "primary"}}}
}

// fixedCatalog is a store whose catalog never changes.
type fixedCatalog struct {
	Catalog
	current *catalog.Catalog
}

func (c fixedCatalog) Current() *catalog.Catalog   { return c.current }
func (fixedCatalog) CatchUp(context.Context) error { return nil }
