package node_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node"
	"lockstep/router/node/timing"
	"lockstep/testdata/bank"
	"lockstep/txlog/sleep"
)

// load opens accounts at all nodes until it is stopped, each with its own id.
type load struct {
	t      *testing.T
	end    context.CancelFunc
	work   sync.WaitGroup
	mu     sync.Mutex
	opened []string
	done   atomic.Int64
	gap    atomic.Int64 // longest gap between commits since the last report
	hurry  atomic.Int64 // the clients don't pause until done has reached this
}

const (
	// loadPause lies between a client's transactions. At full speed, simulated time would pass more slowly than real time.
	loadPause = 40 * time.Millisecond
	// loadBurst is the number of transactions without pauses when a step begins, because a step may be shorter than a pause.
	loadBurst = 100
)

func startLoad(t *testing.T, nodes []*member) *load {
	ctx, end := context.WithCancel(context.Background())
	l := &load{t: t, end: end}
	t.Cleanup(func() {
		end()
		l.work.Wait()
	})
	var last atomic.Int64
	last.Store(time.Now().UnixNano())
	for w := range 4 {
		var servers []string
		for i := range nodes {
			servers = append(servers, nodes[(i+w)%len(nodes)].cfg.HTTP)
		}
		c, err := client.New(client.Config{Servers: servers, Transport: clientTransport()})
		if err != nil {
			t.Fatal(err)
		}
		l.work.Go(func() {
			defer c.Close()
			for i := 0; ctx.Err() == nil; i++ {
				id := fmt.Sprintf("w%d-%d", w, i)
				doc := fmt.Sprintf(`{"procedure": "open", "params": {"id": %q, "owner": "O", "balance": 1}}`, id)
				within, cancel := context.WithTimeout(context.Background(), patience)
				o, err := c.Transact(within, "bank", []byte(doc), "")
				cancel()
				if err != nil || !o.Committed() {
					t.Errorf("a transaction was lost or done twice: %v %+v", err, o)
					return
				}
				now := time.Now().UnixNano()
				if pause := now - last.Swap(now); pause > l.gap.Load() {
					l.gap.Store(pause)
				}
				l.mu.Lock()
				l.opened = append(l.opened, id)
				l.mu.Unlock()
				if l.done.Add(1) > l.hurry.Load() {
					sleep.For(ctx, loadPause)
				}
			}
		})
	}
	return l
}

// through logs the number of commits during f and the longest gap. It fails if there were none.
func (l *load) through(what string, f func()) {
	l.t.Helper()
	paused := l.done.Load()
	l.hurry.Store(paused + loadBurst)
	awaits(l.t, "a client has ended its pause", func() bool { return l.done.Load() > paused })
	before, began := l.done.Load(), time.Now()
	l.gap.Store(0)
	f()
	n, took := l.done.Load()-before, time.Since(began)
	l.t.Logf("%s: %d transactions in %v, the longest pause %v", what, n, took.Round(time.Millisecond), time.Duration(l.gap.Load()).Round(time.Millisecond))
	if n == 0 {
		l.t.Errorf("nothing was committed during: %s", what)
	}
}

// stop ends the load and checks that every acknowledged transaction was applied once.
func (l *load) stop(at *member) {
	l.t.Helper()
	l.end()
	l.work.Wait()
	found := map[string]bool{}
	for next := ""; ; {
		var page struct {
			Rows []struct{ ID string }
			Next string
		}
		text := at.must("GET", "/v1/groups/bank/tables/accounts/rows?limit=1000&after="+next, "")
		decode(l.t, text, &page)
		for _, r := range page.Rows {
			found[r.ID] = true
		}
		if next = page.Next; next == "" {
			break
		}
	}
	for _, id := range l.opened {
		if !found[id] {
			l.t.Errorf("account %s was acknowledged and is gone", id)
		}
	}
	if r := at.verify(); !r.Equal {
		l.t.Errorf("the replicas differ: %+v", r)
	}
}

// onDisk lists a node's replica folders, except the catalog's.
func (m *member) onDisk() []string {
	m.t.Helper()
	var found []string
	for _, dir := range []string{"groups", "checks"} {
		list, err := filepath.Glob(filepath.Join(m.cfg.Data, dir, "*"))
		if err != nil {
			m.t.Fatal(err)
		}
		for _, path := range list {
			if name := filepath.Base(path); !strings.HasPrefix(name, "1-") {
				found = append(found, filepath.Join(dir, name))
			}
		}
	}
	return found
}

