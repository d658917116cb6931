package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

func transferOf(amount int) string {
	return fmt.Sprintf(`{"procedure": "transfer", "params": {"from": "a", "to": "b", "amount": %d}}`, amount)
}

// With authentication on, every node denies by default, with or without a replica. Turning it on
// can't lock the admin out.
func TestSlowAuthentication(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n4 := newMember(t, "n4", nodes[0].cfg.Raft) // without a replica
	var logs logBuffer
	n4.cfg.Log = logs.logger()
	n4.start()
	n4.awaitReady()
	all := append(nodes, n4)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "till", "balance": 1000000}}`)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "bob", "balance": 0}}`)

	if status, text := nodes[1].as("", "PUT", "/v1/auth", `{"enabled": true}`); status != 422 || !strings.Contains(text, "nobody could turn it off") {
		t.Fatalf("turning authentication on anonymously: %d %s", status, text)
	}
	admin := nodes[1].grant("", "admin", "admin")
	nodes[2].enableAuthentication(admin)
	awaitsAll(t, all, "nobody may ask", func(n *member) bool { status, _ := n.as("", "GET", "/v1/status", ""); return status == 401 })

	if status, text := nodes[0].as(admin, "PUT", "/v1/roles/till", "role: till\ngroup: bank\ncall: [{procedure: transfer, when: 'true'}]\nread: [{table: accounts, when: \"row.owner == caller.name\"}]"); status != 201 {
		t.Fatalf("the role: %d %s", status, text)
	}
	tokens := map[string]string{
		"nobody": "", "forger": admin[:len(admin)-1] + "x", "till": nodes[0].grant(admin, "till", "till"), "reader": nodes[0].grant(admin, "reader", "reader@bank"),
		"writer": nodes[0].grant(admin, "writer", "writer@bank"), "stranger": nodes[0].grant(admin, "stranger", "writer@shop"),
		"operator": nodes[0].grant(admin, "operator", "operator"), "prometheus": nodes[0].grant(admin, "prometheus", "metrics"), "admin": admin,
	}
	open := `{"procedure": "open", "params": {"id": "%s", "owner": "x", "balance": 1}}`
	for _, c := range []struct{ method, path, body, may string }{
		{"GET", "/healthz", "", "nobody forger till reader writer stranger operator prometheus admin"},
		{"GET", "/v1/auth", "", "nobody forger till reader writer stranger operator prometheus admin"},
		{"GET", "/v1/status", "", "reader writer stranger operator admin"},
		{"GET", "/v1/groups/bank/schema", "", "reader writer operator admin"},
		{"GET", "/metrics", "", "operator prometheus admin"},
		{"GET", "/v1/tokens", "", "admin"},
		{"GET", "/v1/auth/tokens", "", "admin"},
		{"GET", "/v1/groups/bank/export?from=now", "", "admin"},
		{"PUT", "/v1/groups/bank/settings", `{"heartbeat": "100ms"}`, "operator admin"},
		{"PUT", "/v1/groups/bank/schema?dry_run=true", `{"tables": {}}`, "admin"},
		{"GET", "/v1/groups/bank/tables/accounts/rows", "", "till reader writer admin"},
		{"GET", "/v1/groups/bank/tables/accounts/rows?key=a", "", "till reader writer admin"},
		{"GET", "/v1/groups/bank/tables/accounts/rows?key=b", "", "reader writer admin"},
		{"POST", "/v1/groups/bank/query", `{"steps": [{"get": {"table": "accounts", "key": ["'b'"]}}]}`, "reader writer admin"},
		{"POST", "/v1/groups/bank/transactions", transferOf(1), "till writer admin"},
		{"POST", "/v1/groups/bank/transactions", open, "writer admin"},
	} {
		for i, n := range all {
			for who, token := range tokens {
				body := c.body
				if body == open {
					body = fmt.Sprintf(open, who+n.cfg.Name)
				}
				status, text := n.as(token, c.method, c.path, body)
				if may := strings.Contains(" "+c.may+" ", " "+who+" "); may != (status/100 == 2) || !may && status != 401 && status != 403 {
					t.Errorf("%s %s of %s at n%d: %d %.200s", c.method, c.path, who, i+1, status, text)
				}
			}
		}
	}
	if _, text := n4.as(tokens["till"], "GET", "/v1/groups/bank/tables/accounts/rows", ""); !strings.Contains(text, `"id":"a"`) || strings.Contains(text, `"id":"b"`) {
		t.Errorf("the till sees %s", text)
	}

	if status, text := nodes[0].as(admin, "DELETE", "/v1/auth/tokens/admin", ""); status != 422 {
		t.Errorf("removing the last admin: %d %s", status, text)
	}
	// The admin token is lost. A node's recovery token can create another, but only at that node.
	owner, err := os.ReadFile(filepath.Join(nodes[2].cfg.Data, "recovery.token"))
	if err != nil {
		t.Fatal(err)
	}
	secret := strings.TrimSpace(string(owner))
	if status, _ := nodes[0].as(secret, "GET", "/v1/auth/tokens", ""); status != 401 {
		t.Errorf("n1 accepts another node's recovery token: %d", status)
	}
	again := nodes[2].grant(secret, "root", "admin")
	if status, text := nodes[1].as(again, "PUT", "/v1/auth", `{"enabled": false}`); status != 200 {
		t.Errorf("turned off: %d %s", status, text)
	}
	awaitsAll(t, all, "everybody may ask again", func(n *member) bool {
		status, _ := n.as("", "POST", "/v1/groups/bank/transactions", transferOf(1))
		return status == 200
	})
	var audit string
	awaits(t, "what was done is recorded, with its end", func() bool {
		_, audit = nodes[1].as("", "GET", "/v1/audit?limit=1000", "")
		return !strings.Contains(audit, `"status":0`)
	})
	for _, want := range []string{
		`"caller":"","from":"127.0.0.1","node":"n2","action":"post auth_tokens","target":"admin","status":201`,
		`"action":"put role","target":"till","status":201`, `"caller":"operator"`, `"action":"put settings","group":"bank","status":200`,
		`"caller":"owner.n3"`, `"caller":"root"`,
	} {
		if !strings.Contains(audit, want) {
			t.Errorf("%s is not in %s", want, audit)
		}
	}
	_, metrics := nodes[0].as("", "GET", "/metrics", "")
	_, list := nodes[0].as("", "GET", "/v1/auth/tokens", "")
	tokens["root"], tokens["owner"] = again, strings.TrimSuffix(secret, "_recovery")
	for who, token := range tokens {
		if part := token[strings.LastIndex(token, "_")+1:]; part != "" && strings.Contains(logs.String()+metrics+list+audit, part) {
			t.Errorf("the token of %s can be read in logs, metrics or the list of tokens", who)
		}
	}
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// Once a revocation is acknowledged, no transaction sent with the token commits at any node.
func TestRevokedUnderLoad(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1000000}}`)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 0}}`)
	admin := nodes[0].grant("", "admin", "admin")
	nodes[0].enableAuthentication(admin)
	till := nodes[0].grant(admin, "till", "writer@bank")
	var revoked, stop atomic.Bool
	var committed, refused atomic.Int64
	var work sync.WaitGroup
	for _, n := range nodes {
		for range 4 {
			work.Go(func() {
				for !stop.Load() {
					late := revoked.Load()
					switch status, text := n.as(till, "POST", "/v1/groups/bank/transactions", transferOf(1)); status {
					case 200:
						if committed.Add(1); late {
							t.Errorf("a transaction sent after the revocation committed: %s", text)
						}
					case 401, 403:
						refused.Add(1)
					default:
						t.Errorf("%d %s", status, text)
					}
				}
			})
		}
	}
	awaits(t, "transfers commit", func() bool { return committed.Load() > 200 })
	status, text := nodes[1].as(admin, "DELETE", "/v1/auth/tokens/till", "")
	revoked.Store(true)
	if status != 200 || strings.Contains(text, "pending") {
		t.Errorf("the revocation: %d %s", status, text)
	}
	before := refused.Load()
	awaits(t, "all are refused", func() bool { return refused.Load() > before+200 })
	stop.Store(true)
	work.Wait()
	_, row := nodes[2].as(admin, "GET", "/v1/groups/bank/tables/accounts/rows?key=b", "")
	if !strings.Contains(row, fmt.Sprintf(`"balance":%d,`, committed.Load())) {
		t.Errorf("%d transfers were answered as committed, and the row is %s", committed.Load(), row)
	}
}

