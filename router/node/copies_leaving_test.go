package node_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// A replaced replica keeps its data in place while it still has a vote, because the entries that it
// voted for may exist nowhere else.
func TestSlowACopyThatIsAwayKeepsItsDataWhileItHasItsVote(t *testing.T) {
	simulate(t, testACopyThatIsAwayKeepsItsDataWhileItHasItsVote)
}

func testACopyThatIsAwayKeepsItsDataWhileItHasItsVote(t *testing.T) {
	var held, met atomic.Bool
	held.Store(true)
	nodes := serving(t, func(step string) bool {
		if step == "make room in bank" && held.Load() {
			met.Store(true)
			return true
		}
		return false
	})
	n1, n3 := nodes[0], nodes[2]
	folder := n3.CopyFolder("bank")
	n3.stop()
	n1.until("n3 is to be taken out", func(api.GroupStatus) bool { return met.Load() })
	n3.start()
	n3.awaitReady() // any wipe has happened by now
	if _, err := os.Stat(folder); err != nil {
		t.Errorf("data of a voting replica: %v", err)
	}
	held.Store(false)
	n1.until("n3 is back, and no witness is left", func(g api.GroupStatus) bool {
		return len(g.Partitions) == 3 && g.Durability == "" && witnessesOf(g) == 0
	})
	if aside, err := filepath.Glob(filepath.Join(n3.cfg.Data, "aside", "*")); err != nil || len(aside) != 1 {
		t.Errorf("aside are %v, %v", aside, err)
	}
}

// A drained node's replica of the catalog stops only after it has lost its vote. Otherwise four
// members would need three votes, and the loss of one more node would stop the catalog.
func TestSlowADrainedVoterNeverCountsWithoutVoting(t *testing.T) {
	simulate(t, testADrainedVoterNeverCountsWithoutVoting)
}

func testADrainedVoterNeverCountsWithoutVoting(t *testing.T) {
	var drained atomic.Value
	var steps atomic.Int32
	nodes := cluster(t, 4, 1, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool { return step == drained.Load() && steps.Add(1) > 1 })
	})
	n1 := nodes[0]
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := n1.LeadSystem(ctx); err != nil {
		t.Fatal(err)
	}
	var voters []*member
	awaits(t, "two others vote", func() bool {
		voters = nil
		for _, m := range nodes[1:] {
			if n1.node(m.cfg.Name).Catalog == "voter" {
				voters = append(voters, m)
			}
		}
		return len(voters) == 2
	})
	name := voters[0].cfg.Name
	drained.Store("catalog " + name) // only the first step that concerns it is taken
	n1.must("POST", "/v1/nodes/"+name+"/drain", "")
	awaits(t, "it follows", func() bool { return n1.node(name).Catalog == "follower" })
	voters[1].crash()
	n1.must("PATCH", "/v1/nodes/n1", `{"labels": {"changed": "meanwhile"}}`)
	awaits(t, "the drained node follows the catalog again", func() bool {
		_, text := voters[0].as("", "GET", "/v1/nodes/n1", "")
		return strings.Contains(text, "meanwhile")
	})
}

// A removal that was safe when requested waits if it has become unsafe. The replica keeps voting
// while the group needs it for a majority.
func TestSlowACopyStaysWhileTheGroupNeedsIt(t *testing.T) {
	simulate(t, testACopyStaysWhileTheGroupNeedsIt)
}

