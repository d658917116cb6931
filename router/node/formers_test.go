package node_test

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
)

// A node that knows of a recovery never reopens the old shard, even if its catalog is older.
func TestSlowOldShardIsNotReopenedAfterRecovery(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3, 0, node.QuickRecovery)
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
