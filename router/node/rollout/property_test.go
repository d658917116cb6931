package rollout

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/tasks"
)

// world simulates a task's row, its driver and its holders, in steps of a second.
type world struct {
	t    *testing.T
	rnd  *rand.Rand
	now  time.Time
	row  *Rollout
	last uint64 // the catalog's revision
	// works has the ids of the versions that work.
	works map[string]bool

	watching time.Time
	holders  []*holder
	epoch    uint64
}

// holder acts like a runner. A version's first argument says how it behaves.
type holder struct {
	epoch   uint64
	row     *Rollout // as far as it knows
	silent  int      // steps until its successor is assigned
	version Version
	onTrial bool
	age     int // steps since the version was started
	tried   int // steps of the trial
	up      bool
	changed bool // it is down because it got another version
}

func versionThat(behaves string, n int) Version {
	v, _ := NewVersion(0, &tasks.Definition{Group: "shop", Run: []string{"app", behaves, fmt.Sprint(n)}, Program: &tasks.Program{SHA256: "p"}, HealthyWithin: "1m"})
	return v
}

func behaviour(v Version) string { return v.Definition.Run[1] }

func slotName(i int) string { return fmt.Sprint("app#", i+1) }

// store writes the row as the catalog does, and checks that at most one slot gets another version.
func (w *world) store(next Rollout) {
	w.t.Helper()
	w.last++
	if next.To.Definition != nil && behaviour(next.To) == "works" {
		w.works[next.To.ID] = true
	}
	if next.ID == 0 {
		next.ID = w.last
	}
	text, err := next.Encode()
	if err != nil {
		w.t.Fatal(err)
	}
	stored, err := Decode(text, next.ID)
	if err != nil {
		w.t.Fatal(err)
	}
	changes := 0
	for i := range w.holders {
		before, _ := w.row.VersionOf(slotName(i))
		after, _ := stored.VersionOf(slotName(i))
		if after.Number != before.Number && after.Number != 0 {
			changes++
		}
		if after.Number != 0 && !slices.ContainsFunc(stored.Versions(), func(v Version) bool { return v.Number == after.Number && v.Definition != nil }) {
			w.t.Fatalf("%s runs a version that is not listed: %s", slotName(i), text)
		}
	}
	if changes > 1 {
		w.t.Fatalf("%d slots change at once, from %+v to %+v", changes, w.row, stored)
	}
	w.row = stored
}

func (w *world) deploy(v Version) {
	if !w.row.Delivers(v.ID) {
		w.store(w.row.Begin(v, w.now))
	}
}

func (w *world) newHolder() *holder {
	w.epoch++
	return &holder{epoch: w.epoch, row: w.row}
}

func (w *world) step() {
	w.t.Helper()
	w.now = w.now.Add(time.Second)
	view, down := View{Now: w.now, Watching: w.watching, StoresDown: true}, 0
	for i, h := range w.holders {
		s := Slot{Name: slotName(i), Node: fmt.Sprint("n", h.epoch), Epoch: h.epoch}
		if h.silent > 0 {
			if h.silent--; h.silent == 0 {
				w.holders[i] = w.newHolder()
			}
		} else {
			if w.rnd.IntN(3) > 0 {
				h.row = w.row
			}
			if state := h.step(s.Name); h.row == w.row {
				s.State = state
			}
			if h.changed {
				down++
			}
		}
		view.Slots = append(view.Slots, s)
	}
	if down > 1 {
		w.t.Fatalf("%d slots are down for the rollout %+v", down, w.row)
	}
	next := w.row.Next(view)
	if !reflect.DeepEqual(w.row, &next) && w.rnd.IntN(5) > 0 { // or the driver dies before it stores
		w.store(next)
	}
}

