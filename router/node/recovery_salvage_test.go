package node_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// awaitAside waits until the nodes that answer have exactly this data set aside, apart from former catalogs.
func (m *member) awaitAside(want ...string) []api.SetAside {
	m.t.Helper()
	return wait.Until(m.t, fmt.Sprint("set aside are ", want), func() ([]api.SetAside, bool) {
		var list api.SetAsideList
		status, _, text := m.ask("GET", "/v1/salvage", "", nil)
		if status != 200 || json.Unmarshal([]byte(text), &list) != nil {
			return nil, false
		}
		var got []string
		list.Copies = slices.DeleteFunc(list.Copies, func(c api.SetAside) bool { return c.Group == "system" })
		for _, c := range list.Copies {
			got = append(got, c.Group+" on "+c.Node)
		}
		slices.Sort(got)
		return list.Copies, slices.Equal(got, want)
	})
}

func warnsOfRevocations(s *api.ClusterStatus) bool {
	return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool { return strings.Contains(t.What, "lost revocations") })
}

// leftBehind stops n3 once it has all, lets the others do something, and recovers the catalog from n3.
func leftBehind(nodes []*member, meanwhile func()) {
	n3 := nodes[2]
	n3.must("GET", "/v1/audit", "") // it has caught up
	n3.stop()
	meanwhile()
	each(nodes[:2], (*member).crash)
	n3.start()
	n3.recoverCatalog()
}

func TestSlowWhatARecoveryLostIsSalvaged(t *testing.T) { simulate(t, testWhatARecoveryLostIsSalvaged) }

func testWhatARecoveryLostIsSalvaged(t *testing.T) {
	nodes := three(t)
	n1, n3 := nodes[0], nodes[2]
	n1.must("POST", "/v1/groups", `{"name": "moved", "nodes": ["n2"]}`)
	n1.must("PUT", "/v1/groups/moved/schema", `{"topics": {"jobs": {}}}`)
	n1.openAccount("kept")
	n3.hasAccount("kept")
	leftBehind(nodes, func() {
		n1.openAccount("lost")
		n1.openAccount("too")
		n1.must("POST", "/v1/groups", `{"name": "new", "nodes": ["n1"]}`)
		n1.must("PUT", "/v1/groups/new/schema", `{"topics": {"jobs": {}}}`)
		n1.must("POST", "/v1/groups/moved/partitions", `{"node": "n1"}`)
	})
	n3.rebuild("bank")
	n1.start()
	if list := n3.awaitAside("bank on n1", "moved on n1", "new on n1"); list[0].Cause != api.ByRecovery || !list[2].Unknown {
		t.Errorf("the list is %+v", list)
	}
	n3.untilStatus("data is set aside", advisesSalvage)
	if page := n3.salvage("POST", "bank?as=bank-lost"); lostIDs(page) != "open-lost open-too " {
		t.Errorf("the answer is %+v", page)
	}
	n3.must("GET", "/v1/groups/bank-lost/tables/accounts/rows?key=lost", "")
	n3.answerHas("", "/v1/salvage/system", "hashes of tokens") // it is compared
	n3.salvage("POST", "system?as=system-lost")
	n3.must("GET", "/v1/groups/system-lost/tables/groups/rows?key=new", "")

	n3.must("DELETE", "/v1/groups/bank", "")
	n1.stop()
	n1.start()
	n3.awaitAside("bank on n1", "moved on n1", "new on n1")
	n3.answerHas("", "/v1/salvage/system", "hashes of tokens") // it is compared again
	for _, group := range []string{"bank", "moved", "new", "system"} {
		n3.must("DELETE", "/v1/salvage/"+group, "")
	}
	n3.untilStatus("nothing is set aside", func(s *api.ClusterStatus) bool { return !advisesSalvage(s) })
	if left := n1.aside(); left != nil {
		t.Errorf("%v is left", left)
	}
}

func TestSlowLostRevocationsTakeEffect(t *testing.T) { simulate(t, testLostRevocationsTakeEffect) }

