package node_test

import (
	"strings"
	"testing"

	"lockstep/testdata/bank"
)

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
	awaits(t, "the node knows callers", func() bool {
		status, _ := n.as(admin, "PUT", "/v1/auth", `{"enabled": true}`)
		return status == 200
	})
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
