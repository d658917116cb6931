package placer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy/supervision"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/router/spread"
	"lockstep/txlog"
)

// A reader policy applies to the local replica like to any other. If it leaves no reader, it is
// ignored. Diverged, lagging, silent and draining replicas are never readers.
func TestReadersByPolicy(t *testing.T) {
	pl, err := New(Deps{Self: nodetest.Process(t)})
	if err != nil {
		t.Fatal(err)
	}
	cat := &catalog.Catalog{Groups: []catalog.Group{{Name: "bank"}}}
	reports, states := map[txlog.NodeID]monitor.NodeReport{}, map[string]supervision.Status{}
	for i := 1; i <= 5; i++ {
		id, name := txlog.NodeID(i), fmt.Sprintf("n%d", i)
		cat.Nodes = append(cat.Nodes, catalog.Node{ID: id, Name: name, Labels: map[string]string{"zone": fmt.Sprintf("z%d", i%2)}})
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: "bank", Node: id, Kind: catalog.KindData})
		r := monitor.NodeReport{Name: name, Status: "available", Groups: map[string]monitor.ReplicaReport{"bank": {Revision: 100_000, Leader: txlog.NodeID(1).String(), Term: 3}}}
		reports[id], states[name] = r, supervision.Status{Node: name, State: supervision.Available}
	}
	var before chosen
	readers := func(policies ...string) string {
		t.Helper()
		next := *cat
		for i, doc := range policies {
			next.Policies = append(next.Policies, catalog.Policy{Name: fmt.Sprintf("p%d", i), Version: 1, Document: fmt.Sprintf(`{"policy": "p%d", "task": "reader", %s}`, i, doc)})
		}
		pl.Catalog = fixedCatalog{current: &next}
		set := pl.readersOf(&next, "bank", reports, states)
		before = pl.keepChosen(set, pl.readerInput(time.Now(), &next, next.Groups[0], reports, states), before)
		return describe(set)
	}
	if got := readers(); got != "own n1, n2 n3 n4 n5" {
		t.Errorf("without a policy: %s", got)
	}
	if got := readers(`"require": ["partition.role == 'subscriber'"], "count": 9`); got != "n2 n3 n4 n5" {
		t.Errorf("subscribers: %s", got)
	}
	if got := readers(`"require": ["node.labels.zone == 'z1'"], "count": 9`); got != "own n1, n3 n5" {
		t.Errorf("a zone: %s", got)
	}
	if got := readers(`"require": ["node.labels.zone == 'moon'"]`); got != "own n1, n2 n3 n4 n5" {
		t.Errorf("a policy that leaves none: %s", got)
	}
	// A failing require excludes the candidate, a failing prefer counts 0, and a metric counts
	// both.
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(pl.policies.failures)
	if got := readers(`"require": ["node.name != 'n5'"], "prefer": [{"expr": "1 / node.tasks == 1", "weight": 2}], "count": 9`); got != "own n1, n2 n3 n4" {
		t.Errorf("a prefer that fails: %s", got)
	}
	if found, err := metrics.Gather(); err != nil || len(found) != 1 || found[0].GetName() != "lockstep_policy_failures_total" || found[0].Metric[0].Counter.GetValue() != 4 {
		t.Errorf("metrics: %v (%v), want 4 failures", found, err)
	}
	// A non-voting replica is never chosen. The primary, n1, reports the voters.
	for i := range cat.AllReplicas {
		cat.AllReplicas[i].ID = uint64(i + 1)
	}
	bank := reports[1].Groups["bank"]
	bank.Voters = []uint64{1, 2, 4, 5}
	reports[1].Groups["bank"] = bank
	cat.AllReplicas[4].Away = true
	for _, policies := range [][]string{nil, {`"require": ["node.labels.zone != 'moon'"], "count": 9`}} {
		if got := readers(policies...); got != "own n1, n2 n4" {
			t.Errorf("n3 has no vote, and a witness replaced n5: %s", got)
		}
	}
	bank.Voters = []uint64{2, 3, 4, 5}
	reports[1].Groups["bank"] = bank
	if got := readers(); got != "n2 n3 n4" {
		t.Errorf("the local replica has no vote: %s", got)
	}
	bank.Voters, cat.AllReplicas[4].Away = nil, false
	reports[1].Groups["bank"] = bank
	states["n2"] = supervision.Status{Node: "n2", State: supervision.Unavailable}
	states["n3"] = supervision.Status{Node: "n3", State: supervision.Suspect}
	late := reports[4]
	late.Groups = map[string]monitor.ReplicaReport{"bank": {Revision: 1}}
	reports[4] = late
	cat.Nodes[4].State = catalog.StateDraining
	if got := readers(); got != "own n1, n3?" {
		t.Errorf("one is silent, one suspect, one behind, one draining: %s", got)
	}
}

// describe formats a set of readers. Suspects get a question mark.
func describe(set *spread.Set) string {
	var names []string
	for _, c := range set.Others {
		if c.Suspect {
			c.Name += "?"
		}
		names = append(names, c.Name)
	}
	text := strings.Join(names, " ")
	if set.Own.Node != 0 {
		text = "own " + set.Own.Name + ", " + text
	}
	return text
}
