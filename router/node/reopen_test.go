package node_test

import (
	"strings"
	"testing"
)

// A replica reopened in the same process must generate new ids. With a reused id, a transaction
// would be acknowledged without being executed.
func TestACopyThatComesBackExecutesWhatItAcknowledges(t *testing.T) {
	t.Parallel()
	nodes := sharedCluster(t, 3, 3)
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
