package node_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/router/node/recovery"
	"lockstep/testdata/bank"
)

// lost starts six nodes with the bank on the last three, which then loses two of them.
// The catalog keeps its majority.
func lost(t *testing.T, change ...func(cfg *node.Config)) (nodes []*member, left *member) {
	nodes = cluster(t, 6, 0, change...)
	n1 := nodes[0]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n4", "n5", "n6"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	for i := range 20 {
		n1.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 100}}`, i))
	}
	// A plan describes a lost replica by its last report.
	n1.until("heard of what each copy has", func(g api.GroupStatus) bool {
		return len(g.Partitions) == 3 && !slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool { return p.Revision < 20 })
	})
	var stopping sync.WaitGroup
	for _, m := range nodes[4:] {
		stopping.Go(m.stop)
	}
	stopping.Wait()
	n1.until("no majority", func(g api.GroupStatus) bool { return g.Primary == "" })
	return nodes, nodes[3]
}

func (m *member) plan(group string) (p api.RecoveryPlan) {
	m.t.Helper()
	decode(m.t, m.must("GET", "/v1/groups/"+group+"/recover", ""), &p)
	return p
}

// rebuild recovers a group with the current plan. The plan can still change just after nodes stop,
// so it retries with the new one.
func (m *member) rebuild(group string) {
	m.t.Helper()
	eventually(m.t, func() error {
		var p api.RecoveryPlan
		status, _, text := m.ask("GET", "/v1/groups/"+group+"/recover", "", nil)
		if status != 200 { // a node may be changing its catalog
			return errors.New(text)
		}
		decode(m.t, text, &p)
		status, _, text = m.ask("POST", "/v1/groups/"+group+"/recover", "application/json", fmt.Appendf(nil, `{"token": %q, "revive_access": true}`, p.Token))
		switch status {
		case 200:
			return nil
		case 412, 503:
			return errors.New(text)
		}
		m.t.Fatalf("group %s is not rebuilt: %d %s", group, status, text)
		return nil
	})
}

// A group without a quorum still serves reads, and marks them. Recovery shows what may be lost,
// rebuilds the group from the best surviving replica, and is audited. Revisions and epochs skip a
// million, and tasks are reassigned.
func TestSlowAGroupIsRecoveredFromTheCopyThatIsLeft(t *testing.T) {
	simulate(t, testAGroupIsRecoveredFromTheCopyThatIsLeft)
}

func testAGroupIsRecoveredFromTheCopyThatIsLeft(t *testing.T) {
	nodes, n4 := lost(t)
	n1, n5 := nodes[0], nodes[4]
	eventually(t, func() error { // n4 may need an election timeout to notice
		status, header, text := n4.ask("GET", "/v1/groups/bank/tables/accounts/rows?key=a7&consistency=local", "", nil)
		if status != 200 {
			t.Fatalf("without a majority a read got %d %s", status, text)
		}
		if header.Get("Lockstep-Majority") != "none" {
			return fmt.Errorf("a read without a majority is not marked: %v", header)
		}
		return nil
	})
	p := n1.plan("bank")
	if p.Node != "n4" || len(p.Copies) != 3 || len(p.Warnings) != 4 || p.Copies[1].Status != "unavailable" || p.Copies[1].Revision == 0 {
		t.Fatalf("the plan is %+v", p)
	}
	if status, _, text := n1.ask("POST", "/v1/groups/bank/recover", "application/json", []byte(`{"token": "another"}`)); status != 412 {
		t.Errorf("another plan: %d %s", status, text)
	}
	order := fmt.Sprintf(`{"token": %q, "by": "somebody"}`, p.Token)
	for range 2 { // a repeated request waits again
		var r api.RecoveryResult
		if err := json.Unmarshal([]byte(n1.must("POST", "/v1/groups/bank/recover", order)), &r); err != nil || r.Status != "recovered" || r.Node != "n4" || r.Incarnation != 1 || r.Revision < p.Revision+1_000_000 {
			t.Fatalf("%+v %v", r, err)
		}
	}
	if status, _, text := n1.ask("GET", "/v1/groups/bank/recover", "", nil); status != 409 || !strings.Contains(text, "quorum_present") {
		t.Errorf("recovered already: %d %s", status, text)
	}
	status, header, text := n1.ask("GET", "/v1/groups/bank/tables/accounts/rows?key=a7", "", nil)
	if status != 200 || header.Get("Lockstep-Majority") != "" {
		t.Errorf("afterwards a read got %d %v %s", status, header, text)
	}
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 100}}`)
	// The others come back, and both at once would be a majority of the old group.
	for _, m := range nodes[4:] {
		m.start()
	}
	n1.until("all copies", func(g api.GroupStatus) bool {
		return g.Durability == "" && len(g.Partitions) == 3 && !strings.Contains(fmt.Sprint(g.Partitions), "joining") && g.Primary == "n4"
	})
	if r := n1.verify(); !r.Equal || len(r.Partitions) != 3 || r.Revision < 1_000_000 {
		t.Errorf("the replicas are %+v", r)
	}
	n5.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "c", "owner": "C", "balance": 100}}`)
	awaitsAll(t, nodes[3:], "the old copies, which have nothing more, are deleted", func(m *member) bool { return m.aside() == nil })
	if by, plan := n5.Recoveries("bank"); len(by) != 1 || by[0] != "somebody" || !strings.Contains(plan[0], p.Token) {
		t.Errorf("the record has %v %v", by, plan)
	}
	// The group's description includes the recovery.
	if r := n5.group().Recoveries; len(r) != 1 || r[0].By != "somebody" || r[0].Node != "n4" || r[0].Revision != p.Revision || r[0].Time.IsZero() {
		t.Errorf("the group's record is %+v", r)
	}
}

// A copy that can't be opened is neither passed over, nor does it keep the node's other copies closed.
func TestSlowARecoveryWaitsForACopyThatIsNotOpen(t *testing.T) {
	simulate(t, testARecoveryWaitsForACopyThatIsNotOpen)
}

func testARecoveryWaitsForACopyThatIsNotOpen(t *testing.T) {
	nodes, n4 := lost(t)
	n1 := nodes[0]
	folders, err := filepath.Glob(filepath.Join(n4.cfg.Data, "groups", "*"))
	if err != nil || len(folders) != 2 {
		t.Fatal(folders, err)
	}
	n1.must("POST", "/v1/groups", `{"name": "later", "nodes": ["n4"]}`)
	n4.stop()
	locked, err := store.Open(store.Options{Dir: folders[1]})
	if err != nil {
		t.Fatal(err)
	}
	n4.start()
	answers := func(path string, want int, part string) {
		t.Helper()
		eventually(t, func() error {
			if status, _, text := n1.ask("GET", path, "", nil); status != want || !strings.Contains(text, part) {
				return fmt.Errorf("%s: %d %s", path, status, text)
			}
			return nil
		})
	}
	answers("/v1/groups/bank/recover", 503, "on node n4 and is not open yet")
	answers("/v1/groups/later/recover", 409, "quorum_present")
	if err := locked.Close(); err != nil {
		t.Fatal(err)
	}
	answers("/v1/groups/bank/recover", 200, `"revision":2`)
	n1.rebuild("bank")
	n1.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a19", "")
}

// Every step is repeatable. The replica's node stops before each one and resumes after a restart.
func TestSlowInterruptedRecovery(t *testing.T) { simulate(t, testInterruptedRecovery) }

func testInterruptedRecovery(t *testing.T) {
	var at atomic.Pointer[string]
	var met atomic.Int64
	none := ""
	at.Store(&none)
	nodes, n4 := lost(t, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if stop := *at.Load(); stop == "" || step != stop {
				return false
			}
			met.Add(1)
			return true
		})
	})
	n1 := nodes[0]
	steps := []string{"tail of bank", "begin bank", "move bank"}
	at.Store(&steps[0])
	var p api.RecoveryPlan
	awaits(t, "a plan is confirmed", func() bool { // it can still change just after nodes stop
		p = n1.plan("bank")
		status, _, text := n1.ask("POST", "/v1/groups/bank/recover?timeout=6", "application/json", fmt.Appendf(nil, `{"token": %q}`, p.Token))
		if status != 504 && status != 412 {
			t.Fatalf("%d %s", status, text)
		}
		return status == 504
	})
	for _, step := range steps {
		at.Store(&step)
		met.Store(0)
		n1.until("about to "+step, func(api.GroupStatus) bool { return met.Load() > 0 })
		n4.stop()
		n4.start()
	}
	at.Store(&none)
	n1.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q}`, p.Token))
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 100}}`)
	if text := n1.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=100", ""); strings.Count(text, `"owner":"A"`) != 20 {
		t.Errorf("surviving accounts: %s", text)
	}
}

// The best surviving replica keeps the group, even if it was about to leave. Another leaving
// replica sets its data aside.
func TestSlowAGroupIsRecoveredFromACopyThatWasLeaving(t *testing.T) {
	simulate(t, testAGroupIsRecoveredFromACopyThatWasLeaving)
}

func testAGroupIsRecoveredFromACopyThatWasLeaving(t *testing.T) {
	var held atomic.Bool
	held.Store(true)
	nodes := cluster(t, 5, 0, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == "take out of bank" && held.Load() })
	})
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n2", "n3", "n4", "n5"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	for i := range 20 {
		n1.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 100}}`, i))
	}
	for _, m := range []*member{n2, n3} {
		if status, _, text := n1.ask("DELETE", "/v1/groups/bank/partitions/"+m.cfg.Name+"?timeout=1", "", nil); status != 504 {
			t.Fatalf("%s is to leave: %d %s", m.cfg.Name, status, text)
		}
	}
	nodes[3].stop()
	nodes[4].stop()
	n1.until("no majority", func(g api.GroupStatus) bool { return g.Primary == "" })
	held.Store(false)
	p := n1.plan("bank")
	from, other := n2, n3
	if p.Node == "n3" {
		from, other = n3, n2
	}
	n1.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q}`, p.Token))
	if text := from.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=100", ""); strings.Count(text, `"owner":"A"`) != 20 {
		t.Errorf("surviving accounts: %s", text)
	}
	n1.until("the other one has left", func(g api.GroupStatus) bool {
		aside, err := filepath.Glob(filepath.Join(other.cfg.Data, "aside", "*"))
		return err == nil && len(aside) == 1 && g.Primary == from.cfg.Name && partitionOf(g, other.cfg.Name).Node == ""
	})
	// It is kept while the group has no second copy.
	n1.must("POST", bankCopies, `{"node": "n1"}`)
	eventually(t, func() error {
		aside, err := filepath.Glob(filepath.Join(other.cfg.Data, "aside", "*"))
		if err == nil && len(aside) > 0 {
			err = fmt.Errorf("the copied group still has %v set aside", aside)
		}
		return err
	})
}

// A node that knows of a recovery never reopens the old shard, even if its catalog is older.
func TestSlowOldShardIsNotReopenedAfterRecovery(t *testing.T) {
	simulate(t, testOldShardIsNotReopenedAfterRecovery)
}

func testOldShardIsNotReopenedAfterRecovery(t *testing.T) {
	nodes := cluster(t, 3, 0)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n2", "n3"]}`)
	name, _, _ := strings.Cut(filepath.Base(n2.CopyFolder("bank")), "-")
	old, err := strconv.Atoi(name)
	if err != nil {
		t.Fatal(err)
	}
	n3.stop()
	n1.until("no majority", func(g api.GroupStatus) bool { return g.Primary == "" })
	n1.rebuild("bank")
	n2.stop()
	n2.start()
	n2.awaitReady() // it uses its state on disk
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := node.EditCatalog(ctx, n1.Node, old, map[string]any{
		"update": map[string]any{"table": "groups", "key": []string{"'bank'"}, "set": map[string]any{"shard": "params.row", "origin": "null"}}}); err != nil {
		t.Fatal(err)
	}
	n1.until("n2 does not open it", func(api.GroupStatus) bool {
		return slices.ContainsFunc(n2.Unready(), func(u api.Unready) bool { return strings.Contains(u.Detail, "was rebuilt") })
	})
}

// The plan's replica has handed its data to a successor, so nothing could be rebuilt from it.
func TestSlowARecoveryIsRefusedIfItsSourceWasDemotedSinceThePlan(t *testing.T) {
	simulate(t, testARecoveryIsRefusedIfItsSourceWasDemotedSinceThePlan)
}

func testARecoveryIsRefusedIfItsSourceWasDemotedSinceThePlan(t *testing.T) {
	n1 := cluster(t, 2, 2)[0]
	cat := n1.Catalog()
	g, _ := cat.Group("bank")
	n2, _ := cat.NodeNamed("n2")
	p, _ := cat.Replica("bank", n2.ID)
	doc, err := recovery.Rebuild(cat, g, recovery.Source{Shard: g.Shard, At: n2.ID, Replica: p.ID}, recovery.Decision{})
	if err != nil {
		t.Fatal(err)
	}
	n1.must("PATCH", bankCopies+"/n2", `{"kind": "standby"}`)
	err = n1.ExecuteOnCatalog(t.Context(), cat, doc)
	if refused, ok := errors.AsType[*api.Problem](err); !ok || refused.Code != catalog.CodeStale {
		t.Errorf("the recovery gives %v", err)
	}
}
