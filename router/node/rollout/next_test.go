package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/tasks"
)

var start = time.Unix(1e9, 0).UTC()

// upgrade returns a rollout from the version with the number 1 to that with 2.
func upgrade() Rollout {
	from, to := versionThat("works", 1), versionThat("works", 2)
	from.Number, to.Number = 1, 2
	return First(from, to, start)
}

func running(i int, version uint64, trial string) Slot {
	return Slot{Name: slotName(i), Node: fmt.Sprint("n", i+1), Epoch: 1, State: &tasks.State{Phase: tasks.PhaseRunning, PID: 1, Version: version, Trial: trial}}
}

func crashing(i int, version uint64) Slot {
	s := running(i, version, "")
	s.State.Phase, s.State.Exit, s.State.Failures = tasks.PhaseWaiting, "exit code 1", 1
	return s
}

func after(d time.Duration, slots ...Slot) View {
	return View{Now: start.Add(d), Watching: start, Slots: slots, Vacant: "all nodes are drained"}
}

func expect(t *testing.T, r Rollout, status, slot, why string) {
	t.Helper()
	if r.Status != status || r.Slot != slot || !strings.Contains(r.Why, why) {
		t.Fatalf("got %s, %q, %q; want %s, %q, %q", r.Status, r.Slot, r.Why, status, slot, why)
	}
}

func TestWithoutAHolderARolloutSaysWhyAndEnds(t *testing.T) {
	r := upgrade()
	r = r.Next(after(time.Second))
	expect(t, r, api.RolloutRunning, "", "no node holds the task: all nodes are drained")
	r = r.Next(after(2 * time.Minute))
	r = r.Next(after(2 * time.Minute))
	expect(t, r, api.RolloutFailed, "", "longer than 1m0s (healthy_within): no node holds the task")
}

func TestAVersionThatNoNodeCanRunStopsNothing(t *testing.T) {
	r, v := upgrade(), after(0, running(0, 1, ""))
	v.Impossible = "n1: it is for arm64"
	expect(t, r.Next(v), api.RolloutFailed, "", "arm64")
}

func TestAHolderThatCannotRunAVersionDoesNotFailIt(t *testing.T) {
	r, refuses := upgrade(), running(0, 2, tasks.TrialFailed)
	r = r.Next(after(0, running(0, 1, "")))
	refuses.Leaving = true
	expect(t, r.Next(after(0, refuses)), api.RolloutRunning, "app#1", "")
}

// Otherwise a fix could never replace a version that crashes.
func TestASlotThatIsDownGoesFirst(t *testing.T) {
	r := upgrade()
	expect(t, r.Next(after(0, running(0, 1, ""), crashing(1, 1))), api.RolloutRunning, "app#2", "")
}

func TestAVersionThatCrashesAfterItsTrialGetsNoFurtherSlot(t *testing.T) {
	r := upgrade()
	r.Passed = []string{"app#1"}
	r = r.Next(after(0, crashing(0, 2), running(1, 1, "")))
	expect(t, r, api.RolloutRunning, "", "app#1 is waiting on n1: exit code 1")
	for range 2 {
		r = r.Next(after(2*time.Minute, crashing(0, 2), running(1, 1, "")))
	}
	expect(t, r, api.RolloutReturning, "app#1", "exit code 1")
}

func TestAReturnToABrokenVersionEnds(t *testing.T) {
	r := upgrade()
	r = r.Next(after(0, crashing(0, 1)))
	r = r.Next(after(0, running(0, 2, tasks.TrialFailed)))
	expect(t, r.Next(after(0, crashing(0, 1))), api.RolloutFailed, "", "with the former version, app#1 is down on n1: exit code 1")
}

func unproven(s Slot) Slot {
	s.State.Unproven = true
	return s
}

