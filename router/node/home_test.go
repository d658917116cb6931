package node_test

import (
	"testing"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/router/order"
)

// A group from an old cluster with authentication is restored into a new cluster without it. The
// old catalog's revisions are far ahead of the new one's.
func TestRestoredGroupUsesItsClustersAuthentication(t *testing.T) {
	t.Parallel()
	old := cluster(t, 1, 1)[0]
	for range 30 {
		old.must("PUT", "/v1/groups/bank/settings", `{"key_retention": "48h"}`)
		old.must("PUT", "/v1/groups/bank/settings", `{"key_retention": "72h"}`)
	}
	admin := old.grant("", "admin", "admin")
	awaits(t, "the node knows callers", func() bool {
		status, _ := old.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
	status, backup := old.as(admin, "GET", "/v1/groups/bank/export?from=now", "")
	if status != 200 {
		t.Fatal(status, backup)
	}

	now := cluster(t, 1, 0)[0]
	awaits(t, "the new cluster's catalog can restore", func() bool {
		status, _, _ := now.ask("POST", "/v1/groups/bank/restore", "", nil)
		return status == 422 // nothing was sent
	})
	now.restore("/v1/groups/bank/restore", []byte(backup))
	// The other cluster's rules must not apply even briefly.
	now.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	now.restore("/v1/groups/fork/restore?from=bank", nil)
	now.must("POST", "/v1/groups/fork/transactions", `{"procedure": "open", "params": {"id": "b", "owner": "B", "balance": 100}}`)

	// A group restored by an older version still has the other catalog's state.
	closed := access.Table{On: true}
	for _, rq := range []*order.Request{
		{Command: &entry.Access{Version: 9_000_000, Table: closed.Append(nil)}},
		{Command: &entry.Settings{Version: 9_000_000, KeyRetentionMillis: 60_000}},
	} {
		if err := now.Order("bank", rq); err != nil {
			t.Fatal(err)
		}
	}
	awaits(t, "the group follows the catalog of its cluster", func() bool {
		status, _, _ := now.ask("POST", "/v1/groups/bank/transactions", "application/json", []byte(`{"procedure": "balance", "params": {"id": "a"}}`))
		return status == 200 && now.Follows("bank").KeyRetentionMillis == 86_400_000
	})
}
