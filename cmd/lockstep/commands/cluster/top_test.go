package cluster

import (
	"errors"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

// A frame fits 80 columns and includes remedies.
func TestTopFitsATerminal(t *testing.T) {
	half := 0.5
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	counts := func(done, fast, all float64) map[string]groupCounts {
		return map[string]groupCounts{"n1/bank": {done: done, buckets: map[float64]float64{.001: fast, .01: all}}}
	}
	status := &client.Status{
		Nodes: []client.NodeStatus{{Name: "n1", Status: "available", CPU: &half, MemoryFree: &half, DiskFree: &half}, {Name: "n2", Status: "unavailable"}},
		Groups: []client.GroupStatus{{Name: "bank", Primary: "n1", Revision: 123456, Status: "degraded", Partitions: []client.PartitionStatus{
			{Node: "n1", Status: "available"}, {Node: "n2", Status: "unavailable"}, {Node: "n3", Status: "available", Lag: 12}, {Node: "n4", Role: "standby", Status: "available"}}}},
		Troubles: []client.Trouble{{Severity: "warning", What: "n2 is unavailable: it was not heard for 4 s", Do: "start it again: it catches up by itself; if it is lost for good: lockstep node replace n2 --with NODE"}},
	}
	last := sample{at: at, counts: counts(100, 50, 100)}
	now := sample{at: at.Add(2 * time.Second), status: status, counts: counts(300, 200, 300)}
	const want = `Lockstep  12:00:02  2 nodes, 1 group, 1 thing wrong

NODE           STATUS        CPU    MEM   DISK  PRIMARY OF
n1             available     50%    50%    50%  bank
n2             unavailable

GROUP          STATUS        TX/S    P50    P99   REVISION  COPIES
bank           degraded       100    0.7    9.6     123456  n1* n2! n3-12 (n4)

WARNING: n2 is unavailable: it was not heard for 4 s
  Do: start it again: it catches up by itself; if it is lost for good: lockstep
    node replace n2 --with NODE
`
	if got := frameOf(&last, &now, 0, 0); got != want {
		t.Errorf("\n%s", got)
	}
	for _, line := range strings.Split(frameOf(&last, &now, 60, 8), "\n") {
		if len([]rune(line)) > 60 {
			t.Errorf("%q does not fit", line)
		}
	}
	if lines := strings.Count(frameOf(&last, &now, 60, 8), "\n"); lines > 7 {
		t.Errorf("%d lines do not fit a terminal of 8", lines)
	}
	if text := frameOf(&last, &sample{at: at, err: errors.New("refused")}, 0, 0); !strings.Contains(text, "no node answers") {
		t.Errorf("without an answer: %s", text)
	}
}

func TestTopReadsMetrics(t *testing.T) {
	counts := map[string]groupCounts{}
	readCounts(counts, "n1", []byte(`# TYPE lockstep_transactions_total counter
lockstep_transactions_total{group="bank",outcome="committed"} 7
lockstep_transactions_total{group="bank",outcome="aborted"} 1
# TYPE lockstep_transaction_seconds histogram
lockstep_transaction_seconds_bucket{group="bank",le="0.01"} 5
lockstep_transaction_seconds_bucket{group="bank",le="+Inf"} 8
lockstep_transaction_seconds_sum{group="bank"} 1
lockstep_transaction_seconds_count{group="bank"} 8
`))
	if c := counts["n1/bank"]; c.done != 8 || c.buckets[.01] != 5 || len(c.buckets) != 2 {
		t.Errorf("%+v", counts)
	}
}
