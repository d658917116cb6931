package partition

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

// Replies, digests and rows are the same on any number of cores. The entries have many
// conflicting transactions, repeated ids, and transactions that don't fit the schema.
func TestCoresDoNotShow(t *testing.T) {
	for seed := range uint64(3) {
		h := newHistory(t, 100+seed)
		for i := range 30 {
			if i == 10 {
				h.steps(secondSchema, 1) // with a unique index
			}
			h.batch(16 + h.rng.IntN(60))
		}
		var want result
		var told []engine.Applied
		for _, cores := range []int{1, 2, 4} {
			c := openOn(t, newDisk(), cores)
			var got []engine.Applied
			c.cfg.Applied = func(done []engine.Applied) { got = append(got, done...) }
			c.apply(h.entries)
			r := c.result(h)
			tried, taken := c.machine.Speculated()
			c.close()
			if cores == 1 {
				want, told = r, got
				continue
			}
			if r != want {
				t.Fatalf("seed %d, %d cores: %s", seed, cores, difference(r, want))
			}
			if !reflect.DeepEqual(got, told) {
				t.Fatalf("seed %d, %d cores: the replies differ", seed, cores)
			}
			if taken < 50 || tried-taken < 50 {
				t.Fatalf("seed %d, %d cores: of %d speculated transactions, %d guesses were adopted: the test needs both cases", seed, cores, tried, taken)
			}
		}
	}
}

// heavy returns a history with several commits' worth of rows and reads of them: by key,
// by a scan, in a unique index, and by a repeated id.
func heavy(t *testing.T) *history {
	h := newHistory(t, 200)
	h.steps(secondSchema, 1)
	note := strings.Repeat("x", 50_000)
	for i := range 150 {
		b := entry.Batch{Origin: h.origin(), TimeMillis: h.now, SchemaVersion: h.compiled.Version}
		for range 3 {
			b.Items = append(b.Items, h.item(), h.typed(fmt.Sprintf(
				`{"steps": [{"upsert": {"table": "accounts", "key": ["params.id"], "set": {"owner": "params.id", "balance": "params.n", "note": "params.note"}}}], "params": {"id": "n%d", "n": %d, "note": %q}}`,
				h.rng.IntN(500), i, note)))
		}
		b.Items = append(b.Items, h.typed(`{"steps": [{"scan": {"table": "accounts", "prefix": [], "from": ["params.from"], "limit": 20, "as": "some"}}], "params": {"from": "n3"}, "return": "some.map(a, [a.id, string(a.balance), string(a._revision)])"}`))
		h.log(entry.AppendBatch(nil, &b))
	}
	return h
}

// storedIndex returns the last entry in the store, without waiting for a commit.
func (c *testCopy) storedIndex() uint64 {
	snap := c.store.Snapshot()
	at, err := engine.PositionOf(snapshotReader{snap})
	if err := closeSnapshot(snap, err); err != nil {
		c.t.Fatal(err)
	}
	return at.Index
}

// With several cores, commits run while the next entries read the data that is being
// written. The result does not depend on that.
func TestCommitsGoOnBehind(t *testing.T) {
	h := heavy(t)
	var want result
	for _, cores := range []int{1, 3} {
		c := openOn(t, newDisk(), cores)
		c.apply(h.entries)
		if stored := c.storedIndex(); !c.uncommitted.Load() || stored < h.entries[len(h.entries)/2].Index {
			t.Errorf("%d cores: the store has reached entry %d: there were no commits in between", cores, stored)
		}
		got := c.result(h)
		c.close()
		if cores == 1 {
			want = got
		} else if got != want {
			t.Fatalf("%d cores: %s", cores, difference(got, want))
		}
	}
}

// The memory for cached rows affects no result, even if it changes while groups are
// added to and removed from the node.
func TestMemoryDoesNotShow(t *testing.T) {
	h := heavy(t)
	var want result
	for _, least := range []int{64 << 20, 0} {
		asked := 0
		c := openTest(t, newDisk(), func(cfg *Config) {
			cfg.Memory = func() int {
				asked++
				return max(least, asked%7*100_000)
			}
		})
		c.apply(h.entries)
		got := c.result(h)
		c.close()
		if asked < len(h.entries) {
			t.Errorf("Memory was called %d times in %d entries", asked, len(h.entries))
		}
		if least > 0 {
			want = got
		} else if got != want {
			t.Fatal(difference(got, want))
		}
	}
}

// A replica that returns to the state before a faulty entry loses nothing of a commit
// that was running, and all earlier entries are answered.
func TestADefectWhileACommitGoesOn(t *testing.T) {
	h := heavy(t)
	b := entry.Batch{Origin: h.origin(), TimeMillis: h.now, SchemaVersion: h.compiled.Version}
	b.Items = append(b.Items, h.typed(`{"steps": [{"let": {"last": "1"}}]}`))
	h.log(entry.AppendBatch(nil, &b))
	var want result
	for _, failing := range []bool{false, true} {
		answered := map[uint64]bool{}
		c := openTest(t, newDisk(), func(cfg *Config) {
			cfg.Cores = engine.Cores{Many: 2}
			cfg.Applied = func(done []engine.Applied) {
				for _, a := range done {
					answered[a.Sequence] = true
				}
			}
			if failing {
				cfg.Trace = func(t *program.Trace) {
					if t.Steps[0].Kind == "let" {
						panic("a defect")
					}
				}
			}
		})
		c.apply(h.entries)
		if failing != (c.Fault() != nil) {
			t.Fatalf("the replica halted at %+v", c.Fault())
		}
		if n := len(answered); n < len(h.entries)-10 {
			t.Errorf("%d entries were answered", n)
		}
		if !failing {
			want = c.result(h)
			c.close()
			continue
		}
		if err := c.Flush(); err != nil {
			t.Fatal(err)
		}
		disk := c.disk
		c.close()
		c = openOn(t, disk, 2)
		if got := c.result(h); got != want {
			t.Errorf("without the bug, the replica reaches another state: %s", difference(got, want))
		}
		c.close()
	}
}
