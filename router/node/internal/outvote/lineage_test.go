package outvote

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/store"
	"lockstep/policy"
)

// timelineAfter elects a primary at each of the times, and returns the timeline after a restart.
func timelineAfter(t *testing.T, timesMillis []int64) Timeline {
	t.Helper()
	log := []entry.Raw{{Index: 1, Cmd: entry.Encode(&entry.Format{TimeMillis: 1, Version: engine.FormatTenants})}}
	for i, at := range timesMillis {
		elect := &entry.Assign{TimeMillis: at, Task: policy.TaskPrimary, Holder: 1, Epoch: uint64(i + 1), Reason: entry.ReasonNormal}
		log = append(log, entry.Raw{Index: uint64(i + 2), Cmd: entry.Encode(elect)})
	}
	disk, quiet := vfs.NewMem(), slog.New(slog.DiscardHandler)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	env, err := lang.NewEnv()
	must(err)
	open := func() *partition.Partition {
		p := partition.New(partition.Config{Store: store.Options{Dir: "state", FS: disk, Log: quiet}, Env: env, Log: quiet})
		_, err := p.Open(nil)
		must(err)
		return p
	}
	p := open()
	must(p.Apply(log))
	must(p.Flush())
	must(p.Close())

	p = open()
	timeline := TimelineOf(p)
	must(p.Close())
	return timeline
}

// An outvoted copy has followed its group's third primary. The group then goes on until it has forgotten the first two.
func TestADifferenceOutlastsWhatTheGroupRemembers(t *testing.T) {
	times := []int64{100, 200, 300}
	for len(times) < 2+engine.AssignmentsKept {
		times = append(times, slices.Max(times)+100)
	}
	group := timelineAfter(t, times)
	if len(group.Reigns) != engine.AssignmentsKept || group.Reigns[0].Epoch != 3 {
		t.Fatalf("the group remembers %+v", group.Reigns)
	}

	for _, own := range [][]int64{{100, 250, 300}, {150, 200, 300}} {
		outvoted := timelineAfter(t, own)
		if outvoted.Judge(group) != Keep || !outvoted.Contradicts(group) || !outvoted.PartsAtUnknownPlace(group) {
			t.Errorf("%+v counts as the past of %+v", outvoted, group)
		}
	}
	if behind := timelineAfter(t, times[:3]); behind.Judge(group) != Spare {
		t.Errorf("%+v doesn't count as the past of %+v", behind, group)
	}
}
