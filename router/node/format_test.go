package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// An upgraded cluster keeps its format, and can be downgraded, until an operator raises the format.
// After that, older versions are refused.
func TestTheFormatIsRaisedByAnOperator(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	node.KnowFormat(&n1.cfg, 1)
	n1.start()
	n2 := newMember(t, "n2", n1.cfg.Raft)
	node.KnowFormat(&n2.cfg, 1)
	n2.start()
	for _, n := range []*member{n1, n2} {
		n.awaitReady()
	}
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", "tables: {t: {columns: {id: {type: int}}, key: [id]}}")
	raise := func() (int, string) {
		status, _, text := n1.ask("PUT", "/v1/format", "application/json", []byte(`{"version": 2}`))
		return status, text
	}
	if status, text := raise(); status != 422 || !strings.Contains(text, "this version supports formats up to 1, not 2") {
		t.Fatalf("a format that the asked node does not know: %d %s", status, text)
	}
	upgrade := func(n *member) {
		n.stop()
		node.KnowFormat(&n.cfg, 0)
		n.start()
		n.awaitReady()
	}
	upgrade(n1)
	awaits(t, "n1 hears n2", func() bool { return n1.format().Newest == 1 })
	if status, text := raise(); status != 422 || !strings.Contains(text, "n2 did not report support for it") {
		t.Fatalf("a format that n2 does not know: %d %s", status, text)
	}
	upgrade(n2)
	awaits(t, "all nodes are known to know the newest format", func() bool { return n1.format().Newest == engine.NewestFormat })
	if f := n1.format(); f.Version != 1 {
		t.Fatalf("after the upgrade, before anybody raised it, the format is %d", f.Version)
	}
	if text := n1.must("GET", "/v1/status", ""); !strings.Contains(text, fmt.Sprint("lockstep cluster format ", engine.NewestFormat)) {
		t.Errorf("status does not say that the format can be raised: %s", text)
	}
	eventually(t, func() error {
		if status, text := raise(); status != 200 || !strings.Contains(text, `"version":2`) || strings.Contains(text, "pending") {
			return fmt.Errorf("raising the format: %d %s", status, text)
		}
		return nil
	})
	if status, _, text := n2.ask("PUT", "/v1/format", "application/json", []byte(`{"version": 1}`)); status != 422 || !strings.Contains(text, "no way back") {
		t.Errorf("back to an earlier format: %d %s", status, text)
	}
	if status, _, text := n2.ask("POST", "/v1/groups/bank/transactions", "application/json", []byte(`{"import": {"table": "t"}}`)); status != 422 || !strings.Contains(text, "lockstep cluster format 3") {
		t.Errorf("an import in format 2: %d %s", status, text)
	}
	for _, expr := range []string{"partition.kind == 'data'", "partition.role in ['subscriber', 'standby']"} {
		n2.denies("PUT", "/v1/policies/far", fmt.Sprintf(`{"policy": "far", "task": "reader", "prefer": [{"expr": %q}]}`, expr), "lockstep cluster format 7")
	}
	n3 := newMember(t, "n3", n1.cfg.Raft)
	node.KnowFormat(&n3.cfg, 1)
	if err := n3.refused(); !strings.Contains(err.Error(), "the cluster writes format 2") {
		t.Errorf("joining with an older version: %v", err)
	}
	if r := n1.verify(); !r.Equal {
		t.Fatalf("the replicas differ: %+v", r)
	}
}

// A new cluster and its groups start with the newest format.
func TestANewClusterHasTheNewestFormat(t *testing.T) {
	t.Parallel()
	n1 := cluster(t, 1, 0)[0]
	if f := n1.format(); f.Version != engine.NewestFormat || f.Newest != engine.NewestFormat {
		t.Fatalf("a new cluster: %+v", f)
	}
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", "tables: {}")
	if f := n1.format(); len(f.Pending) > 0 {
		t.Fatalf("a new group has an earlier format: %+v", f)
	}
}

// From FormatGuards on, fingerprints have the digits that a double lacks.
func TestARetryFindsItsOutcomeAfterTheFormatIsRaised(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, func(c *node.Config) { node.KnowFormat(c, engine.FormatGuards-1) })[0]
	const steps = `"steps": [], "params": {"a": 90071992547409.93}, "return": "tx.revision"`
	send := func() (answers string) {
		for _, doc := range []string{`{"id": "one", ` + steps + `}`, `{"id": "parts", "parts": [{"group": "bank", ` + steps + `}]}`} {
			answers += m.must("POST", "/v1/groups/bank/transactions", doc)
		}
		return answers
	}
	first := send()
	m.stop()
	node.KnowFormat(&m.cfg, 0)
	m.start()
	m.awaitReady()
	m.must("PUT", "/v1/format", fmt.Sprintf(`{"version": %d}`, engine.FormatGuards))
	if again := send(); again != first {
		t.Errorf("got %s, want %s", again, first)
	}
}

