package node_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/datadir"
	"lockstep/router/order"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// member is a node of a test's cluster, in this process.
type member struct {
	t    *testing.T
	cfg  node.Config
	bank string // the name of the test's bank
	*node.Node
}

func (m *member) bankPath() string { return "/v1/groups/" + m.bank }

func freeAddress(t *testing.T) string {
	address, err := ports.TakeAddress()
	if err != nil {
		t.Fatal(err)
	}
	return address
}

func newMember(t *testing.T, name string, join ...string) *member {
	cfg := node.Defaults()
	cfg.Name, cfg.Data = name, filepath.Join(t.TempDir(), name)
	cfg.HTTP, cfg.Raft = freeAddress(t), freeAddress(t)
	cfg.Bootstrap, cfg.Join = len(join) == 0, join
	node.Patient(&cfg)
	node.EndsWith(&cfg, t.Context())
	node.Disk(&cfg, func() (free, total uint64) { return 50 << 30, 100 << 30 }) // a fuller one would be a trouble in status
	return &member{t: t, cfg: cfg, bank: "bank"}
}

func (m *member) start() {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := node.Start(ctx, m.cfg)
	if err != nil {
		m.t.Fatal(err)
	}
	m.Node = n
	m.t.Cleanup(m.stop)
}

func (m *member) stop() {
	if m.Node == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := m.Node.Stop(ctx); err != nil {
		m.t.Errorf("%s did not stop cleanly: %v", m.cfg.Name, err)
	}
	m.Node = nil
}

// refused starts a node that must not start, and returns why.
func (m *member) refused() error {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	n, err := node.Start(ctx, m.cfg)
	if err == nil {
		m.Node = n
		m.stop()
		m.t.Fatalf("%s starts", m.cfg.Name)
	}
	return err
}

func (m *member) ask(method, path, kind string, body []byte) (int, http.Header, string) {
	m.t.Helper()
	rq, err := http.NewRequest(method, "http://"+m.cfg.HTTP+path, bytes.NewReader(body))
	if err != nil {
		m.t.Fatal(err)
	}
	rq.Header.Set("Content-Type", kind)
	rs, err := http.DefaultClient.Do(rq)
	if err != nil {
		m.t.Fatal(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		m.t.Fatal(err)
	}
	m.answered(method, path, rs.StatusCode, string(text))
	return rs.StatusCode, rs.Header, string(text)
}

func (m *member) must(method, path, body string) string {
	m.t.Helper()
	kind := "application/json"
	if strings.Contains(path, "schema") {
		kind = "application/yaml"
	}
	var status int
	// A busy machine may cause an election at any time. A read that meets one is repeated, as clients do.
	// So is a change that asks for it: a connection may outlive a simulated crash, and get that answer at once.
	// And so is a handover that was too slow.
	text := wait.Until(m.t, "a majority answers "+path, func() (text string, answered bool) {
		status, _, text = m.ask(method, path, kind, []byte(body))
		if status == http.StatusGatewayTimeout && strings.Contains(text, "repeat the request to wait for it") || strings.Contains(text, "did not take over in time") {
			return text, false
		}
		return text, method != "GET" || status != http.StatusServiceUnavailable || !strings.Contains(text, `"code":"no_quorum"`)
	})
	if status/100 != 2 {
		m.t.Fatalf("%s %s at %s: %d %s", method, path, m.cfg.Name, status, text)
	}
	return text
}

// three starts a cluster of three with the bank.
func three(t *testing.T, change ...func(cfg *node.Config)) []*member {
	nodes := cluster(t, 3, 0, change...)
	nodes[1].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	nodes[2].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	// A node is ready before it has its vote, and many tests stop one next.
	for _, m := range nodes {
		m.untilStatus("all vote on the catalog", func(s *api.ClusterStatus) bool { return len(s.Catalog.Voters) == len(nodes) })
	}
	return nodes
}

func (m *member) verify() api.VerifyReport {
	m.t.Helper()
	var r api.VerifyReport
	if err := json.Unmarshal([]byte(m.must("POST", m.bankPath()+"/verify?timeout=60", "")), &r); err != nil {
		m.t.Fatal(err)
	}
	return r
}

// A cluster grows by joins, accepts transactions at any node, and survives a restart of each node.
// This includes a node that joined without a vote and was promoted.
func TestClusterGrowsAndRestarts(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	nodes[1].must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 0}}`)
	for i, n := range nodes {
		n.stop()
		other := nodes[(i+1)%3]
		other.must("POST", "/v1/groups/bank/transactions", `{"procedure": "transfer", "params": {"from": "a", "to": "b", "amount": 1}}`)
		n.start()
		n.awaitReady()
	}
	row := nodes[0].must("GET", "/v1/groups/bank/tables/accounts/rows?key=b", "")
	if !strings.Contains(row, `"balance":3`) {
		t.Errorf("three transfers of 1 left %s", row)
	}
	if r := nodes[2].verify(); !r.Equal || len(r.Partitions) != 3 {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// Many cheap transactions with large results overflow an entry. The rest are ordered again, and
// every line is answered.
func TestSlowManyLargeResults(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	// A line that comes before the schema waits for a majority, which the other lines keep busy.
	nodes[1].must("GET", "/v1/groups/bank/tables/accounts/rows", "")
	const lines = 150
	doubling := `{"let": {"s0": "params.p + params.p"}}`
	for i := 1; i <= 9; i++ {
		doubling += fmt.Sprintf(`,{"let": {"s%d": "s%d + s%d"}}`, i, i-1, i-1)
	}
	line := fmt.Sprintf(`{"steps": [%s], "params": {"p": %q}, "return": "s9"}`, doubling, strings.Repeat("x", 1000))
	status, _, text := nodes[1].ask("POST", "/v1/groups/bank/transactions?timeout=300", "application/x-ndjson", []byte(strings.Repeat(line+"\n", lines)))
	for answer := range strings.Lines(text) {
		if !strings.Contains(answer, `"status":"committed"`) {
			t.Fatalf("%d: %.500s", status, answer)
		}
	}
	if got := strings.Count(text, "\n"); status != 200 || got != lines {
		t.Fatalf("%d: %d of %d lines are answered", status, got, lines)
	}
	if r := nodes[0].verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}

// A client can't use up the ids that another router generates.
func TestRouterIDsCannotBeMadeUp(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
	group := nodes[0].bankPath()
	var o struct{ ID string }
	text := nodes[0].must("POST", group+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		t.Fatal(err)
	}
	forged := o.ID[:strings.LastIndex(o.ID, "-")] + "-9000000000000000000"
	for _, n := range nodes {
		status, _, text := n.ask("POST", group+"/transactions", "application/json", []byte(`{"id": "`+forged+`", "procedure": "balance", "params": {"id": "a"}}`))
		if status != 422 {
			t.Errorf("%s accepts a forged id: %d %s", n.cfg.Name, status, text)
		}
	}
	// A retry with the generated id returns the same outcome at any node.
	again := nodes[1].must("POST", group+"/transactions", `{"id": "`+o.ID+`", "procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	if again != text {
		t.Errorf("a retry got %s, want %s", again, text)
	}
	nodes[0].must("POST", group+"/transactions", `{"procedure": "balance", "params": {"id": "a"}}`)
}

