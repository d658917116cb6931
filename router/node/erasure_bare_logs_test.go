package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
)

func TestAnErasureCleansTheFormerLogOfADeletedGroup(t *testing.T) {
	simulate(t, testAnErasureCleansTheFormerLogOfADeletedGroup)
}

// A recovery leaves the former log on its source, without a state.
func testAnErasureCleansTheFormerLogOfADeletedGroup(t *testing.T) {
	p := newPlantation(t, 3, 1, fastTicks)
	n1, n2 := p.nodes[0], p.nodes[1]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	n1.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n1", "n2"]}`)
	n1.must("PUT", "/v1/groups/shop/schema", erasedSchema)
	id := p.plantIn("n1/raft/", "an id of the deleted group")
	n1.must("POST", "/v1/groups/shop/transactions", fmt.Sprintf(`{"id": %q, "steps": []}`, id))
	n2.crash()
	n1.rebuild("shop")
	n2.start()
	p.halt.Store(new(func(node, step string) bool { return node == "n1" && strings.HasPrefix(step, "remove the bare log") }))
	n1.send("DELETE", "/v1/groups/shop?timeout=1s", "") // it may wait for that log
	p.wantFound(p.values)

	n1.beginErasure()
	n1.wantErasureHeldUp("n1", "of a deleted or forgotten group")
	p.halt.Store(nil)
	n1.erasureIs(api.ErasureDone)
	if files := n1.filesWith(id); files != nil {
		t.Errorf("the id is still in %q", files)
	}
}

func TestAnErasureSparesAListedLog(t *testing.T) { simulate(t, testAnErasureSparesAListedLog) }

// Only an operator may discard a listed log, even if the catalog says that a recovery has left it.
func testAnErasureSparesAListedLog(t *testing.T) {
	p := newPlantation(t, 3, 2, fastTicks)
	n1, n2 := p.nodes[0], p.nodes[1]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	key := p.plantIn("n1/raft/", "a deleted row")
	p.put("people", key)
	p.remove("people", key)
	n2.crash()
	n1.rebuild("bank")
	n2.start()

	n1.crash()
	n1.listAsLost(`{"group": "bank", "shard": 2, "data": 1}`)
	p.halt.Store(new(func(node, step string) bool { return node == "n1" && step == "set aside 2-1" }))
	n1.start()
	n1.beginErasure()
	n1.wantErasureHeldUp("n1", "former copy 2-1 isn't set aside yet")
	p.wantFound(p.values)

	p.halt.Store(nil)
	n1.erasureIs(api.ErasureDone)
}

// wantErasureHeldUp waits until a node gives a reason for not confirming.
func (m *member) wantErasureHeldUp(node, reason string) {
	m.t.Helper()
	e := m.untilErasure("is done, or has the reason", func(e api.Erasure) bool {
		hasReason := func(n api.NodeErasure) bool { return n.Node == node && strings.Contains(n.Detail, reason) }
		return e.Status == api.ErasureDone || slices.ContainsFunc(e.Nodes, hasReason)
	})
	if e.Status == api.ErasureDone {
		m.t.Fatalf("the erasure is done, although %s should say %q: %+v", node, reason, e)
	}
}

// listAsLost makes a row the only lost data in a stopped node's ledger.
func (m *member) listAsLost(row string) {
	m.t.Helper()
	path := filepath.Join(m.cfg.Data, "shards.json")
	text, err := os.ReadFile(path)
	if err != nil {
		m.t.Fatal(err)
	}
	var ledger map[string]json.RawMessage
	if err := json.Unmarshal(text, &ledger); err != nil {
		m.t.Fatal(err)
	}
	ledger["lost"] = json.RawMessage("[" + row + "]")
	if text, err = json.Marshal(ledger); err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o600); err != nil {
		m.t.Fatal(err)
	}
}
