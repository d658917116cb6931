package placer

import (
	"strings"
	"testing"

	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

// The set changes only if a policy does. A policy that doesn't compile is left out, with the
// reason, and the others still apply.
func TestStoredPolicies(t *testing.T) {
	pl, err := New(Deps{Self: nodetest.Process(t)})
	if err != nil {
		t.Fatal(err)
	}
	near := catalog.Policy{Name: "near", Version: 3, Document: `{"policy":"near","task":"primary","require":["node.labels.zone == 'eu-1'"]}`}
	later := catalog.Policy{Name: "later", Version: 4, Document: `{"policy":"later","task":"*","colour":"blue"}`}
	other := catalog.Policy{Name: "other", Version: 5, Document: `{"policy":"another","task":"*"}`}
	pl.Catalog = fixedCatalog{current: &catalog.Catalog{Policies: []catalog.Policy{later, near, other}}}
	set, rows, list := pl.compiledPolicies()
	if len(set.Policies()) != 1 || len(rows) != 3 || !strings.Contains(list[0].problem, "colour") || list[1].Policy == nil || !strings.Contains(list[2].problem, "another") {
		t.Fatalf("%v %+v", set.Policies(), list)
	}
	in := &policy.Input{Task: policy.Task{Name: "primary"}, Candidates: []policy.Candidate{
		{Node: policy.Node{Name: "n1", Status: policy.Available}, Partition: &policy.Partition{Role: policy.RoleSubscriber}},
		{Node: policy.Node{Name: "n2", Status: policy.Available, Labels: map[string]string{"zone": "eu-1"}}, Partition: &policy.Partition{Role: policy.RoleSubscriber}},
	}}
	if d := set.Decide(in); d.Choice() != "n2" || d.Policy != "near" {
		t.Errorf("%+v", d)
	}
	pl.Catalog = fixedCatalog{current: &catalog.Catalog{Revision: 9, Policies: []catalog.Policy{later, near, other}}}
	if pl.PolicySet() != set {
		t.Error("unchanged policies produced a new set")
	}
	pl.Catalog = fixedCatalog{current: &catalog.Catalog{Revision: 10, Policies: []catalog.Policy{later}}}
	if again, _, more := pl.compiledPolicies(); again == set || len(again.Policies()) != 0 || more[0] != list[0] {
		t.Error("a deleted policy still applies, or an unchanged one was recompiled")
	}
}

// fixedCatalog is a store that has read one catalog.
type fixedCatalog struct {
	Catalog
	current *catalog.Catalog
}

func (c fixedCatalog) Current() *catalog.Catalog { return c.current }
