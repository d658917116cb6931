package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
)

// as sends a request with a token.
func (m *member) as(token, method, path, body string) (int, string) {
	m.t.Helper()
	rq, err := http.NewRequest(method, "http://"+m.cfg.HTTP+path, strings.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	if token != "" {
		rq.Header.Set("Authorization", "Bearer "+token)
	}
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		m.t.Error(err)
		return 0, ""
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		m.t.Error(err)
	}
	m.answered(method, path, rs.StatusCode, string(text))
	return rs.StatusCode, string(text)
}

// grant creates a token.
func (m *member) grant(by, name string, roles ...string) string {
	m.t.Helper()
	body, err := json.Marshal(map[string]any{"name": name, "roles": roles})
	if err != nil {
		m.t.Fatal(err)
	}
	status, text := m.as(by, "POST", "/v1/auth/tokens", string(body))
	var made struct{ Token string }
	if err := json.Unmarshal([]byte(text), &made); err != nil || status != 201 || made.Token == "" {
		m.t.Fatalf("no token for %s: %d %s", name, status, text)
	}
	return made.Token
}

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
	awaits(t, "every node knows callers", func() bool {
		status, _ := nodes[2].as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
	awaitsAll(t, all, "nobody may ask", func(n *member) bool { status, _ := n.as("", "GET", "/v1/status", ""); return status == 401 })

	if status, text := nodes[0].as(admin, "PUT", "/v1/roles/till", "role: till\ngroup: bank\ncall: [transfer]\nread: [{table: accounts, when: \"row.owner == caller.name\"}]"); status != 201 {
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
	tokens["root"], tokens["owner"] = again, secret
	for who, token := range tokens {
		if part := token[strings.LastIndex(token, "_")+1:]; part != "" && strings.Contains(logs.String()+metrics+list+audit, part) {
			t.Errorf("the token of %s can be read in logs, metrics or the list of tokens", who)
		}
	}
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}

func awaitsAll(t *testing.T, all []*member, what string, is func(*member) bool) {
	t.Helper()
	for _, n := range all {
		awaits(t, what+" at "+n.cfg.Name, func() bool { return is(n) })
	}
}

// Once a revocation is acknowledged, no transaction sent with the token commits at any node.
func TestRevokedUnderLoad(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1000000}}`)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 0}}`)
	admin := nodes[0].grant("", "admin", "admin")
	awaits(t, "every node knows callers", func() bool {
		status, _ := nodes[0].as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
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

// logBuffer captures a node's log at all levels.
type logBuffer struct {
	mu sync.Mutex
	bytes.Buffer
}

func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.Write(p)
}

func (b *logBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Buffer.String()
}

func (b *logBuffer) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(b, &slog.HandlerOptions{Level: slog.LevelDebug}))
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
