package partition

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

// defect makes a replica fail at every deleted row.
func defect(cfg *Config) {
	cfg.Trace = func(t *program.Trace) {
		for _, s := range t.Steps {
			if s.Kind == "delete" {
				panic("index out of range [3] with length 3")
			}
		}
	}
}

// skip returns the entry with which an operator skips the transaction at which a replica
// has halted.
func skip(index uint64, f *engine.Fault) entry.Raw {
	s := entry.Skip{Index: f.Index, Item: f.Item, Reason: "known defect"}
	return entry.Raw{Index: index, Cmd: entry.Encode(&s)}
}

// A bug in the execution of an entry does not stop the node. The replicas halt before the
// entry and can still be read, restarted and moved. They store later entries. A program
// without the bug continues and reaches the same state as if nothing had happened.
func TestADefectIsContained(t *testing.T) {
	for seed := range uint64(6) {
		h := newHistory(t, 100+seed)
		h.generate(300)
		right := openTest(t, newDisk())
		right.apply(h.entries)
		want := right.result(h)
		right.close()

		c := openTest(t, newDisk(), defect)
		third := len(h.entries) / 3
		c.apply(h.entries[:third])
		for _, e := range h.entries[third : 2*third] {
			c.apply([]entry.Raw{e})
		}
		f := c.Fault()
		if f == nil {
			t.Fatalf("seed %d: the history has no deletion", seed)
		}
		if f.Item == 0 || f.ID == "" || f.Revision <= c.Position().Revision || !strings.Contains(f.Reason, "out of range") {
			t.Errorf("the replica halted at %+v, revision %d", f, c.Position().Revision)
		}
		if c.Position().Index != h.entries[2*third-1].Index {
			t.Errorf("the last applied entry is %d, want %d", c.Position().Index, h.entries[2*third-1].Index)
		}
		v, err := c.View()
		if err != nil || uint64(v.Revision()) != c.Position().Revision {
			t.Fatalf("a halted replica can't be read: %v", err)
		}
		v.Close()

		// The same program fails again, after a restart and in a replica that receives
		// the state.
		disk := c.disk
		if err := c.Flush(); err != nil {
			t.Fatal(err)
		}
		c.close()
		c = openTest(t, disk, defect)
		if again := c.Fault(); again == nil || again.Index != f.Index || again.Item != f.Item {
			t.Errorf("after a restart it halted at %+v, before at %+v", again, f)
		}
		if err := c.Flush(); err != nil {
			t.Fatal(err)
		}
		c.close()
		c = openTest(t, disk)
		if c.Fault() != nil {
			t.Fatalf("a program without the bug halted at %+v", c.Fault())
		}
		c.apply(h.entries[2*third:])
		if got := c.result(h); got != want {
			t.Errorf("seed %d: the replica ends with\n%+v\nand one that never halted with\n%+v", seed, got, want)
		}
		c.close()
	}
}

// Replicas that skip the same transactions have the same state, whenever they get the
// Skip entries. Each skipped transaction has an outcome that says so. All others are
// executed.
func TestCopiesThatPassOverTheSameAreEqual(t *testing.T) {
	h := newHistory(t, 7)
	h.generate(200)
	run := func(everyEntry bool) (r result, skips int) {
		c := openTest(t, newDisk(), defect)
		defer c.close()
		index := h.entries[len(h.entries)-1].Index
		if !everyEntry {
			c.apply(h.entries)
		}
		for _, e := range h.entries {
			if everyEntry {
				c.apply([]entry.Raw{e})
			}
			for f := c.Fault(); f != nil; f = c.Fault() {
				skips++
				at := e.Index
				if !everyEntry {
					index++
					at = index
				}
				c.apply([]entry.Raw{skip(at, f)})
			}
		}
		return c.result(h), skips
	}
	late, n := run(false)
	soon, m := run(true)
	if n == 0 || n != m || late != soon {
		t.Errorf("with %d skips at the end, the replica has\n%+v\nand with %d immediate ones\n%+v", n, late, m, soon)
	}
	if got := strings.Count(late.outcomes, `"skipped"`); got != n {
		t.Errorf("%d transactions were skipped, and %d have an outcome that says so", n, got)
	}
}
