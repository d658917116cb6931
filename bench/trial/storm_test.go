package trial

import (
	"context"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/bench/benchtest"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/runtest"
)

// shortStorm has faults of each realm, alone and together. Faults that this system doesn't support
// are left out. The first calmWaves have no fault, so they must succeed. They come first, because a new
// copy executes the whole log, and that takes minutes at the end on a busy machine.
const shortStorm = `
1  0s    0s    standby     -
2  0s    0s    promote     -
3  0s    0s    demote      -
4  0s    1s    kill        1,2      # a majority of the copies
4  200ms 1s    loss        -
4  300ms 0s    schema      -
4  300ms 1s    sync-slow   3
5  0s    1.5s  pause       3
5  100ms 1s    cut         1
5  200ms 0s    restart     4
6  0s    0s    damage-log  2
7  0s    500ms kill        1,2,3,4
8  0s    1s    twice       -
8  100ms 0s    handover    -
8  200ms 1s    disk-full   3
8  300ms 1s    clock       1,2,4
9  0s    1s    sync-fail   1
9  0s    1s    memory-none 2
9  0s    0s    renew       3
10 0s    500ms pause       2
10 100ms 0s    standby     -
11 0s    1s    loss        -
11 0s    0s    promote     -
12 0s    0s    demote      -
12 100ms 500ms kill        4
`

const calmWaves = 3

// This is a short form of "make chaos", with real processes. No acknowledged transaction may be
// lost, none may be executed twice, no node may serve damaged data, and the cluster must recover
// after the faults.
func TestSlowAStormLosesNothing(t *testing.T) {
	ctx := benchtest.Context(t)
	script, err := ParseStorm(strings.NewReader(shortStorm))
	if err != nil {
		t.Fatal(err)
	}
	dir := benchtest.Folder(t)
	var told []string
	result, err := RunStorm(ctx, StormConfig{
		Cluster: cluster.Config{Binary: benchtest.Program(t), Dir: dir, Group: "storm"}, Time: time.Minute, Longest: 5 * time.Second,
		Script: script, CalmWaves: calmWaves, Connections: 6, Accounts: 100, Least: 1, Seed: 1,
		OnStroke: func(line string) { told = append(told, line) },
	})
	t.Log(strings.Join(told, "\n"))
	runtest.Passed(t, result, err)
	again, err := ParseStorm(strings.NewReader(strings.Join(told, "\n")))
	if err != nil || len(again) != len(script) {
		t.Errorf("the logged list has %d strokes, want %d: %v", len(again), len(script), err)
	}
	for _, line := range told[:calmWaves] {
		if strings.Contains(line, "refused") || !strings.Contains(line, "voters") {
			t.Errorf("an operation failed without a fault: %s", line)
		}
	}
	if result.Waves != 12 || result.Faults["kill"] != 3 || len(result.Damage) != 3 || result.Unknown != result.Resolved {
		t.Errorf("%d waves, faults %v, damage %v, %d of %d unknown outcomes resolved", result.Waves, result.Faults, result.Damage, result.Resolved, result.Unknown)
	}
	if result.Shared == 0 || result.Shared >= result.Transfers || result.Batches == 0 {
		t.Errorf("%d of %d transfers went through the shared clients, in %d batches", result.Shared, result.Transfers, result.Batches)
	}
	if !slices.ContainsFunc(result.Checks, func(c check.Result) bool { return c.Name == "erased_values_gone" }) {
		t.Errorf("nothing was erased: %q", result.LeftOut)
	}
	if !slices.ContainsFunc(result.Checks, func(c check.Result) bool { return c.Name == "residents_stay" }) {
		t.Errorf("no node was forbidden: %q", result.LeftOut)
	}
	if last := result.Checks[len(result.Checks)-1]; last.Name != "backup_restored" {
		t.Errorf("the backup wasn't restored: %q", result.LeftOut)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 0 {
		t.Errorf("the run left the files %v, %v", left, err)
	}
}

// A seed always gives the same storm, and its list can be parsed. All kinds of faults occur. Faults
// that destroy a node's data are alone in their wave.
func TestASeedAlwaysGivesTheSameStorm(t *testing.T) {
	came := map[string]bool{}
	for wave := 1; wave <= 500; wave++ {
		strokes := drawWave(7, wave, stormFaults(), 30*time.Second)
		if !reflect.DeepEqual(strokes, drawWave(7, wave, stormFaults(), 30*time.Second)) {
			t.Fatalf("wave %d differs the second time", wave)
		}
		if len(strokes) == 0 {
			t.Fatalf("wave %d is empty", wave)
		}
		var list strings.Builder
		for _, k := range strokes {
			came[k.Fault] = true
			list.WriteString(k.String() + "\n")
			if strings.HasPrefix(k.Fault, "damage") && len(strokes) > 1 {
				t.Errorf("wave %d destroys data while other nodes have faults: %v", wave, strokes)
			}
		}
		if read, err := ParseStorm(strings.NewReader(list.String())); err != nil || fmt.Sprint(read) != fmt.Sprint(strokes) {
			t.Errorf("%v was parsed as %v, %v", strokes, read, err)
		}
	}
	if len(came) != len(StormFaults()) {
		t.Errorf("want all of %v, got only %v", StormFaults(), came)
	}
}

// ParseStorm rejects invalid lists, and names the line.
func TestInvalidListsOfStrokesAreRejected(t *testing.T) {
	for list, want := range map[string]string{
		"1 0s 1s kill":                   "line 1 of the list: 4 words",
		"\n# nothing\n1 0s 1s flood 1":   `line 3 of the list: fault "flood": there are kill`,
		"1 0s 1s kill 9":                 `node "9": must be 1 to 4`,
		"1 0s 5h pause 1":                "must be 0 to 1m0s",
		"2 0s 1s kill 1\n1 0s 1s kill 1": "line 2 of the list: wave 1 comes after wave 2",
		"1 0s 1s kill -":                 "kill affects",
		"1 0s 1s cut 1,2":                "cut affects",
	} {
		if _, err := ParseStorm(strings.NewReader(list)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", list, err, want)
		}
	}
}

// The check finds holders that overlap. Holders that only wait for their answers pass.
func TestHoldersThatOverlapAreFound(t *testing.T) {
	for name, c := range map[string]struct {
		all []heldWrite
		ok  bool
	}{
		"one after the other, heard late": {[]heldWrite{{9, 3, "n2"}, {4, 1, "n1"}, {5, 1, "n1"}}, true},
		"the former one writes again":     {[]heldWrite{{4, 1, "n1"}, {5, 2, "n2"}, {6, 1, "n1"}}, false},
		"an epoch of two":                 {[]heldWrite{{4, 1, "n1"}, {5, 1, "n2"}}, false},
		"nobody":                          {nil, false},
	} {
		if got := checkHolders(c.all, 0); got.OK != c.ok {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestAStandbyMustAnswerAfterTheFaults(t *testing.T) {
	for name, c := range map[string]struct {
		after map[string]int
		ok    bool
	}{
		"no read":    {nil, false},
		"one kind":   {map[string]int{"session": 5}, false},
		"both kinds": {map[string]int{"session": 1, "linearizable": 1}, true},
	} {
		if got := (&standbyReader{during: 1, reads: c.after}).check(); got.OK != c.ok {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// It is no error, which would skip the checks of the data.
func TestAStormWithoutBatchesFailsACheck(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	s := &storm{trial: &trial{cluster: &cluster.Cluster{}}, result: &Storm{}}
	if got := s.checkBatches(ctx); got.OK || len(got.Anomalies) != 1 {
		t.Errorf("got %+v", got)
	}
}
