package speed

import (
	"strings"
	"testing"
	"time"
)

// The notes say whether the load generator or other programs limited the throughput.
func TestNotesSayWhatLimitedTheRun(t *testing.T) {
	for _, one := range []struct {
		own, known, busy float64
		says             string
	}{
		{20, 80, 85, ""},
		{45, 80, 82, ""}, // there was capacity left
		{60, 95, 98, "the load generator was the bottleneck: it used 60%"},
		{20, 60, 98, "other programs used 38%"},
		{95, 95, 99, "the load generator was the bottleneck"}, // the nodes are on other machines
	} {
		notes := strings.Join(remarks(one.own, one.known, one.busy), "; ")
		if one.says == "" && notes != "" || !strings.Contains(notes, one.says) {
			t.Errorf("%+v: %q", one, notes)
		}
	}
}

// The result has the CPU time and memory of each node. For a node that bench did not start, they
// come from its metrics. The share of this machine excludes nodes on other machines.
func TestUsageIsReadFromMetrics(t *testing.T) {
	const text = "process_cpu_seconds_total 12.5\nprocess_resident_memory_bytes 2.097152e+08\ngo_sched_gomaxprocs_threads 4\n"
	first, err := parseMetrics([]byte("lockstep_node_info{node=\"n1\",version=\"1\"} 1\n" + text))
	if err != nil || first.name != "n1" || first.seconds != 12.5 || first.memory != 200 || first.processors != 4 {
		t.Errorf("read %+v, %v", first, err)
	}
	if _, err := parseMetrics([]byte("go_sched_gomaxprocs_threads 4\n")); err == nil || !strings.Contains(err.Error(), "no process_") {
		t.Errorf("without metrics, got %v", err)
	}
	first.elsewhere = true
	second, bench := first, reading{name: generator, at: first.at, processors: 1}
	second.at, second.seconds = first.at.Add(time.Second), first.seconds+3
	before := &usageSnapshot{processes: []reading{first, bench}, began: first.at}
	bench.at, bench.seconds = second.at, 0.1
	after := &usageSnapshot{processes: []reading{second, bench}, began: second.at, busy: 0.1}
	all, notes := after.since(before)
	if len(all) != 2 || all[0].Share != 75 || len(notes) != 0 {
		t.Errorf("got the usage %+v, with the notes %v", all, notes)
	}
	for server, want := range map[string]bool{"127.0.0.1:7400": true, "http://localhost:1": true, "192.0.2.1:7400": false} {
		if onThisMachine(server) != want {
			t.Errorf("%s is on this machine: %v", server, !want)
		}
	}
}

func TestTheCostIsAnAverageOfNodesThatKeptRunning(t *testing.T) {
	before := &usageSnapshot{processes: []reading{{name: "n1", seconds: 1, written: 1000}, {name: "n2"}, {name: "n3", seconds: 9}, {name: generator}}}
	after := &usageSnapshot{processes: []reading{{name: "n1", seconds: 4, written: 6000}, {name: "n2", seconds: 1, written: 3000}, {name: "n3", seconds: 1}, {name: generator, seconds: 7}}}
	if got, want := after.costSince(before, 1000), (Cost{CPU: 2000, Written: 4}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