func testACopyStaysWhileTheGroupNeedsIt(t *testing.T) {
	var held atomic.Bool
	var asked atomic.Int32
	held.Store(true)
	nodes := cluster(t, 3, 3, func(cfg *node.Config) {
		node.Halt(cfg, func(step string) bool {
			if step != "take out of bank" {
				return false
			}
			asked.Add(1)
			return held.Load()
		})
	})
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n2.must("DELETE", "/v1/groups/bank/partitions/n1?wait=false", "")
	n3.stop()
	for _, m := range []*member{n1, n2} {
		m.until("n3 is away", func(g api.GroupStatus) bool {
			return partitionOf(g, "n3").Status == "unavailable" && g.Primary != "" && g.Primary != "n3"
		})
	}
	before := asked.Load()
	held.Store(false)
	awaits(t, "somebody thinks of taking n1 out", func() bool { return asked.Load() >= before+5 })
	n2.must("POST", "/v1/groups/bank/transactions?timeout=60", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 1}}`)
	if got := strings.Join(n2.copies("bank"), " "); got != "n1 n2 n3" {
		t.Errorf("the replicas are on %s", got)
	}
	n3.start()
	n2.until("n1 is out", func(g api.GroupStatus) bool { return partitionOf(g, "n1").Node == "" })
	n2.must("POST", "/v1/groups/bank/transactions", `{"procedure": "deposit", "params": {"id": "a", "amount": 1}}`)
}

// During a rolling upgrade, an older node may find a catalog row that it can't read. It must not
// act on that row, and above all must not remove a replica. An unreadable task affects no other.
func TestSlowUnreadableCatalogRemovesNoReplica(t *testing.T) {
	simulate(t, testUnreadableCatalogRemovesNoReplica)
}

func testUnreadableCatalogRemovesNoReplica(t *testing.T) {
	n, seen := newMember(t, "n1"), make(unreadable)
	n.cfg.Log = slog.New(slog.NewTextHandler(seen, nil))
	n.start()
	n.awaitReady()
	n.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	n.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	n.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	folder := n.CopyFolder("bank")
	edit := func(row any, step map[string]any) {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		for tick := time.NewTicker(10 * time.Millisecond); ; <-tick.C {
			err := node.EditCatalog(ctx, n.Node, row, step)
			if err == nil {
				return
			}
			if ctx.Err() != nil || !strings.Contains(err.Error(), "schema yet") && !strings.Contains(err.Error(), "primary") {
				t.Fatal(err)
			}
		}
	}
	served := func() {
		t.Helper()
		n.until("it serves", func(g api.GroupStatus) bool { return g.Primary == "n1" })
		if text := n.must("GET", "/v1/groups/bank/tables/accounts/rows?key=a", ""); !strings.Contains(text, `"balance":100`) {
			t.Fatalf("the account is %s", text)
		}
	}

	edit(map[string]any{"name": "later", "group": "bank", "definition": `{"run": 7}`}, map[string]any{
		"insert": map[string]any{"table": "tasks", "row": map[string]any{"name": "params.row.name", "group": "params.row.group", "definition": "params.row.definition", "version": "tx.revision"}}})
	n.stop()
	n.start()
	served()

	edit(map[string]any{"node": "none that this program knows"}, map[string]any{
		"update": map[string]any{"table": "groups", "key": []string{"'bank'"}, "set": map[string]any{"origin": "params.row"}}})
	if status, _, text := n.ask("GET", "/v1/groups/other", "", nil); status != 503 || !strings.Contains(text, "group bank") {
		t.Errorf("a group that may exist got %d %s", status, text)
	}
	served() // it keeps working
	n.stop()
	n.start()
	for range 3 { // the second pass shows that the first has finished
		wait.For(t, "the node to say that it can't read the catalog", seen)
	}
	if _, err := os.Stat(folder); err != nil {
		t.Fatalf("what is left of the replica: %v", err)
	}
	edit(nil, map[string]any{
		"update": map[string]any{"table": "groups", "key": []string{"'bank'"}, "set": map[string]any{"origin": "null"}}})
	served()
}

// unreadable signals each log line about an unreadable row, if a receiver is waiting.
type unreadable chan struct{}

func (u unreadable) Write(line []byte) (int, error) {
	if bytes.Contains(line, []byte("read the catalog")) {
		select {
		case u <- struct{}{}:
		default:
		}
	}
	return len(line), nil
}