func TestAReturnIsDownUntilItStaysUp(t *testing.T) {
	finished := unproven(crashing(0, 1))
	finished.State.Phase, finished.State.Failures = tasks.PhaseFinished, 0
	for _, ends := range []Slot{crashing(0, 1), finished} {
		r := upgrade()
		step := func(slots ...Slot) {
			v := after(0, slots...)
			v.StoresDown = true
			r = r.Next(v)
		}
		step(running(0, 1, ""))
		step(running(0, 2, tasks.TrialFailed))
		step(unproven(running(0, 1, "")))
		expect(t, r, api.RolloutReturning, "app#1", "")
		moved := unproven(running(0, 1, ""))
		moved.Node = "n2"
		for _, slots := range [][]Slot{{ends}, {moved}, {{Name: "app#1", Node: "n2"}}, nil} {
			step(slots...)
			expect(t, r, api.RolloutFailed, "", "")
			const down = "app#1 is down on n1: exit code 1"
			if got, ok := r.Trouble("shop", "app", start.Add(2*alarmFor)); !ok || got.Severity != api.Warning || !strings.Contains(got.Affects, down) || r.Describe().Down != down {
				t.Fatalf("with %+v: %+v, %t", slots, got, ok)
			}
		}
		if step(running(0, 1, "")); r.Watches() || r.Alarms(start.Add(alarmFor)) {
			t.Errorf("it is up, but the rollout is %+v", r)
		}
	}
}

func TestASlotThatHasJustStartedIsNeitherUpNorDown(t *testing.T) {
	r := upgrade()
	expect(t, r.Next(after(0, running(0, 1, ""), unproven(running(1, 1, "")))), api.RolloutRunning, "", "app#2 has yet to stay healthy on n2")
	expect(t, r.Next(after(0, unproven(running(0, 1, "")), running(1, 1, ""))), api.RolloutRunning, "app#1", "")
}

func TestAVersionWaitsForTheHealthyForOfTheFormerOne(t *testing.T) {
	r := upgrade()
	r.From.Definition.HealthyFor, r.From.Definition.HealthyWithin = "10m", "20m"
	first, second := running(0, 1, ""), unproven(running(1, 1, ""))
	r = r.Next(after(9*time.Minute, first, second))
	expect(t, r, api.RolloutRunning, "", "app#2 has yet to stay healthy")
	r = r.Next(after(9*time.Minute, first, Slot{Name: "app#2", Node: "n2"})) // one report is missing
	expect(t, r.Next(after(10*time.Minute, first, running(1, 1, ""))), api.RolloutRunning, "app#1", "")
	expect(t, r.Next(after(12*time.Minute, first, second)), api.RolloutReturning, "", "app#2 has yet to stay healthy")
}

func TestATaskStaysDownIfTheNextVersionFailsAtOnce(t *testing.T) {
	const down = "app#1 is down on n1: exit code 1"
	r := upgrade()
	r.Status, r.Down = api.RolloutFailed, map[string]string{"app#1": down}
	r = r.Begin(r.To, start)
	v := after(0, crashing(0, 1))
	v.StoresDown, v.Impossible = true, "n1: it is for arm64"
	if failed := r.Next(v); failed.Describe().Down != down || !failed.Alarms(start.Add(2*alarmFor)) {
		t.Errorf("the task is still down, but the rollout is %+v", failed)
	}
	r = r.Next(after(0, crashing(0, 1)))
	if r = r.Next(after(0, unproven(running(0, 2, tasks.TrialPassed)))); r.Status != api.RolloutDone || r.Watches() {
		t.Errorf("a version has passed, but the rollout is %+v", r)
	}
}

func TestANewEpochOfTheSameHolderIsNoLoss(t *testing.T) {
	r, s := upgrade(), running(0, 1, "")
	for s.Tenure = 1; s.Epoch < 2*maxHolders; s.Epoch++ {
		r = r.Next(after(0, s))
	}
	if expect(t, r, api.RolloutRunning, "app#1", ""); r.Holders != 1 {
		t.Errorf("the slot has had %d holders", r.Holders)
	}
}

func TestAFailedReturnToTheCurrentVersionCanBeTriedAgain(t *testing.T) {
	r := upgrade()
	current := r.From
	r = r.Next(after(0, running(0, 1, "")))
	r = r.Begin(current, start)
	if !r.Delivers(current.ID) {
		t.Error("the same request would begin another rollout")
	}
	r = r.Next(after(0, crashing(0, 1)))
	expect(t, r, api.RolloutFailed, "", "exit code 1")
	if r.Delivers(current.ID) {
		t.Fatal("the same request would only report the failure again")
	}
	r = r.Begin(current, start)
	expect(t, r.Next(after(0, running(0, 1, ""))), api.RolloutDone, "", "")
}

