package speed

import (
	"math"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
	"lockstep/bench/load"
)

// The gap after a real kill -9 of the primary is measured and divided into its parts.
func TestSlowAFailoverIsMeasured(t *testing.T) {
	ctx := benchtest.Context(t)
	result, err := RunFailover(ctx, FailoverConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"},
		Fault:   "kill", Repeat: 1, Connections: 4, Accounts: 100, Seed: 1,
	})
	runtest.Passed(t, result, err)
	one := result.Faults[0]
	if one.Primary == "" || one.Next == "" {
		t.Errorf("wrong primaries from the nodes' logs: %q before, %q after", one.Primary, one.Next)
	}
	p := one.Parts
	if sum := p.Detection + p.Election + p.Retry + p.Commit + p.Other; math.Abs(sum-one.Gap) > 0.01 || *result.Max != one.Gap || one.Gap <= 0 {
		t.Errorf("the sum of the parts is %v ms, the gap %v, the longest gap %v", sum, one.Gap, *result.Max)
	}
}

// split divides a gap by the nodes' logs into detection, election, retry and first commit. The sum
// of the parts is always the gap. Time without an election counts as other.
func TestAGapIsSplit(t *testing.T) {
	const ms = int64(time.Millisecond)
	at := func(from, until, asked int64) load.Gap {
		return load.Gap{From: from * ms, Until: until * ms, Asked: asked * ms}
	}
	elected := []leaderChange{
		{2 * ms, "n3", ""}, {3 * ms, "n3", "n1"}, // before the fault
		{12 * ms, "n1", ""}, // from the affected node: ignored
		{18 * ms, "n2", ""}, {19 * ms, "n3", ""}, {25 * ms, "n2", "n2"}, {26 * ms, "n3", "n2"},
	}
	again := append(elected[:len(elected):len(elected)],
		leaderChange{40 * ms, "n3", ""}, leaderChange{41 * ms, "n3", "n2"}, // it was wrong
		leaderChange{60 * ms, "n3", ""}, leaderChange{70 * ms, "n3", "n3"})
	for name, one := range map[string]struct {
		gap     load.Gap
		changes []leaderChange
		want    Parts
		next    string
	}{
		"the request waited at a node": {at(8, 32, 15), elected, Parts{8, 7, 0, 7, 2}, "n2"},
		"the client asked again later": {at(8, 32, 28), elected, Parts{8, 7, 3, 4, 2}, "n2"},
		"late answers of the old one":  {at(20, 32, 15), elected, Parts{0, 5, 0, 7, 0}, "n2"},
		"the log is a moment late":     {at(8, 24, 15), elected, Parts{8, 6, 0, 0, 2}, "n2"},
		"a stall later on":             {at(30, 90, 31), elected, Parts{0, 0, 0, 0, 60}, "n2"},
		"a second election":            {at(30, 75, 31), again, Parts{30, 10, 0, 5, 0}, "n3"},
		"a stall before it":            {at(8, 13, 7), elected, Parts{0, 0, 0, 0, 5}, "n2"},
		"no election":                  {at(8, 32, 15), nil, Parts{0, 0, 0, 0, 24}, ""},
	} {
		p, next := split(one.gap, 10*ms, "n1", one.changes)
		if p != one.want || next != one.next {
			t.Errorf("%s: got %+v, elected %q", name, p, next)
		}
		if sum := p.Detection + p.Election + p.Retry + p.Commit + p.Other; sum != millisOf(one.gap.Until-one.gap.From) {
			t.Errorf("%s: the sum of the parts is %v ms", name, sum)
		}
	}
}

// Times in logs are read with more precision than milliseconds. The output of a crash is ignored.
func TestLeaderChangesAreReadFromLogs(t *testing.T) {
	m := load.NewGapMeter()
	at := time.Unix(0, 0).Add(time.Duration(1234567 - m.Since(time.Unix(0, 0)))).Format(time.RFC3339Nano)
	line := func(group string) string {
		return `{"time":"` + at + `","level":"INFO","msg":"the leader of a group has changed","node":"n2","group":"` + group + `","leader":"n3","term":4}` + "\n"
	}
	got := readLeaderChanges(nil, "panic: the leader of a group has changed\n"+line("system")+line("bench")+`{"time":`, "bench", m)
	if len(got) != 1 || got[0] != (leaderChange{1234567, "n2", "n3"}) {
		t.Errorf("read %+v", got)
	}

}