// Replicas are added, removed and moved between groups (patent claims 6 and 7), and a group is
// deleted. Commits continue throughout, and no acknowledged transaction is lost.
func TestSlowCopiesComeAndGoUnderLoad(t *testing.T) { simulate(t, testCopiesComeAndGoUnderLoad) }

func testCopiesComeAndGoUnderLoad(t *testing.T) {
	nodes := cluster(t, 4, 3)
	n1, n4 := nodes[0], nodes[3]
	l := startLoad(t, nodes)
	l.through("add n4", func() {
		text := n4.must("POST", "/v1/groups/bank/partitions", `{"node": "n4"}`)
		if !strings.Contains(text, `"role":"subscriber"`) {
			t.Errorf("the replica that was added is %s", text)
		}
	})
	if status, _, text := n1.ask("POST", "/v1/groups/bank/partitions", "application/json", []byte(`{"node": "n4"}`)); status != 200 {
		t.Errorf("asked for again: %d %s", status, text)
	}
	l.through("remove n2", func() { n1.must("DELETE", "/v1/groups/bank/partitions/n2", "") })
	if left := nodes[1].onDisk(); len(left) > 0 {
		t.Errorf("n2 still has %v", left)
	}
	if status, _, text := n1.ask("DELETE", "/v1/groups/bank/partitions/n2", "application/json", nil); status != 404 {
		t.Errorf("removed again: %d %s", status, text)
	}
	l.through("move from n1 to n2", func() {
		n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n2", "replaces": "n1"}`)
	})
	if got := n1.copies("bank"); !slices.Equal(got, []string{"n2", "n3", "n4"}) {
		t.Errorf("the replicas are on %v", got)
	}
	l.through("n2 leaves, and is asked for again before it is gone", func() {
		n1.must("DELETE", "/v1/groups/bank/partitions/n2?wait=false", "")
		n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n2"}`)
	})
	n1.must("POST", "/v1/groups", `{"name": "second", "nodes": ["n1"]}`)
	n1.must("PUT", "/v1/groups/second/schema", bank.Schema)
	l.through("n4 leaves bank and joins second", func() {
		n1.must("POST", "/v1/groups/second/partitions", `{"node": "n4", "from": "bank"}`)
	})
	if got := n1.copies("second"); !slices.Equal(got, []string{"n1", "n4"}) {
		t.Errorf("the replicas are on %v", got)
	}
	l.through("delete second", func() { n1.must("DELETE", "/v1/groups/second", "") })
	for _, m := range []*member{n1, n4} {
		if left := m.onDisk(); len(left) > 0 {
			t.Errorf("%s still has %v", m.cfg.Name, left)
		}
	}
	n4.must("POST", "/v1/groups", `{"name": "second", "nodes": ["n1"]}`) // the name is free
	n4.must("PUT", "/v1/groups/second/schema", bank.Schema)
	if text := n4.must("GET", "/v1/groups/second/tables/accounts/rows", ""); !strings.Contains(text, `"rows":[]`) {
		t.Errorf("the new group has %s", text)
	}
	l.stop(n1)
}

// A change that would lose the quorum or the last replica is refused with the reason.
func TestSlowRefusedChangesOfCopies(t *testing.T) { simulate(t, testRefusedChangesOfCopies) }

