package node_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// serving starts five nodes, with the bank on the first three and last_copy=serve. If steps is not
// nil, it says where a node stops.
func serving(t *testing.T, halt func(step string) bool) []*member {
	nodes := cluster(t, 5, 0, func(cfg *node.Config) {
		if halt != nil {
			node.Halt(cfg, halt)
		}
	})
	nodes[0].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"], "settings": {"last_copy": "serve", "replace_after": "1s"}}`)
	nodes[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	return nodes
}

func witnessesOf(g api.GroupStatus) (n int) {
	for _, p := range g.Partitions {
		if p.Role == "witness" && p.Status == "available" {
			n++
		}
	}
	return n
}

// checkWitnessRefusals sends witnesses requests that need data. Each must fail immediately, not at
// its deadline.
func checkWitnessRefusals(m *member) {
	m.t.Helper()
	for _, p := range m.group().Partitions {
		if p.Role != "witness" {
			continue
		}
		for _, ask := range []struct{ method, path, code, says string }{
			{"POST", "/primary", "invalid", "has a witness of the group"},
			{"POST", "/partitions", "already_exists", "can't have a copy beside it"},
			{"DELETE", "/partitions/" + p.Node, "node_in_use", "last_copy=stop"},
		} {
			_, _, text := m.ask(ask.method, "/v1/groups/bank"+ask.path, "application/json", []byte(`{"node": "`+p.Node+`"}`))
			if !strings.Contains(text, `"code":"`+ask.code+`"`) || !strings.Contains(text, ask.says) {
				m.t.Errorf("%s %s of a witness: %s", ask.method, ask.path, text)
			}
		}
	}
}

// With last_copy=serve, witnesses replace failed replicas, so the last one still accepts updates
// (patent, paragraphs 35 and 36). A returning replica sets its old data aside and rejoins with a
// new replica id. Once it has caught up, the witness is removed.
func TestSlowDownToTheLastCopy(t *testing.T) { simulate(t, testDownToTheLastCopy) }

func testDownToTheLastCopy(t *testing.T) {
	nodes := serving(t, nil)
	n1, n2, n3, n4 := nodes[0], nodes[1], nodes[2], nodes[3]
	l := startLoad(t, []*member{n1, n4, nodes[4]})
	l.through("n3 stops", func() {
		n3.stop()
		n1.until("a witness has the place of n3", func(g api.GroupStatus) bool { return witnessesOf(g) == 1 && g.Durability == "2 copies" })
	})
	l.through("n2 stops", func() {
		n2.stop()
		n1.until("a witness has the place of n2", func(g api.GroupStatus) bool { return witnessesOf(g) == 2 && g.Durability == "1 copy" })
	})
	l.through("one copy", func() {
		g := n4.until("n1 is primary", func(g api.GroupStatus) bool { return g.Primary == "n1" })
		for _, p := range g.Partitions {
			if p.Role == "witness" && (p.Kind != "witness" || p.Revision != 0) {
				t.Errorf("a witness is shown as %+v", p)
			}
		}
		if r := n1.verify(); !r.Equal || len(r.Partitions) != 1 {
			t.Errorf("the witnesses are verified: %+v", r)
		}
	})
	checkWitnessRefusals(n1)
	// last_copy=stop needs a majority of the data replicas, but only one is left.
	if status, _, text := n1.ask("PUT", "/v1/groups/bank/settings", "application/json", []byte(`{"last_copy": "stop"}`)); status != 409 || !strings.Contains(text, "start n2, n3 again") {
		t.Errorf("last_copy=stop while witnesses vote: %d %s", status, text)
	}
	l.through("n2 comes back", func() {
		n2.start()
		n1.until("a witness has gone", func(g api.GroupStatus) bool { return witnessesOf(g) == 1 && g.Durability == "2 copies" })
	})
	l.through("n3 comes back", func() {
		n3.start()
		n1.until("no witness is left", func(g api.GroupStatus) bool { return len(g.Partitions) == 3 && g.Durability == "" })
	})
	for _, m := range []*member{n2, n3} {
		aside, err := filepath.Glob(filepath.Join(m.cfg.Data, "aside", "*"))
		if err != nil || len(aside) != 1 {
			t.Errorf("%s has %v aside, %v", m.cfg.Name, aside, err)
		}
	}
	for _, m := range nodes[3:] {
		m.until("its witness is wiped", func(api.GroupStatus) bool { return len(m.onDisk()) == 0 })
	}
	l.stop(n1)
}

// Every step is repeatable. The primary stops before each one, and another primary resumes.
func TestSlowDownToTheLastCopyWithStepsThatAreBrokenOff(t *testing.T) {
	simulate(t, testDownToTheLastCopyWithStepsThatAreBrokenOff)
}

func testDownToTheLastCopyWithStepsThatAreBrokenOff(t *testing.T) {
	var at atomic.Pointer[string]
	var mu sync.Mutex
	met := map[string]bool{}
	halt := func(step string) {
		at.Store(&step)
	}
	nodes := serving(t, func(step string) bool {
		if stop := at.Load(); stop == nil || *stop == "" || !strings.HasPrefix(step, *stop) {
			return false
		}
		mu.Lock()
		met[*at.Load()] = true
		mu.Unlock()
		return true
	})
	n1, n3 := nodes[0], nodes[2]
	brokenOff := func(step string) {
		t.Helper()
		n1.until("about to "+step, func(api.GroupStatus) bool {
			mu.Lock()
			defer mu.Unlock()
			return met[step]
		})
		for _, m := range nodes[:2] { // the old primary's in-memory state is lost
			m.tryToLead()
		}
	}
	halt("replace")
	n3.stop()
	brokenOff("replace")
	halt("make room")
	brokenOff("make room")
	halt("let in")
	brokenOff("let in")
	halt("")
	n1.until("a witness has the place of n3", func(g api.GroupStatus) bool { return witnessesOf(g) == 1 })
	halt("return")
	n3.start()
	brokenOff("return")
	halt("stop bank")
	brokenOff("return")
	halt("promote")
	brokenOff("promote")
	halt("drop")
	brokenOff("drop")
	halt("take out")
	brokenOff("take out")
	halt("end_partition")
	brokenOff("end_partition")
	halt("")
	n1.until("no witness is left", func(g api.GroupStatus) bool { return len(g.Partitions) == 3 && g.Durability == "" })
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	if r := n1.verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
	if _, err := os.Stat(filepath.Join(n3.cfg.Data, "aside")); err != nil {
		t.Error(err)
	}
}

func TestSettingsOfTheLastCopyAreChecked(t *testing.T) {
	simulate(t, testSettingsOfTheLastCopyAreChecked)
}

func testSettingsOfTheLastCopyAreChecked(t *testing.T) {
	n1 := cluster(t, 1, 0)[0]
	for _, settings := range []string{`{"last_copy": "go"}`, `{"last_copy": "serve", "replace_after": "1ms"}`} {
		if status, _, text := n1.ask("POST", "/v1/groups", "application/json", []byte(`{"name": "bank", "copies": 1, "settings": `+settings+`}`)); status != 422 {
			t.Errorf("%s: %d %s", settings, status, text)
		}
	}
}

// The node still votes in its other groups, and keeps its entry in the catalog up to date.
func TestSlowABrokenCopyOrWitnessHarmsNoOtherGroup(t *testing.T) {
	simulate(t, testABrokenCopyOrWitnessHarmsNoOtherGroup)
}

func testABrokenCopyOrWitnessHarmsNoOtherGroup(t *testing.T) {
	nodes := cluster(t, 4, 0)
	n1, n4 := nodes[0], nodes[3]
	n1.must("POST", "/v1/groups", `{"name": "locked", "nodes": ["n4"]}`)
	for _, group := range []string{"blocked", "sound"} {
		n1.must("POST", "/v1/groups", `{"name": "`+group+`", "nodes": ["n1", "n2", "n3"], "settings": {"last_copy": "serve", "replace_after": "1s"}}`)
	}
	nodes[2].stop()
	var folders []string // of the catalog, and then of the groups in their order
	awaits(t, "n4 has both witnesses", func() bool {
		folders, _ = filepath.Glob(filepath.Join(n4.cfg.Data, "groups", "*"))
		return len(folders) == 4
	})
	n4.stop()
	locked, err := store.Open(store.Options{Dir: folders[1]})
	if err != nil {
		t.Fatal(err)
	}
	defer locked.Close()
	if err := errors.Join(os.Remove(folders[2]), os.WriteFile(folders[2], nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	n4.cfg.Labels = map[string]string{"zone": "new"}
	n4.start()
	eventually(t, func() error {
		_, _, unready := n4.ask("GET", "/readyz", "", nil)
		zone := n1.node("n4").Labels["zone"]
		if zone != "new" || strings.Contains(unready, "sound") || !strings.Contains(unready, `"locked"`) || !strings.Contains(unready, `"blocked"`) {
			return fmt.Errorf("n4 is in the zone %q, and answers %s", zone, unready)
		}
		return nil
	})
}

// lastLost fails the bank's replicas on n3, n2 and n1 in turn, until only witnesses remain. Each
// round opens an account that the failed replicas lack.
func lastLost(t *testing.T, halt func(step string) bool, before func(nodes []*member)) []*member {
	nodes := serving(t, halt)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	open := func(id string) {
		t.Helper()
		n1.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": %q, "owner": "A", "balance": 100}}`, id))
	}
	open("three")
	n3.crash()
	n1.until("a witness has the place of n3", func(g api.GroupStatus) bool { return witnessesOf(g) == 1 && g.Durability == "2 copies" })
	open("two")
	n2.crash() // it has the last account only in its log
	n1.until("a witness has the place of n2", func(g api.GroupStatus) bool { return witnessesOf(g) == 2 && g.Durability == "1 copy" })
	open("one")
	if before != nil {
		before(nodes)
	}
	n1.stop()
	return nodes
}

// If the last replica is lost, an operator recovers the group from the replaced ones. Updates that
// only the lost replicas had may be gone.
func TestSlowAGroupIsRecoveredFromACopyThatWasReplaced(t *testing.T) {
	t.Parallel()
	for _, k := range []struct {
		name, accounts string
		halt           func(step string) bool
		before         func(nodes []*member)
	}{
		{name: "with its node away"},
		{name: "which has come back, and not joined yet",
			halt: func() func(string) bool {
				var back atomic.Bool
				return func(step string) bool {
					if step == "return in bank" {
						back.Store(true)
					}
					return step == "let in to bank" && back.Load()
				}
			}(),
			before: func(nodes []*member) {
				n2 := nodes[1]
				n2.start()
				nodes[0].until("the old data of n2 is aside", func(api.GroupStatus) bool {
					aside, err := filepath.Glob(filepath.Join(n2.cfg.Data, "aside", "*"))
					return err == nil && len(aside) == 1
				})
			}},
	} {
		simulateCase(t, k.name, func(t *testing.T) {
			nodes := lastLost(t, k.halt, k.before)
			n2, n4 := nodes[1], nodes[3]
			for _, m := range nodes[1:3] {
				if m.Node == nil {
					m.start()
				}
			}
			var p api.RecoveryPlan
			n4.until("n2 has what is left", func(api.GroupStatus) bool {
				status, _, text := n4.ask("GET", "/v1/groups/bank/recover", "", nil)
				if status != 200 { // no node with data has reported yet
					return false
				}
				p = api.RecoveryPlan{}
				decode(t, text, &p)
				return len(p.Copies) == 5 && p.Node == "n2" && p.Copies[2].Status == "replaced" // n3 answers too, and does not count
			})
			if len(p.MayBeLost) != 1 || p.MayBeLost[0].Node != "n1" || !strings.Contains(p.Warnings[0], "unless one of n1 comes back") {
				t.Errorf("the plan is %+v", p)
			}
			n4.must("POST", "/v1/groups/bank/recover", fmt.Sprintf(`{"token": %q}`, p.Token))
			if text := n2.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=100", ""); !strings.Contains(text, `"two"`) || strings.Contains(text, `"one"`) {
				t.Errorf("it has %s", text)
			}
			n4.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "after", "owner": "A", "balance": 100}}`)
		})
	}
}

func TestSlowANodeIsReplacedAfterAWitnessHasTakenItsPlace(t *testing.T) {
	simulate(t, testANodeIsReplacedAfterAWitness)
}

func testANodeIsReplacedAfterAWitness(t *testing.T) {
	nodes := serving(t, nil)
	n1 := nodes[0]
	l := startLoad(t, nodes[:2])
	nodes[2].stop()
	n1.until("a witness on n4 has the place of n3", func(g api.GroupStatus) bool { return witnessesOf(g) == 1 && g.Durability == "2 copies" })
	n1.refuses("POST", "/v1/nodes/n3/replace", `{"with": "n4"}`, 409, "node_in_use", "n4 has a witness")
	l.through("n3 is replaced", func() {
		n1.must("POST", "/v1/nodes/n3/replace", `{"with": "n5"}`)
		n1.awaitHealed("n1", "n2", "n5")
	})
	l.stop(n1)
}
