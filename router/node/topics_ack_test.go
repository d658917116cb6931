package node_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/node"
)

// ackingJobs returns the body of a receive that acknowledges messages.
func ackingJobs(receipts ...string) string {
	list, _ := json.Marshal(receipts) // strings always fit
	return fmt.Sprintf(`{"wait": "5m", "ack": %s}`, list)
}

func TestAReceiveAcknowledges(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		format uint32
		at     int
	}{"in one item": {engine.FormatGuards, 0}, "in an older format": {engine.FormatFiles, 0}, "without a copy": {engine.FormatGuards, 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := cluster(t, x.at+1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, x.format) })[x.at]
			m.createQueue(`"n1"`)
			m.must("PUT", queueWork, `{"lease": "1h"}`)
			m.appendJobs(strings.Repeat(`{"value": {"n": 1}, "key": "k"}`+"\n", 4))
			first := m.leaseJob(`{"ack": []}`)

			// The acknowledgement makes way for the next message of its key, and a retry changes nothing.
			answer := m.postKeyed("a", queueWork+"/receive", ackingJobs(first.Receipt, "wrong"))
			wantParts(t, answer, `"offset":1`, `"acknowledged":1,"lost":["wrong"]`)
			wantParts(t, m.postKeyed("a", queueWork+"/receive", ackingJobs(first.Receipt, "wrong")), answer)
			wantParts(t, m.postKeyed("a", queueWork+"/receive", ackingJobs(first.Receipt)), "idempotency_key_reused")
			second := strings.Trim(fieldIn(answer, "receipt"), `"`)
			m.refuses("POST", queueWork+"/receive", ackingJobs(make([]string, 1001)...), 422, "invalid", "/ack")
			m.refuses("POST", queueJobs+"/consumers/none/receive", ackingJobs(second), 404, "unknown_consumer", "none")

			// Neither a pause nor a closed window keeps an acknowledgement waiting.
			m.must("POST", queueWork+"/pause", "")
			wantParts(t, m.must("POST", queueWork+"/receive", ackingJobs(second)), `{"messages":[],"lease":"1h","acknowledged":1,"lost":[]}`)
			m.must("POST", queueWork+"/resume", "")
			third, now := m.leaseJob(""), time.Now().UTC()
			m.must("PUT", "/v1/groups/queue/settings", fmt.Sprintf(`{"update_windows": [{"deny": "updates", "from": %q, "to": %q}]}`,
				now.Add(-time.Hour).Format("15:04"), now.Add(time.Hour).Format("15:04")))
			awaits(t, "the closed window", func() bool {
				_, text := m.as("", "POST", queueWork+"/redrive", "")
				return strings.Contains(text, `"code":"held"`)
			})
			for range 2 {
				wantParts(t, m.postKeyed("b", queueWork+"/receive", ackingJobs(third.Receipt)), `{"messages":[],"lease":"1h","acknowledged":1,"lost":[]}`)
			}
			wantParts(t, m.must("GET", queueWork, ""), `"waiting":1,"leased":0,"acknowledged":3`)
		})
	}
}

// The first operation may spend its budget on messages that the filter skips.
func TestAReceiveThatAcknowledgesPassesFilteredMessages(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	m.createQueue(`"n1"`)
	m.must("PUT", queueWork, `{"filter": "value.n == 7"}`)
	const wanted = `{"value": {"n": 7}}` + "\n"
	m.appendJobs(wanted + strings.Repeat(`{"value": {"n": 0}}`+"\n", 30_000) + wanted)
	body := ackingJobs(m.leaseJob("").Receipt)
	answer := m.postKeyed("a", queueWork+"/receive", body)
	wantParts(t, answer, `"offset":30001`, `"acknowledged":1`)
	wantParts(t, m.postKeyed("a", queueWork+"/receive", body), answer)
}