func testLostRevocationsTakeEffect(t *testing.T) {
	var halted atomic.Int32 // 1: it halts after the tokens, 2: it got there
	nodes := three(t, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			return step == "revoke again in counters" && (halted.CompareAndSwap(1, 2) || halted.Load() == 2)
		})
	})
	n1, n3 := nodes[0], nodes[2]
	putRole := func(m *member, name, procedure string) {
		m.must("PUT", "/v1/roles/"+name, fmt.Sprintf(`{"role": %q, "group": "bank", "call": [{"procedure": %q}]}`, name, procedure))
	}
	for _, name := range []string{"deleted", "changed", "applied", "granted"} {
		putRole(n1, name, "transfer")
	}
	n1.must("PUT", "/v1/tasks/job", `{"group": "bank"}`)
	admin, leaver, limited := n1.grant("", "root", "admin"), n1.grant("", "leaver", "reader"), n1.grant("", "limited", "reader")
	var join struct{ ID string }
	decode(t, n1.must("POST", "/v1/tokens", `{}`), &join)
	leftBehind(nodes, func() {
		for _, path := range []string{"auth/tokens/leaver", "auth/tokens/limited", "roles/deleted", "roles/applied", "roles/granted", "tasks/job", "tokens/" + join.ID} {
			n1.must("DELETE", "/v1/"+path, "")
		}
		putRole(n1, "changed", "open")
		// The route waits for every node, so this stands for one that answers and lags.
		if err := node.EditCatalog(t.Context(), n1.Node, "callers_required", json.RawMessage(`{"upsert": {"table": "counters", "row": {"name": "params.row", "next": "1"}}}`)); err != nil {
			t.Fatal(err)
		}
	})
	later, namesake := n3.grant("", "later", "granted"), n3.grant("", "leaver", "reader")
	putRole(n3, "applied", "transfer") // it changes nothing
	n3.must("PUT", "/v1/auth/tokens/limited", `{"rate": 1000}`)

	halted.Store(1)
	n1.start()
	awaits(t, "half of them are in effect", func() bool { return halted.Load() == 2 })
	n1.crash()
	halted.Store(0)
	n1.start()
	n3.answerHas(admin, "/v1/status", "lost revocations")
	if text := n3.answers(namesake, "GET", "/v1/status", "", 200); strings.Contains(text, "is revoked again") {
		t.Errorf("a reader sees %s", text)
	}
	n3.answerHas(admin, "/v1/salvage", `"group":"system"`)
	for token, status := range map[string]int{"": 401, leaver: 401, limited: 401, later: 403, namesake: 403, admin: 200} {
		n3.answers(token, "GET", "/v1/audit", "", status)
	}
	for path, status := range map[string]int{"roles/deleted": 404, "roles/applied": 200, "roles/granted": 200, "tasks/job": 404} {
		n3.answers(admin, "GET", "/v1/"+path, "", status)
	}
	n3.answers(admin, "GET", "/v1/roles/changed", "", 200, `"open"`)
	n3.answers(admin, "GET", "/v1/salvage/system", "", 200, "of leaver is revoked again", "join token "+join.ID, "role granted had been changed or deleted")
	n3.answers(admin, "GET", "/v1/salvage/system", "", 200, "has lost the action", "delete role deleted")
	n3.answers(admin, "POST", "/v1/salvage/system?as=system-lost", "", 422, "hashes of tokens")
	const changes = 7
	audited := func() {
		t.Helper()
		if text := n3.answers(admin, "GET", "/v1/audit", "", 200); strings.Count(text, `"lost revocation"`) != changes {
			t.Errorf("the audit log is %s", text)
		}
	}
	audited()

	n3.answers(admin, "PUT", "/v1/auth", `{"enabled": false}`, 200)
	putRole(n3, "deleted", "open")
	n1.stop()
	n1.start()
	n1.untilStatus("it has compared again", warnsOfRevocations)
	n3.must("GET", "/v1/roles/deleted", "")
	audited()

	var forget []any // as after 10,000 later actions
	for number := range 100 {
		forget = append(forget, json.RawMessage(fmt.Sprintf(`{"delete": {"table": "audit", "key": ["%d"], "optional": true}}`, number)))
	}
	eventually(t, func() error { return node.EditCatalog(t.Context(), n3.Node, "", forget...) })
	n1.stop()
	n1.start()
	n3.answerHas(admin, "/v1/salvage/system", "hashes of tokens") // it has compared again
	n3.must("GET", "/v1/roles/applied", "")
	n3.answerHas(admin, "/v1/salvage", `"group":"system"`)
	n3.setAside("n2") // a discard skips a node that doesn't answer yet
	n3.must("DELETE", "/v1/salvage/system", "")
	n3.untilStatus("the warning has ended", func(s *api.ClusterStatus) bool { return !warnsOfRevocations(s) })
}

func TestSlowSalvagePrefersTheLatestPrimary(t *testing.T) {
	simulate(t, testSalvagePrefersTheLatestPrimary)
}

func testSalvagePrefersTheLatestPrimary(t *testing.T) {
	nodes := cluster(t, 8, 0)
	n1, n4, deposed, majority := nodes[0], nodes[3], nodes[3:5], nodes[5:]
	n1.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n4", "n5", "n6", "n7", "n8"]}`)
	n1.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	n1.must("POST", "/v1/groups/bank/primary", `{"node": "n4"}`)
	n4.openAccount("kept")

	each(majority, (*member).crash)
	const unanswered = `{"procedure": "open", "params": {"id": "unanswered", "owner": "O", "balance": 1}}`
	n4.ask("POST", "/v1/groups/bank/transactions", "application/json", []byte(unanswered))
	each(deposed, (*member).crash)
	each(majority, (*member).start)
	n1.openAccount("lost")
	each(majority, (*member).crash)

	each(deposed, (*member).start)
	n1.answerHas("", "/v1/groups/bank/recover", `"token"`)
	n1.rebuild("bank")
	each(majority, (*member).start)
	wait.Until(t, "the acknowledged transaction is listed", func() (string, bool) {
		_, text := n1.as("", "GET", "/v1/salvage/bank", "")
		return text, strings.Contains(text, "open-lost") && !strings.Contains(text, `"missing"`)
	})
}
