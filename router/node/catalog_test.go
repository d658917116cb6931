package node_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/router/node"
	"lockstep/testdata/bank"
)

// The catalog is upgraded when a node of a newer version first leads it. Older nodes keep working.
func TestSlowCatalogUpgrade(t *testing.T) {
	t.Parallel()
	all := []*member{newMember(t, "n1")}
	for _, name := range []string{"n2", "n3"} {
		all = append(all, newMember(t, name, all[0].cfg.Raft))
	}
	latest := all[0].cfg
	for _, m := range all {
		node.FirstCatalog(&m.cfg)
		m.start()
	}
	for _, m := range all {
		m.awaitReady()
	}
	all[0].must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1", "n2", "n3"]}`)
	all[0].must("PUT", "/v1/groups/bank/schema", bank.Schema)
	if is, latest := all[0].CatalogVersion(); is >= latest {
		t.Fatalf("the catalog begins with version %d, the latest is %d", is, latest)
	}
	old := all[2]
	for _, m := range all[:2] {
		m.stop()
		node.LatestCatalog(&m.cfg, &latest)
		m.start()
		m.awaitReady()
	}
	eventually(t, func() error {
		_ = all[0].LeadSystem(t.Context()) // repeated until a newer node leads
		if is, latest := all[0].CatalogVersion(); is != latest {
			return fmt.Errorf("the catalog is of version %d, not %d", is, latest)
		}
		return nil
	})
	// The older node can create groups, accept transactions and restart.
	old.must("POST", "/v1/groups", `{"name": "other", "copies": 3}`)
	old.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	old.stop()
	old.start()
	old.awaitReady()
	if text := old.must("GET", "/v1/groups", ""); !strings.Contains(text, `"other"`) {
		t.Errorf("the groups are %s", text)
	}
	if r := old.verify(); !r.Equal {
		t.Errorf("the replicas differ: %+v", r)
	}
}
