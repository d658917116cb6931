package speed

import (
	"testing"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
)

// The primary is killed when a schema change has read some of the rows, but not all. The next
// primary must complete the change, the new index must find the rows, and the copies must be equal.
func TestSlowAChangeOutlivesItsPrimary(t *testing.T) {
	ctx := benchtest.Context(t)
	// The check is slow, so that each step reads few rows.
	const all = "[1, 2, 3, 4, 5, 6, 7, 8].all("
	result, err := RunSchemaChange(ctx, SchemaChangeConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Check:   all + "a, " + all + "b, " + all + "c, a + b + c > 0))) && row.balance >= 0",
		Rows:    6000, Connections: 8, Kill: true, Seed: 1,
	})
	runtest.Passed(t, result, err)
	if result.Killed != 1 {
		t.Errorf("the change ended before the primary was killed")
	}
	// A stall would be much longer than a failover, which may be slow on a busy machine.
	if *result.Gap > 5000+20**result.GapBefore {
		t.Errorf("the longest gap was %.0f ms, before the change %.0f ms", *result.Gap, *result.GapBefore)
	}
}
