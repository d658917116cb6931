package former

import (
	"fmt"
	"testing"
)

// events happen to a group just after this node's replica has committed an entry. "Without it" means that the group loses that entry.
var events = []struct {
	name   string
	happen func(*world)
}{
	{"replace", func(w *world) { w.replace() }},
	{"replace without it", func(w *world) { w.loseEntry().replace() }},
	{"move away", func(w *world) { w.moveAway() }},
	{"move away without it", func(w *world) { w.loseEntry().moveAway() }},
	{"recover", func(w *world) { w.rebuild() }},
	{"recover without it", func(w *world) { w.loseEntry().rebuild() }},
	{"fail over to this site", func(w *world) { w.failOver(true) }},
	{"fail over to this site without it", func(w *world) { w.loseEntry().failOver(true) }},
	{"fail over to the other site without it", func(w *world) { w.loseEntry().failOver(false) }},
	{"diverge", func(w *world) { w.loseEntry().diverge() }},
	{"delete", (*world).deleteGroup},
	{"recover a catalog that lacks the group", (*world).forgetGroup},
	{"discard", (*world).discardAll},
}

func TestNoTwoEventsLoseACommittedEntry(t *testing.T) { checkSequences(t, 2) }

func TestSlowNoThreeEventsLoseACommittedEntry(t *testing.T) { checkSequences(t, 3) }

// checkSequences checks the invariant of next.go at each step of all sequences of events. After each event the node
// works or is away. Once in a sequence, it may crash before any of its steps.
func checkSequences(t *testing.T, length int) {
	w := newWorld(t)
	t.Log(explore(w, length, true), "sequences")
	for _, rule := range []Rule{GroupDeleted, Dropped, Confirmed, Superseded, FailedOver, LogApplied, LogOfGroup, NoState} {
		if !w.used[rule] {
			t.Errorf("no sequence deletes anything because %s", rule)
		}
	}
}

func explore(before *world, length int, mayCrash bool) (sequences int) {
	if length == 0 {
		before.work(unlimited)
		before.checkSettled()
		return 1
	}
	for _, e := range events {
		if len(before.latest.Groups) == 0 && e.name != "discard" {
			continue
		}
		w := before.fork(e.name)
		w.commit()
		e.happen(w)
		worked := w.fork("work")
		steps := worked.work(unlimited)
		worked.checkSettled()
		sequences += explore(worked, length-1, mayCrash)
		if length > 1 {
			sequences += explore(w.fork("away"), length-1, mayCrash)
		}
		for limit := 0; mayCrash && limit <= steps; limit++ {
			crashed := w.fork(fmt.Sprintf("crash after %d steps", limit))
			crashed.work(limit)
			crashed.local = w.local // the catalog was not flushed
			sequences += explore(crashed, length-1, false)
		}
	}
	return sequences
}

// The deletion of a group is an operator's word only for data that isn't listed. The manual says which absent nodes wipe their copy.
func TestWhatANodeKeepsAfterItMissedADeletion(t *testing.T) {
	for _, tt := range []struct {
		name   string
		before func(*world)
		kept   bool
	}{
		{"it saw the recovery", func(w *world) { w.rebuild(); w.work(unlimited) }, true},
		{"it missed the recovery", func(w *world) { w.rebuild() }, false},
		{"it missed a failover", func(w *world) { w.failOver(false) }, true},
		{"it missed the catalog's recovery too", func(w *world) { w.rebuild(); w.latest.Incarnation++ }, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t)
			r := w.assigned()
			w.commit()
			tt.before(w.loseEntry())
			w.deleteGroup()
			w.work(unlimited)
			w.checkSettled()
			if kept := w.filesOf(r).onDisk() != 0; kept != tt.kept {
				t.Errorf("the lost entry is kept: %t, want %t", kept, tt.kept)
			}
		})
	}
}