// The language version switches at one revision, and only if all replicas support it. Afterwards, a
// node without support refuses to open the replica and says which version to run.
func TestSlowTheLanguageIsSwitchedWhenAllKnowIt(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	know := func(n *member, knows bool) {
		n.stop()
		node.KnowTrialLanguage(&n.cfg, knows)
		n.start()
		n.awaitReady()
	}
	know(nodes[0], true)
	know(nodes[1], true)
	path := fmt.Sprintf("/v1/groups/bank/schema?language=%d", lang.TrialVersion)
	status, _, text := nodes[0].ask(http.MethodPut, path, "application/yaml", []byte(bank.Schema))
	if status != 422 || !strings.Contains(text, "n3 did not report support for it; upgrade and start them first") {
		t.Fatalf("a version that n3 does not know: %d %s", status, text)
	}
	status, _, text = nodes[2].ask(http.MethodPut, path, "application/yaml", []byte(bank.Schema))
	if status != 422 || !strings.Contains(text, "this program knows [1 2 3 4 5 6 7 8 9 10]") {
		t.Fatalf("a version that the asked node does not know: %d %s", status, text)
	}
	trial := `{"steps": [], "return": "trial(21) * 2"}`
	if status, _, text := nodes[1].ask(http.MethodPost, "/v1/groups/bank/transactions", "application/json", []byte(trial)); status != 422 {
		t.Fatalf("a function of the other version before the switch: %d %s", status, text)
	}
	know(nodes[2], true)
	before := nodes[0].must("GET", "/v1/groups/bank/schema?types=true", "")
	eventually(t, func() error {
		if status, _, text := nodes[0].ask(http.MethodPut, path, "application/yaml", []byte(bank.Schema)); status != 200 {
			return fmt.Errorf("the switch: %d %s", status, text)
		}
		return nil
	})
	nodes[1].must(http.MethodPut, path, bank.Schema) // repeating the switch changes nothing
	back := "/v1/groups/bank/schema?language=1"
	if status, _, text := nodes[0].ask(http.MethodPut, back, "application/yaml", []byte("tables: {}")); status != 422 || !strings.Contains(text, "switch the language with the schema as it is") {
		t.Fatalf("another document with the switch: %d %s", status, text)
	}
	for _, n := range nodes {
		if text := n.must("POST", "/v1/groups/bank/transactions", trial); !strings.Contains(text, `"result":42`) {
			t.Fatalf("after the switch %s answers %s", n.cfg.Name, text)
		}
	}
	if r := nodes[0].verify(); !r.Equal {
		t.Fatalf("the replicas differ: %+v", r)
	}
	if after := nodes[2].must("GET", "/v1/groups/bank/schema?types=true", ""); after == before || !strings.Contains(after, fmt.Sprintf(`"language":%d`, lang.TrialVersion)) {
		t.Fatalf("the schema does not report the language: %s", after)
	}
	nodes[2].stop()
	node.KnowTrialLanguage(&nodes[2].cfg, false)
	nodes[2].start()
	if err := wait.For(t, "a program that does not know the language to end", nodes[2].Failed()); !strings.Contains(err.Error(), "run a program that knows it") {
		t.Fatalf("a node that does not know the language: %v", err)
	}
}

// The catalog is upgraded when a node of a newer version first leads it. Older nodes keep working.
func TestSlowCatalogUpgrade(t *testing.T) {
	t.Parallel()
	all := []*member{newMember(t, "n1")}
	for _, name := range []string{"n2", "n3"} {
		all = append(all, newMember(t, name, all[0].cfg.Raft))
	}
	latest := all[0].cfg
	for _, m := range all {
		node.FirstCatalog(&m.cfg)
		m.start()
	}
	for _, m := range all {
		m.awaitReady()
	}
	all[0].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	all[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	if is, latest := all[0].CatalogVersion(); is >= latest {
		t.Fatalf("the catalog begins with version %d, the latest is %d", is, latest)
	}
	old := all[2]
	for _, m := range all[:2] {
		m.stop()
		node.LatestCatalog(&m.cfg, &latest)
		m.start()
		m.awaitReady()
	}
	eventually(t, func() error {
		_ = all[0].LeadSystem(t.Context()) // repeated until a newer node leads
		if is, latest := all[0].CatalogVersion(); is != latest {
			return fmt.Errorf("the catalog is of version %d, not %d", is, latest)
		}
		return nil
	})
	// The older node can create groups, accept transactions and restart.
	old.must("POST", "/v1/groups", `{"name": "other", "copies": 3}`)
	old.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	old.stop()
	old.start()
	old.awaitReady()
	if text := old.must("GET", "/v1/groups", ""); !strings.Contains(text, `"other"`) {
		t.Errorf("the groups are %s", text)
	}
	if r := old.verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}