func testRefusedChangesOfCopies(t *testing.T) {
	nodes := cluster(t, 4, 2)
	n1 := nodes[0]
	refused := func(method, path, body string, status int, code, text string) {
		t.Helper()
		got, _, answer := n1.ask(method, path, "application/json", []byte(body))
		if got != status || !strings.Contains(answer, `"code":"`+code+`"`) || !strings.Contains(answer, text) {
			t.Errorf("%s %s %s: %d %s", method, path, body, got, answer)
		}
	}
	const partitions = "/v1/groups/bank/partitions"
	refused("POST", partitions, `{"node": "n9"}`, 404, "not_found", "no node")
	refused("POST", partitions, `{"node": "n2", "replaces": "n1"}`, 409, "already_exists", "has a copy")
	refused("POST", partitions, `{"node": "n3", "from": "bank"}`, 409, "already_exists", "two groups")
	refused("POST", partitions, `{"node": "n3", "replaces": "n4"}`, 404, "not_found", "no copy on node n4")
	refused("POST", "/v1/groups", `{"name": "many", "copies": 5}`, 422, "invalid", "5 copies need as many nodes")
	nodes[3].stop()
	awaits(t, "n4 is seen to be away", func() bool {
		return strings.Contains(n1.must("GET", "/v1/status", ""), `"name":"n4","status":"unavailable"`)
	})
	refused("POST", partitions, `{"node": "n4"}`, 409, "node_unavailable", "does not answer")
	refused("POST", "/v1/groups", `{"name": "many", "copies": 4}`, 409, "too_few_nodes", "4 copies")
	nodes[3].start()
	n1.must("DELETE", partitions+"/n2", "")
	refused("DELETE", partitions+"/n1", "", 409, "last_copy", "lockstep group delete bank")
	n1.must("POST", partitions, `{"node": "n3"}`)
	nodes[2].stop()
	n1.until("n3 is away", func(g api.GroupStatus) bool { return partitionOf(g, "n3").Status == "unavailable" })
	refused("DELETE", partitions+"/n1", "", 409, "last_copy", "bring back n3")
	refused("DELETE", partitions+"/n3", "", 409, "quorum_at_risk", "1 of the 2")
	nodes[2].start()
	nodes[2].awaitReady()
	n1.until("n3 is back", func(g api.GroupStatus) bool { return partitionOf(g, "n3").Status == "available" })
	n1.must("DELETE", partitions+"/n1?timeout=60", "")
	if _, err := os.Stat(filepath.Join(n1.cfg.Data, "groups")); err != nil {
		t.Error(err) // the catalog's replica is still there
	}
}

// While a node opens a copy, it doesn't read the catalog. Its other loops must not spin meanwhile.
func TestABusyNodeWaitsForChangesOfTheCatalog(t *testing.T) {
	simulate(t, testABusyNodeWaitsForChangesOfTheCatalog)
}

func testABusyNodeWaitsForChangesOfTheCatalog(t *testing.T) {
	var rounds atomic.Int64
	var opening atomic.Bool
	opened := make(chan struct{})
	nodes := cluster(t, 3, 0, func(cfg *node.Config) {
		if cfg.Name != "n3" {
			return
		}
		node.Halt(cfg, func(step string) bool {
			if step == "lead the catalog" && opening.Load() {
				rounds.Add(1)
			} else if step == "opened slow" {
				opening.Store(true)
				<-opened
			}
			return false
		})
	})
	defer close(opened)
	nodes[0].ask("POST", "/v1/groups?timeout=1", "application/json", []byte(`{"name": "slow", "nodes": ["n3"]}`))
	awaits(t, "n3 opens its copy", opening.Load)
	began := time.Now()
	const changes = 20
	for i := range changes {
		nodes[0].must("PATCH", "/v1/nodes/n2", fmt.Sprintf(`{"labels": {"turn": "%d"}}`, i))
	}
	if n, most := rounds.Load(), changes+10+int64(time.Since(began)/timing.Poll); n > most {
		t.Errorf("%d rounds for %d changes, want at most %d", n, changes, most)
	}
}

// Policies for the task "copy" place the replicas of a new group and those moved by a drain. A
// refusal names the policy.
func TestSlowNewCopiesGoByPolicy(t *testing.T) { simulate(t, testNewCopiesGoByPolicy) }