// A data folder must be complete, belong to this node and cluster, and not be in use.
func TestFoldersThatAreNotUsed(t *testing.T) {
	t.Parallel()
	n1 := newMember(t, "n1")
	n1.start()
	n1.awaitReady()
	inUse := &member{t: t, cfg: n1.cfg}
	inUse.cfg.HTTP, inUse.cfg.Raft = freeAddress(t), freeAddress(t)
	if err := inUse.refused(); !errors.Is(err, datadir.ErrInUse) {
		t.Errorf("a folder in use: %v", err)
	}
	port := newMember(t, "n4", n1.cfg.Raft)
	port.cfg.HTTP = n1.cfg.HTTP
	if err := port.refused(); !strings.Contains(err.Error(), "--http") {
		t.Errorf("a port in use: %v", err)
	}
	twin := newMember(t, "n1", n1.cfg.Raft)
	if err := twin.refused(); !strings.Contains(err.Error(), "named n1 already") {
		t.Errorf("a second n1: %v", err)
	}
	n2 := newMember(t, "n2", n1.cfg.Raft)
	n2.start()
	n2.awaitReady()
	n2.stop()
	other := newMember(t, "n1")
	other.start()
	foreign := &member{t: t, cfg: n2.cfg}
	foreign.cfg.Join = []string{other.cfg.Raft}
	if err := foreign.refused(); !strings.Contains(err.Error(), "another") {
		t.Errorf("another cluster's folder: %v", err)
	}
	renamed := &member{t: t, cfg: n2.cfg}
	renamed.cfg.Name = "n3"
	if err := renamed.refused(); !strings.Contains(err.Error(), "belongs to node n2, not n3") {
		t.Errorf("another node's folder: %v", err)
	}
	for _, part := range []string{"raft", "groups"} {
		gone := filepath.Join(n2.cfg.Data, part)
		if err := os.Rename(gone, gone+".away"); err != nil {
			t.Fatal(err)
		}
		if err := n2.refused(); !errors.Is(err, datadir.ErrLost) {
			t.Errorf("a folder without %s: %v", part, err)
		}
		if err := os.RemoveAll(gone); err != nil {
			t.Fatal(err)
		}
		if err := os.Rename(gone+".away", gone); err != nil {
			t.Fatal(err)
		}
	}
	n2.start()
	n2.awaitReady()
}

// Stopping right after the start doesn't hang.
func TestStopRightAfterStart(t *testing.T) {
	t.Parallel()
	n := newMember(t, "n1")
	n.start()
	n.stop()
}

// A replica opened during shutdown is closed too, with its orderer.
func TestStopWhileACopyIsOpened(t *testing.T) {
	t.Parallel()
	n := cluster(t, 1, 0)[0]
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.stop()
	opened, over := make(chan struct{}), make(chan (<-chan struct{}), 1)
	node.Halt(&n.cfg, func(step string) bool {
		if step == "opened bank" {
			close(opened)
			<-<-over
		}
		return false
	})
	n.start()
	over <- n.Over()
	<-opened
	stopped := n.Node
	n.stop()
	if err := stopped.Orders("bank"); !errors.Is(err, order.ErrDraining) {
		t.Errorf("a request to the replica gets %v, not %v", err, order.ErrDraining)
	}
}