// A joining node denies by default from its first answer, although it replays the catalog from a
// time when authentication was off.
func TestJoiningNodeDeniesByDefault(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start()
	n1.awaitReady()
	admin := n1.grant("", "admin", "admin")
	if status, text := n1.as(admin, "PUT", "/v1/auth", `{"enabled": true}`); status != 200 {
		t.Fatal(status, text)
	}
	n2 := newMember(t, "n2", n1.cfg.Raft)
	n2.start()
	for ready := false; !ready; {
		select {
		case <-n2.Ready():
			ready = true
		default:
		}
		if status, text := n2.as("", "GET", "/v1/nodes", ""); status != 401 && status != 503 {
			t.Fatalf("nobody is served: %d %s", status, text)
		}
		if status, text := n2.as(admin, "GET", "/v1/nodes", ""); status != 200 && status != 503 {
			t.Fatalf("the admin is refused: %d %s", status, text)
		}
	}
}

// A transaction's cost is known only after execution, so it counts against the caller's next
// request. An admin can change the limit of a token in use.
func TestTransactionsCostTheirCallers(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	for _, id := range []string{"a", "b"} {
		n.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "`+id+`", "owner": "A", "balance": 1000}}`)
	}
	admin := n.grant("", "admin", "admin")
	n.enableAuthentication(admin)
	till := n.grant(admin, "till", "writer@bank")
	transfer := func() (int, string) {
		return n.as(till, "POST", "/v1/groups/bank/transactions", transferOf(1))
	}
	limited := func(body string) {
		t.Helper()
		if status, text := n.as(admin, "PUT", "/v1/auth/tokens/till", body); status != 200 {
			t.Fatalf("%s: %d %s", body, status, text)
		}
	}
	limited(`{"cost": 20}`)
	var status int
	var text string
	awaits(t, "a transfer is refused", func() bool {
		status, text = transfer()
		return status == 429
	})
	if !strings.Contains(text, `"limit":"cost","caller":"till"`) || !strings.Contains(text, "20 units a second") {
		t.Errorf("%d %s", status, text)
	}
	limited(`{"rate": 1000, "cost": 0}`)
	if status, text = transfer(); status != 200 {
		t.Errorf("without the limit: %d %s", status, text)
	}
	if _, text = n.as(admin, "GET", "/v1/auth/tokens", ""); !strings.Contains(text, `"rate":1000`) || strings.Contains(text, `"cost"`) {
		t.Errorf("the tokens are %s", text)
	}
	if status, text = n.as(admin, "PUT", "/v1/auth/tokens/till", `{"concurrency": -1}`); status != 422 || !strings.Contains(text, "/concurrency: write the concurrent requests") {
		t.Errorf("less than nothing: %d %s", status, text)
	}
}

// A failover or a recovery of the catalog can lose the beginning of an action that is under way. Its
// number then belongs to another action, or to none yet.
func TestAnActionWhoseRecordIsLostIsRecordedAgain(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	ended := func(target string) []api.Action {
		t.Helper()
		return wait.Until(t, "the audit log has the result for "+target, func() ([]api.Action, bool) {
			var log struct{ Actions []api.Action }
			decode(t, m.must("GET", "/v1/audit", ""), &log)
			return log.Actions, slices.ContainsFunc(log.Actions, func(a api.Action) bool { return a.Target == target && a.Status != 0 })
		})
	}
	m.grant("", "ann", "admin")
	before := ended("ann")
	last := before[len(before)-1]
	for i, number := range []int64{last.Number, last.Number + 100} {
		lost := api.Action{Number: number, Time: last.Time.Add(-time.Nanosecond), Node: "n1", Action: "delete role", Target: fmt.Sprint("teller", i), Status: 404}
		m.EndAction(lost)
		got := ended(lost.Target)
		lost.Number = last.Number + 1 + int64(i)
		if len(got) != len(before)+1+i || got[len(before)-1] != last || got[len(got)-1] != lost {
			t.Fatalf("after %+v, the log has %+v", last, got[len(before)-1:])
		}
	}
	last.Target = "bob"
	m.EndAction(last)
	if got := ended("bob"); len(got) != len(before)+2 || got[len(before)-1] != last {
		t.Errorf("after the end of an action whose record was kept, the log has %+v", got[len(before)-1:])
	}
}

func TestAnEmptyGroupElsewhereDelaysNoRevocation(t *testing.T) {
	simulate(t, testAnEmptyGroupElsewhereDelaysNoRevocation)
}

func testAnEmptyGroupElsewhereDelaysNoRevocation(t *testing.T) {
	nodes := cluster(t, 2, 0)
	n1, n2 := nodes[0], nodes[1]
	n1.must("POST", "/v1/groups", `{"name": "empty", "nodes": ["n1"]}`)
	admin := n1.grant("", "admin", "admin")
	n1.grant("", "till", "writer")
	n1.enableAuthentication(admin)
	if text := n2.answers(admin, "DELETE", "/v1/auth/tokens/till", "", 200); strings.Contains(text, "pending") {
		t.Errorf("the group has a primary, but the answer is %s", text)
	}
}
