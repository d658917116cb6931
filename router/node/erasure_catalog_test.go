package node_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
)

// catalogGate keeps one node from applying changes of the catalog. It can be closed once.
// The node must not lead the catalog. In a new cluster, n1 does.
type catalogGate struct {
	node     string
	isClosed atomic.Bool
	opened   chan struct{}
	open     func()
}

func newCatalogGate(name string) *catalogGate {
	opened := make(chan struct{})
	return &catalogGate{node: name, opened: opened, open: sync.OnceFunc(func() { close(opened) })}
}

func (g *catalogGate) install(cfg *node.Config) {
	if cfg.Name != g.node {
		return
	}
	node.Plant(cfg, catalog.SystemGroup, func(cmd []byte) []byte {
		if g.isClosed.Load() {
			<-g.opened
		}
		return cmd
	})
}

// wantWaitFor checks that the erasure doesn't end without a node, although that node answers.
func (p *plantation) wantWaitFor(name string) api.Erasure {
	p.t.Helper()
	othersHaveConfirmed := func(e api.Erasure) bool {
		return !slices.ContainsFunc(e.Nodes, func(n api.NodeErasure) bool {
			isSilent := strings.Contains(n.Detail, "doesn't answer")
			return isSilent || n.Node != name && !n.Confirmed
		})
	}
	p.nodes[0].untilErasure("needs no other node", othersHaveConfirmed)
	staysIdle(p.t, 5*time.Second) // the primary asks several times
	e := p.nodes[0].erasure()
	if e.Status != api.ErasureCleaning || !slices.Equal(unconfirmed(e), []string{name}) {
		p.t.Fatalf("the value is in %q, but the erasure is %+v", p.filesWith(p.values[0]), e)
	}
	return e
}

func TestANodeWithAnOldCatalogConfirmsNoErasure(t *testing.T) {
	simulate(t, testANodeWithAnOldCatalogConfirmsNoErasure)
}

// n2 returns after a recovery, and is asked before its catalog says that its old copy belongs to the rebuilt group.
func testANodeWithAnOldCatalogConfirmsNoErasure(t *testing.T) {
	gate := newCatalogGate("n2")
	defer gate.open()
	p := newPlantation(t, 3, 2, fastTicks, gate.install)
	n1, n2 := p.nodes[0], p.nodes[1]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	key := p.plantIn("n2/raft/", "a deleted row")
	p.put("people", key)
	p.remove("people", key)
	p.must("POST", "/verify", "") // n2 has it all
	n2.crash()
	n1.rebuild("bank")
	n1.beginErasure()
	n1.erasureIs(api.ErasureCleaning)

	gate.isClosed.Store(true)
	n2.start()
	e := p.wantWaitFor("n2")
	if !slices.ContainsFunc(e.Remains, func(r api.Remainder) bool { return r.Kind == api.RemainsUnnamed && r.Node == "n2" }) {
		t.Errorf("n2 can't list its set-aside data, but the status lists only %+v", e.Remains)
	}

	gate.open()
	n1.erasureIs(api.ErasureDone)
	n1.awaitAside()
	n1.beginErasure()
	if e = n1.erasureIs(api.ErasureDone); len(e.Remains) > 0 || p.filesWith(p.values[0]) != nil {
		t.Errorf("in the end, %+v remains, and the row is in %q", e.Remains, p.filesWith(p.values[0]))
	}
}

func TestANodeWithAnOldCatalogHidesNoFork(t *testing.T) {
	simulate(t, testANodeWithAnOldCatalogHidesNoFork)
}

func testANodeWithAnOldCatalogHidesNoFork(t *testing.T) {
	gate := newCatalogGate("n2")
	defer gate.open()
	p := newPlantation(t, 3, 2, gate.install)
	n1, n2 := p.nodes[0], p.nodes[1]
	n1.beginErasure()
	n2.erasureIs(api.ErasureWaiting)

	gate.isClosed.Store(true)
	n1.must("POST", "/v1/groups/staging/restore?history=true&from=bank&nodes=n1", "")
	if e := n2.erasure(); !listsPlace(e, api.RemainsUnnamed, "") {
		t.Errorf("n2 doesn't know the fork, but its list looks complete: %+v", e.Remains)
	}

	gate.open()
	if e := n2.erasure(); !listsPlace(e, api.RemainsInFork, "staging") || listsPlace(e, api.RemainsUnnamed, "") {
		t.Errorf("with the whole catalog, n2 lists %+v", e.Remains)
	}
}

func TestANodeWithAnOldCatalogCleansTheLogOfADeletedGroup(t *testing.T) {
	simulate(t, testANodeWithAnOldCatalogCleansTheLogOfADeletedGroup)
}

func testANodeWithAnOldCatalogCleansTheLogOfADeletedGroup(t *testing.T) {
	gate := newCatalogGate("n2")
	defer gate.open()
	p := newPlantation(t, 3, 1, fastTicks, gate.install)
	n1 := p.nodes[0]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	n1.must("POST", "/v1/groups", `{"name": "shop", "nodes": ["n2"]}`)
	n1.must("PUT", "/v1/groups/shop/schema", erasedSchema)
	id := p.plantIn("n2/raft/", "an id of the deleted group")
	n1.must("POST", "/v1/groups/shop/transactions", fmt.Sprintf(`{"id": %q, "steps": []}`, id))
	p.wantFound(p.values)

	gate.isClosed.Store(true)
	n1.send("DELETE", "/v1/groups/shop?timeout=1s", "") // it can't end while n2 keeps its copy
	n1.refuses("GET", "/v1/groups/shop/schema", "", 404, "unknown_group", "shop")
	n1.beginErasure()
	p.wantWaitFor("n2")

	// n2 now knows of the deletion, but still has its copy.
	p.halt.Store(new(func(node, step string) bool { return node == "n2" && strings.HasPrefix(step, "wipe ") }))
	gate.open()
	p.wantWaitFor("n2")

	p.halt.Store(nil)
	p.wantErased(n1.erasureIs(api.ErasureDone))
}