func TestAVersionThatKillsItsHoldersFails(t *testing.T) {
	r := upgrade()
	r = r.Next(after(0, running(0, 1, "")))
	for epoch := range uint64(maxHolders) {
		expect(t, r, api.RolloutRunning, "app#1", "")
		r = r.Next(after(time.Duration(epoch)*time.Minute, Slot{Name: "app#1", Node: "n2", Epoch: epoch + 2}))
	}
	expect(t, r, api.RolloutReturning, "app#1", "lost its holder 10 times")
}

func TestAFailureIsReportedForAnHourUnlessNothingRuns(t *testing.T) {
	v := after(0)
	v.Impossible = "no node"
	first, later := First(Version{}, upgrade().To, start), upgrade()
	first, later = first.Next(v), later.Next(v)
	for _, c := range []struct {
		r        Rollout
		age      time.Duration
		severity string
	}{{later, 0, api.Notice}, {later, alarmFor, ""}, {first, alarmFor, api.Warning}} {
		if got, ok := c.r.Trouble("shop", "app", start.Add(c.age)); ok != (c.severity != "") || ok && got.Severity != c.severity {
			t.Errorf("after %v: %+v, %t; want %q", c.age, got, ok, c.severity)
		}
	}
}

func TestObsoleteFiles(t *testing.T) {
	now, old := start.Add(2*time.Hour), start
	var versions, programs []File
	for i := uint64(8); i > 0; i-- {
		versions = append(versions, File{ID: fmt.Sprint("v", i), Revision: 10*i + 1, Stored: old, Program: fmt.Sprint("p", i)})
		programs = append(programs, File{ID: fmt.Sprint("p", i), Revision: 10 * i, Stored: now})
	}
	versions[3].Program = "p8" // v5
	programs[3].Stored = old   // nothing names p5
	programs[4].Revision = 99  // p4 was uploaded again
	programs = append(programs, File{ID: "new", Revision: 100, Stored: now})
	r := &Rollout{Status: api.RolloutDone, To: Version{ID: "v2"}, Former: "v1"}
	gotVersions, gotPrograms := Obsolete(r, versions, programs, now)
	if !slices.Equal(gotVersions, []string{"v5", "v4", "v3"}) || !slices.Equal(gotPrograms, []string{"p5", "p3"}) {
		t.Errorf("got %v and %v", gotVersions, gotPrograms)
	}
	programs[4].Revision = 40
	if _, got := Obsolete(r, versions, programs, now); !slices.Equal(got, []string{"p5", "p4", "p3"}) {
		t.Errorf("a program must go with its last version, but got %v", got)
	}
}

func TestBrokenVersionsPushOutNoneThatHasWorked(t *testing.T) {
	for _, ending := range []string{api.RolloutFailed, api.RolloutRunning} { // the next one may also replace it
		r := Rollout{}
		stored := []File{{ID: "from before a restore"}}
		deploy := func(id, status string) {
			stored = slices.Insert(stored, 0, File{ID: id})
			r = r.Begin(Version{ID: id}, start)
			old, _ := Obsolete(&r, stored, nil, start)
			stored = slices.DeleteFunc(stored, func(f File) bool { return slices.Contains(old, f.ID) })
			if r.Status = status; status == api.RolloutDone {
				r.Former = r.From.ID
			}
		}
		has := func(want string) {
			t.Helper()
			var ids []string
			for _, f := range stored {
				ids = append(ids, f.ID)
			}
			if got := strings.Join(ids, ", "); got != want {
				t.Errorf("%s: the group has %s; want %s", ending, got, want)
			}
		}
		for i := range 5 {
			deploy(fmt.Sprint("b", i), ending)
		}
		has("b4, b3, b2, from before a restore")
		for i := range 7 {
			deploy(fmt.Sprint("g", i), api.RolloutDone)
		}
		for i := range 3 * maxPast {
			deploy(fmt.Sprint("c", i), ending)
		}
		deploy("x", ending)
		deploy("y", ending)
		deploy("z", ending)
		has("z, y, x, g6, g5, g4, g3, g2")
		if got := r.StatusOf("g2"); got != api.VersionEarlier {
			t.Errorf("%s: the oldest is %s", ending, got)
		}
	}
}
