package speed

import (
	"slices"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

func TestSlowTimersRunOnce(t *testing.T) {
	r, err := RunTimers(benchtest.Context(t), TimersConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "bench"}, Connections: 4,
		Failovers: 2, Jump: 10 * time.Second, Calls: 510, Rows: 2100, Duration: 100 * time.Millisecond, Loaded: time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	if r.Runs < 10 || len(r.Handling) < 4 || len(r.Transfers) != 2 || r.Transfers[0].Ratio <= 0 {
		t.Errorf("got %+v, %+v, %+v", r.ScheduleRuns, r.Handling, r.Transfers)
	}
}

func TestTheCheckOfRunsFindsAnomalies(t *testing.T) {
	run := func(due, at int64) scheduleRun { return scheduleRun{time.Unix(due, 0), time.Unix(at, 0)} }
	good := []scheduleRun{run(1, 1), run(2, 3), run(3, 3)}
	for name, runs := range map[string][]scheduleRun{
		"good": good, "none": nil, "lost": good[:2], "missed": append(slices.Clip(good), run(5, 5)),
		"repeated": append(slices.Clip(good), run(3, 4)), "early": append(slices.Clip(good), run(4, 3)),
	} {
		if c := checkRuns(runs, client.ScheduleInfo{Committed: 3, Runs: []client.ScheduleRun{{Due: time.Unix(3, 0)}}}); c.OK != (name == "good") {
			t.Errorf("%s: got %+v", name, c)
		}
	}
}