func testNewCopiesGoByPolicy(t *testing.T) {
	nodes := cluster(t, 4, 0)
	n1 := nodes[0]
	n1.untilStatus("all nodes are there", func(s *api.ClusterStatus) bool { // they are ready, but their heartbeats may not have arrived
		return len(s.Nodes) == 4 && !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Status != "available" })
	})
	policy := func(body string) {
		t.Helper()
		n1.must("PUT", "/v1/policies/places", `{"policy": "places", "task": "copy", `+body+`}`)
	}
	policy(`"prefer": [{"expr": "node.name == 'n4' || node.name == 'n2'", "weight": 5}, {"expr": "group.labels.app == 'shop' && node.name == 'n3'", "weight": 9}]`)
	n1.must("POST", "/v1/groups", `{"name": "orders", "copies": 2}`)
	if got := n1.copies("orders"); !slices.Equal(got, []string{"n2", "n4"}) {
		t.Errorf("orders is on %v, not where the policy wants it", got)
	}
	nodes[2].must("POST", "/v1/groups", `{"name": "carts", "copies": 1, "labels": {"app": "shop"}}`)
	if got := n1.copies("carts"); !slices.Equal(got, []string{"n3"}) {
		t.Errorf("carts is on %v, not where the policy wants groups with its label", got)
	}
	policy(`"require": ["node.name != 'n1'"]`)
	if status, _, text := n1.ask("POST", "/v1/groups", "application/json", []byte(`{"name": "more", "copies": 4}`)); status != 409 ||
		!strings.Contains(text, `"code":"too_few_nodes"`) || !strings.Contains(text, "the policy places refuses n1: require fails: node.name != 'n1'") {
		t.Errorf("adding a replica that the policy forbids: %d %s", status, text)
	}
	n1.must("POST", "/v1/nodes/n2/drain", `{"partitions": true}`)
	if got := n1.copies("orders"); !slices.Equal(got, []string{"n3", "n4"}) {
		t.Errorf("drained, orders is on %v: n1 may have no replica", got)
	}
}

// Patent, paragraph 35: queries go to any replica. A node without a replica spreads reads
// over those that have one; when one of them stops, none is refused.
func TestSlowReadsOutliveACopy(t *testing.T) { simulate(t, testReadsOutliveACopy) }

func testReadsOutliveACopy(t *testing.T) {
	nodes := three(t)
	nodes[0].must("POST", "/v1/groups", `{"name": "pair", "nodes": ["n2", "n3"]}`)
	nodes[0].must("PUT", "/v1/groups/pair/schema", "tables: {notes: {columns: {id: {type: int}}, key: [id]}}")
	nodes[0].must("POST", "/v1/groups/pair/transactions", `{"steps": [{"insert": {"table": "notes", "row": {"id": "1"}}}]}`)
	by := map[string]int{}
	read := func(level string) {
		t.Helper()
		status, header, body := nodes[0].ask("GET", "/v1/groups/pair/tables/notes/rows?key=1&"+level, "", nil)
		if status != http.StatusOK {
			t.Fatalf("%s: %d %s", level, status, body)
		}
		by[header.Get("Lockstep-Served-By")]++
	}
	for i := 0; i < 200 || (by["n2"] == 0 || by["n3"] == 0) && i < 5000; i++ {
		read("consistency=linearizable")
	}
	if by["n2"] == 0 || by["n3"] == 0 {
		t.Errorf("reads were served by %v", by)
	}
	// The primary stops, so the group of two has no majority. Reads that need none continue.
	over := make(chan struct{})
	go func() {
		defer close(over)
		nodes[2].stop()
	}()
	for going := true; going; {
		select {
		case <-over:
			going = false
		default:
		}
		read("consistency=local")
	}
	for range 50 {
		read("consistency=local")
	}
}

// A replica reopened in the same process must generate new ids. With a reused id, a transaction
// would be acknowledged without being executed.
func TestACopyThatComesBackExecutesWhatItAcknowledges(t *testing.T) {
	simulate(t, testACopyThatComesBackExecutesWhatItAcknowledges)
}

func testACopyThatComesBackExecutesWhatItAcknowledges(t *testing.T) {
	nodes := cluster(t, 3, 3)
	group := nodes[0].bankPath()
	n1, n2 := nodes[0], nodes[1]
	n1.must("POST", group+"/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 0}}`)
	deposit := func(times int) {
		t.Helper()
		for range times {
			n1.must("POST", group+"/transactions", `{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`)
		}
	}
	deposit(30)
	n2.must("DELETE", group+"/partitions/n1?timeout=60", "")
	n2.must("POST", group+"/partitions?timeout=60", `{"node": "n1"}`)
	deposit(20)
	if row := n2.must("GET", group+"/tables/accounts/rows?key=a", ""); !strings.Contains(row, `"balance":50`) {
		t.Errorf("50 deposits of 1 were acknowledged, and the account is %s", row)
	}
}
