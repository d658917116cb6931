package admin

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/outcome"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/plan"
	"lockstep/txlog"
)

func TestChangeChecksAgainAfterAConflict(t *testing.T) {
	for _, c := range []struct {
		failures []string
		checks   int
		want     string
	}{
		{nil, 1, ""},
		{[]string{catalog.CodeStale, "not_found"}, 3, ""},
		{[]string{"outcome_unknown"}, 1, "outcome_unknown"},
		{slices.Repeat([]string{catalog.CodeStale}, changeAttempts), changeAttempts, plan.InProgress},
	} {
		adm := New(Deps{Catalog: &fakeCatalog{failures: c.failures}, Monitor: fixedReports{}})
		checks := 0
		changed, err := adm.Change(t.Context(), func(*catalog.Catalog) (map[string]any, error) {
			checks++
			return catalog.Call("drain_node", nil), nil
		})
		if codeOf(err) != c.want || changed != (c.want == "") || checks != c.checks {
			t.Errorf("%+v: changed=%v after %d checks: %v", c, changed, checks, err)
		}
	}
}

// n2 runs an older version, and n3 is silent.
func TestANewFormatNeedsEveryNode(t *testing.T) {
	reports := map[txlog.NodeID]monitor.NodeReport{1: {Format: 2}, 2: {}}
	adm := New(Deps{Self: nodetest.Process(t), Catalog: &fakeCatalog{}, Monitor: fixedReports{reports: reports}})
	if err := adm.SetFormat(t.Context(), 2); codeOf(err) != "invalid" || !strings.Contains(err.Error(), ": n2, n3 did not") {
		t.Errorf("got %v, want a refusal that names n2 and n3", err)
	}
}

func codeOf(err error) string {
	var p *api.Problem
	switch {
	case err == nil:
		return ""
	case errors.As(err, &p):
		return p.Code
	}
	return err.Error()
}

// fakeCatalog has three nodes. Its first transactions fail with the given codes.
type fakeCatalog struct {
	Catalog
	failures []string
}

func (*fakeCatalog) CatchUp(context.Context) error { return nil }
func (*fakeCatalog) ClusterFormat() uint32         { return 1 }
func (*fakeCatalog) Refresh()                      {}

func (*fakeCatalog) Current() *catalog.Catalog {
	return &catalog.Catalog{Nodes: []catalog.Node{{ID: 1, Name: "n1"}, {ID: 2, Name: "n2"}, {ID: 3, Name: "n3"}}}
}

func (c *fakeCatalog) Execute(context.Context, *catalog.Catalog, []byte) (o outcome.Outcome, err error) {
	if len(c.failures) > 0 {
		err, c.failures = &api.Problem{Code: c.failures[0]}, c.failures[1:]
	}
	return o, err
}

type fixedReports struct {
	Monitor
	reports map[txlog.NodeID]monitor.NodeReport
}

func (fixedReports) AskSilent(*catalog.Catalog) {}

func (m fixedReports) ReportOf(id txlog.NodeID) (monitor.NodeReport, bool) {
	r, ok := m.reports[id]
	return r, ok
}

// plannedOnce reports the basis of a transaction. Each call of Current gives another catalog.
type plannedOnce struct {
	fakeCatalog
	Placer
	policies       *policy.Set
	planned, basis *catalog.Catalog
}

func (p *plannedOnce) Cluster(cat *catalog.Catalog) *plan.Cluster {
	p.planned = cat
	return &plan.Cluster{Policies: p.policies, Nodes: []target.Node{{ID: 1, Name: "n1", Answers: true}}}
}

func (p *plannedOnce) Execute(_ context.Context, basis *catalog.Catalog, _ []byte) (outcome.Outcome, error) {
	p.basis = basis
	return outcome.Outcome{}, errors.New("failed over")
}

// The catalog can refuse a change from before a failover only if it knows what that was planned with.
func TestAChangeNamesTheCatalogOfItsPlan(t *testing.T) {
	compiler, err := policy.NewCompiler()
	if err != nil {
		t.Fatal(err)
	}
	p := &plannedOnce{}
	if p.policies, err = compiler.NewSet(); err != nil {
		t.Fatal(err)
	}
	adm := New(Deps{Catalog: p, Placer: p, Monitor: fixedReports{}})
	if _, _, err := adm.CreateGroup(t.Context(), api.GroupSpec{Name: "bank", Nodes: []string{"n1"}}); p.basis == nil || p.basis != p.planned {
		t.Errorf("a new group has another basis than its plan: %v", err)
	}
	_, err = adm.Change(t.Context(), func(cat *catalog.Catalog) (map[string]any, error) {
		p.planned = cat
		return catalog.Call("drain_node", nil), nil
	})
	if p.basis != p.planned {
		t.Errorf("a change has another basis than its plan: %v", err)
	}
}

func (*plannedOnce) NearMiss(*catalog.Catalog, policy.Group, map[string]string) string { return "" }
