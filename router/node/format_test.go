package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
)

func (m *member) format() (f api.FormatStatus) {
	m.t.Helper()
	if err := json.Unmarshal([]byte(m.must("GET", "/v1/format", "")), &f); err != nil {
		m.t.Fatal(err)
	}
	return f
}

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