func (h *holder) step(slot string) *tasks.State {
	v, onTrial := h.row.VersionOf(slot)
	if v.Number != h.version.Number {
		h.changed = v.Number != 0 && (h.changed || h.up)
		h.age, h.tried, h.up = 0, 0, false
	}
	if h.version, h.onTrial = v, onTrial; v.Number == 0 {
		return nil
	}
	h.age++
	if h.up = h.age > 2 && behaviour(v) == "works"; h.up {
		h.changed = false
	}
	s := &tasks.State{Epoch: h.epoch, Version: v.Number, Phase: tasks.PhaseWaiting}
	if h.up {
		s.Phase, s.PID, s.Unproven = tasks.PhaseRunning, 1, h.age <= 5
	}
	if onTrial {
		h.tried++
		switch s.Trial = tasks.TrialRunning; {
		case h.up && h.tried > 5:
			s.Trial = tasks.TrialPassed
		case behaviour(v) == "crashes" && h.tried > 2:
			s.Trial, s.TrialDetail = tasks.TrialFailed, "exit code 1"
		}
	}
	return s
}

// disturb does one of the things that can happen at any step.
func (w *world) disturb(event int) {
	switch event {
	case 0: // another primary takes over after a long outage
		w.now = w.now.Add(time.Hour)
		w.watching = w.now
	case 1:
		if h := w.holders[w.rnd.IntN(len(w.holders))]; h.silent == 0 {
			h.silent = 1 + w.rnd.IntN(3)
		}
	case 2:
		w.holders = append(w.holders, w.newHolder())
	case 3:
		w.holders = w.holders[:max(len(w.holders)-1, 1)]
	case 4:
		w.deploy(versionThat([]string{"works", "crashes", "hangs"}[w.rnd.IntN(3)], int(w.last)))
	case 5:
		if v := w.row.Current(); v.ID != "" {
			v.Number = 0
			w.deploy(v)
		}
	}
}

// settle lets the rollout end, and checks the result.
func (w *world) settle() {
	w.t.Helper()
	for i := 0; w.row.Underway(); i++ {
		if w.step(); i > 2000 {
			w.t.Fatalf("the rollout doesn't end: %+v", w.row)
		}
	}
	want, runs := api.RolloutFailed, w.row.From
	if w.works[w.row.To.ID] {
		want, runs = api.RolloutDone, w.row.To
	}
	for range 30 {
		w.step()
	}
	for i, h := range w.holders {
		if w.row.Status != want || h.version.Number != runs.Number || h.up != (runs.Number != 0) || h.onTrial {
			w.t.Fatalf("%s is %+v after the rollout %+v, which should be %s", slotName(i), h, w.row, want)
		}
	}
}

// Each seed disturbs a rollout at each of its steps, with each kind of event, and then at random.
func TestRolloutsSurviveAnythingAtAnyStep(t *testing.T) {
	for seed := range uint64(2) {
		for _, behaves := range []string{"works", "crashes", "hangs"} {
			t.Run(fmt.Sprint(seed, behaves), func(t *testing.T) {
				for at := range 30 {
					for event := range 6 {
						w := newWorld(t, seed<<32+uint64(at*6+event))
						w.deploy(versionThat(behaves, 0))
						for range at {
							w.step()
						}
						w.disturb(event)
						for range 40 * seed {
							w.step()
							w.disturb(w.rnd.IntN(30))
						}
						w.settle()
					}
				}
			})
		}
	}
}

// newWorld returns a task whose first version has ended its rollout. For some seeds it has failed.
func newWorld(t *testing.T, seed uint64) *world {
	w := &world{t: t, rnd: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(0, 0).UTC(), row: &Rollout{}, works: map[string]bool{}}
	for range 1 + w.rnd.IntN(3) {
		w.holders = append(w.holders, w.newHolder())
	}
	first := "works"
	if w.rnd.IntN(8) == 0 {
		first = "crashes"
	}
	w.store(First(Version{}, versionThat(first, -1), w.now))
	w.settle()
	return w
}
