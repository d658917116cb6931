package speed

import (
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
)

// The application is this test's own program. Its node is killed once as the primary, and once not.
func TestSlowAnApplicationFailsOver(t *testing.T) {
	ctx := benchtest.Context(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	result, err := RunApplicationFailover(ctx, ApplicationConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"}, Program: self, Repeat: 2,
	})
	runtest.Passed(t, result, err)
	for i, k := range result.Kills {
		if sum := k.Detection + k.Assignment + k.Start + k.Commit; k.Next == k.Holder || k.WasPrimary != (i == 0) || k.Detection <= 0 || math.Abs(sum-k.Gap) > 0.01 {
			t.Errorf("kill %d: %+v", i, result.Kills[i].TakeoverParts)
		}
	}
	if len(result.Kills) != 2 || len(result.Report(ctx).Figures) != 6 {
		t.Errorf("got %d kills and the figures %v", len(result.Kills), result.Report(ctx).Figures)
	}
}

func TestLateAndLostWritesAreFound(t *testing.T) {
	at := func(epoch, revision uint64, millis int64) write {
		return write{Writer: "w", Number: int(revision), Epoch: epoch, Revision: revision, Time: time.UnixMilli(millis)}
	}
	began := map[uint64]time.Time{3: time.UnixMilli(0), 5: time.UnixMilli(100)}
	tried := []*formerHolder{{commits: 1, fenced: 1}}
	for want, c := range map[string]struct {
		writes  []write
		formers []*formerHolder
	}{
		"":                        {[]write{at(5, 3, 100), at(3, 1, 50), at(3, 2, 100)}, tried},
		"revision 1, after epoch": {[]write{at(3, 1, 101), at(5, 2, 150)}, tried}, // before the successor's first write
		"revision 2, after epoch": {[]write{at(3, 2, 100), at(5, 1, 100)}, tried}, // within one millisecond
		"was fenced 0 times":      {nil, []*formerHolder{{commits: 1}}},
	} {
		if got := checkFencing(c.writes, began, c.formers); got.OK != (want == "") || !strings.Contains(strings.Join(got.Anomalies, ""), want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
	writes := []write{at(3, 0, 0), at(3, 2, 0)}
	if !checkWritesFound(writes, map[string]int{"w": 1}).OK || checkWritesFound(writes, map[string]int{"w": 2}).OK {
		t.Error("exactly the second write is missing")
	}
}

func TestAnApplicationsGapIsSplit(t *testing.T) {
	ms := time.UnixMilli
	k := &Takeover{Holder: "n1", killed: ms(100), successor: instance{Epoch: 5, Started: ms(500), Committed: ms(520)}}
	gone := func(at int64, node string) takeoverEvent {
		return takeoverEvent{Time: ms(at), Msg: saysSuspect, Node: node, Peer: "n1"}
	}
	assigned := func(at int64) takeoverEvent {
		return takeoverEvent{Time: ms(at), Msg: saysAssigned, Node: "n2", Task: applicationTask, Epoch: 5}
	}
	for want, events := range map[TakeoverParts][]takeoverEvent{
		{300, 10, 90, 20}: {gone(50, "n2"), gone(390, "n3"), gone(400, "n2"), assigned(410)},
		{300, 100, 0, 20}: {gone(400, "n2"), assigned(510)},
		{400, 0, 0, 20}:   nil,
	} {
		if got := splitTakeover(k, events); got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}
