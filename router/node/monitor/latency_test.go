package monitor

import (
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/router/api"
)

func TestLatencyTellsAnOlderNodeFromAnIdleOne(t *testing.T) {
	sent, err := json.Marshal([]NodeReport{
		{Name: "older"},
		{Name: "idle", Latency: []api.LatencyBucket{}},
		{Name: "busy", Latency: []api.LatencyBucket{{FromMillis: 1, ToMillis: 2, Count: 100}}},
	})
	var heard []NodeReport
	if err != nil || json.Unmarshal(sent, &heard) != nil {
		t.Fatalf("the reports don't survive JSON: %s, %v", sent, err)
	}
	if got, want := fmt.Sprint(mergeLatency(heard)), "{1.5 1.99 [older]}"; got != want {
		t.Errorf("the latency is %s, want %s", got, want)
	}
}
