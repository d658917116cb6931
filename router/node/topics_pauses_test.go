package node_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/router/node"
)

func TestLeasesAreSettledInAClosedWindow(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createQueue(`"n1"`)
	m.must("PUT", queueWork, "{}")
	m.appendJobs(`{"value": {"n": 1}}` + "\n" + `{"value": {"n": 2}}`)
	first, second := m.leaseJob(""), m.leaseJob("")
	now := time.Now().UTC()
	m.must("PUT", "/v1/groups/queue/settings", fmt.Sprintf(`{"update_windows": [{"deny": "updates", "from": %q, "to": %q}]}`,
		now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04")))
	m.must("POST", queueWork+"/extend", first.receipts())
	m.must("POST", queueWork+"/ack", first.receipts())
	m.must("POST", queueWork+"/retry", second.receipts())
	_, text := m.as("", "POST", queueWork+"/receive", "")
	wantParts(t, text, `"code":"held"`)
	m.must("POST", queueWork+"/pause", "")
}

func TestAReaderOfADroppedTopicIsToldOfTheBreak(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createQueue(`"n1"`)
	m.appendJobs(`{"value": {"n": 1}}`)
	m.must("PUT", "/v1/groups/queue/schema", `{"topics": {"failed": {}}}`)
	m.must("PUT", "/v1/groups/queue/schema", queueSchema)
	for range 2 { // before and after the first new messages
		_, text := m.as("", "GET", queueJobs+"?follow=false&offset=1", "")
		wantParts(t, text, `"code":"unknown_revision"`, "since that break with from=")
		m.appendJobs(`{"value": {"n": 2}}` + "\n" + `{"value": {"n": 3}}`)
	}
	wantParts(t, m.must("GET", queueJobs+"?offset=0&limit=2", ""), `"n":2`, `"n":3`)
	wantParts(t, m.must("GET", "/metrics", ""), `appended_total{group="queue",topic="jobs"} 4`+"\n") // the gap is no message
}

// The barrier lasts longer than a transaction would wait.
func TestAnUploadWaitsForTheEndOfABarrier(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.createQueue(`"n1"`)
	m.must("POST", "/v1/groups/queue/transactions", `{"id": "cut", "hold": "2s", "parts": [{"group": "queue", "barrier": true}]}`)
	m.must("PUT", "/v1/groups/queue/files/a?timeout=30s", "content")
	m.expecter("")("POST", "/v1/groups/queue/transactions/cut/commit", "", 409, "hold_expired")
}

func TestTheRouterGuardsHoldsInAnOlderFormat(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, 6) })[0]
	m.createQueue(`"n1"`)
	const transactions, job = "/v1/groups/queue/transactions", `{"value": {"n": 1}}`
	first := m.postKeyed("first", queueJobs, job)
	m.must("PUT", queueWork+"-early", "{}")
	leased := fieldIn(m.must("POST", queueWork+"-early/receive", "{}"), "receipt")
	m.must("POST", transactions, `{"id": "cut", "hold": "1m", "parts": [{"group": "queue", "barrier": true}]}`)
	wantParts(t, m.must("POST", queueWork+"-early/ack", `{"receipts": [`+leased+`]}`), `"count":1`) // its lease runs out meanwhile
	wantParts(t, m.postKeyed("second", queueJobs, job), `"code":"row_held"`, `"outcome":"not_applied"`)
	wantParts(t, m.postKeyed("first", queueJobs, job), first)
	m.must("POST", transactions+"/cut/commit", "")

	m.must("PUT", queueWork, `{"attempts": 1}`)
	m.must("POST", queueJobs, job)
	held := m.leaseJob(`{"lease": "2s"}`)
	m.must("POST", transactions, fmt.Sprintf(`{"id": "bill", "hold": "1m", "parts": [{"group": "queue", "steps": [{"ack": {"receipt": "'%s'"}}]}]}`, held.Receipt))
	m.leaseJob(`{"lease": "2s"}`)
	eventually(t, func() error {
		if text := m.must("GET", queueWork, ""); strings.Contains(text, `"dead":0`) {
			return fmt.Errorf("the later lease has not ended: %s", text)
		}
		return nil
	})
	m.must("POST", transactions+"/bill/commit", "")
	wantParts(t, m.must("GET", queueWork, ""), `"acknowledged":1`, `"dead":1`)
}
