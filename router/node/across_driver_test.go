package node_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"lockstep/router/api"
)

// Nobody asks for the transaction, so only the primaries can end it.
func TestAForgottenHoldExpires(t *testing.T) {
	t.Parallel()
	m := cluster(t, 3, 1)[0]
	m.createRegions("n1", "n2")
	m.must("POST", euTransactions, bothDeposits(`"id": "forgotten", "hold": "200ms"`, "5"))
	m.untilStatus("a free row", func(*api.ClusterStatus) bool {
		_, answer := m.as("", "POST", usTransactions, depositOne)
		return strings.Contains(answer, `"result":101`)
	})
	m.expecter("")("GET", euTransactions+"/forgotten", "", 200, "hold_expired")
}

// The parts need each other's rows in opposite orders, and two clients send each id.
func TestOppositeOrdersCommitOnce(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createRegions("n1", "n1")
	var clients sync.WaitGroup
	for _, groups := range [][2]string{{"eu", "us"}, {"us", "eu"}, {"eu", "us"}, {"us", "eu"}} {
		clients.Go(func() {
			for n, refused := 0, 0; n < 20; {
				status, answer := m.as("", "POST", euTransactions, fmt.Sprintf(`{"id": "%[1]s-%[3]d", "parts": [
					{"group": %[1]q, "procedure": "deposit", "params": {"id": "a", "amount": 1}, "as": "first"},
					{"group": %[2]q, "procedure": "deposit", "params": {"id": "a"}, "with": {"amount": "first / first"}}]}`, groups[0], groups[1], n))
				if status == 200 {
					n++
				} else if refused++; refused > 5 || !strings.Contains(answer, "row_held") {
					t.Errorf("%d %s", status, answer)
					return
				}
			}
		})
	}
	clients.Wait()
	for _, path := range []string{euTransactions, usTransactions} {
		m.expecter("")("POST", path, depositOne, 200, `"result":141`)
	}
}
