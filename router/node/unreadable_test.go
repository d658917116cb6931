package node_test

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// During a rolling upgrade, an older node may find a catalog row that it can't read. It must not
// act on that row, and above all must not remove a replica. An unreadable task affects no other.
func TestSlowUnreadableCatalogRemovesNoReplica(t *testing.T) {
	t.Parallel()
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
