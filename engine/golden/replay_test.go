package golden

import (
	"flag"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"lockstep/engine/entry"
)

var rewrite = flag.Bool("rewrite", false, "make the golden logs and what they come to anew")

// tried limits the ways that a replay uses, if there is little time.
var tried = flag.Int("ways", 2, "try the last so many of the ways in which a copy comes by the entries")

// until is for emulated processors.
var until = flag.Int("until", 0, "replay no further than to the checkpoint of this number (0: to the end)")

// way describes how a replica gets the entries.
type way struct {
	name  string
	seed  uint64 // 0: nothing is random
	calls int    // maximum number of entries in a call
	harm  bool   // with crashes, flushes and moves
}

// ways has the most thorough one last.
var ways = []way{
	{name: "one by one", calls: 1},
	{name: "in calls of any size", seed: 1, calls: 100},
	{name: "with crashes and moves", seed: 2, calls: 40, harm: true},
}

// replay applies a log in one way and returns the report.
func replay(t testing.TB, name string, log []logged, w way) string {
	rng := rand.New(rand.NewPCG(w.seed, 11))
	got := newReport()
	r := newReplica(t)
	defer func() { r.close() }()
	for at := 0; at < len(log); {
		n := min(w.calls, len(log)-at)
		if w.seed != 0 {
			n = min(1+rng.IntN(w.calls), len(log)-at)
		}
		n = untilCheckpoint(log[at : at+n])
		step(t, r, got, log[at:at+n])
		at += n
		if w.harm {
			at = harm(r, rng, log, at)
		}
	}
	return got.text(name, log)
}

// untilFlag returns the log up to the checkpoint of the flag -until.
func untilFlag(log []logged) []logged {
	for i := range log {
		if log[i].checkpoint != 0 && log[i].checkpoint == uint64(*until) {
			return log[:i+1]
		}
	}
	return log
}

// untilCheckpoint returns the number of entries up to the first checkpoint, inclusive.
func untilCheckpoint(log []logged) int {
	for i := range log {
		if log[i].checkpoint != 0 {
			return i + 1
		}
	}
	return len(log)
}

// step applies entries in one call and adds their replies to the report.
func step(t testing.TB, r *replica, got *report, log []logged) {
	raws := make([]entry.Raw, len(log))
	for i := range log {
		raws[i] = log[i].Raw
	}
	for _, a := range r.applied(raws...) {
		if !got.add(a) {
			t.Fatalf("entry %d of its router has other replies when it is executed again after a crash", a.Sequence)
		}
	}
	last := log[len(log)-1]
	if last.checkpoint == 0 {
		return
	}
	d, line := r.digestLine(last.checkpoint)
	got.checkpoints[last.checkpoint] = line
	if d != last.digests {
		t.Errorf("checkpoint %d has other digests than the recording:\n%+v\nwant\n%+v", last.checkpoint, d, last.digests)
	}
}

// harm randomly syncs, crashes or moves the replica, and returns the position in the log
// where it continues.
func harm(r *replica, rng *rand.Rand, log []logged, at int) int {
	switch rng.IntN(60) {
	case 0, 1, 2, 3:
		r.must(r.Sync())
	case 4, 5:
		r.crash(rng)
		applied := r.Position().Index
		for at = 0; at < len(log) && log[at].Index <= applied; at++ {
		}
	case 6:
		r.move()
	}
	return at
}

// Every replica has the same rows, outcomes and digests, byte for byte. That does not
// depend on the operating system, processor, time zone, locale, number of cores, or
// crashes.
func TestReplay(t *testing.T) {
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			t.Parallel()
			if *rewrite {
				p := h.make(t)
				defer p.close()
				writeLog(t, h.name, p.log)
				text := p.report.text(h.name, p.log)
				p.must(os.WriteFile(dir+h.name+".txt", []byte(text), 0o644))
			}
			log, want := untilFlag(readLog(t, h.name)), readText(t, h.name+".txt")
			for _, w := range ways[len(ways)-*tried:] {
				got := replay(t, h.name, log, w)
				if *until > 0 {
					want = want[:min(len(got), len(want))]
				}
				if got != want {
					t.Fatalf("%s: %s", w.name, difference(got, want))
				}
			}
		})
	}
}

// difference returns the first line that differs.
func difference(got, want string) string {
	g, w := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(g), len(w)) {
		if g[i] != w[i] {
			return "got\n" + g[i] + "\nwant\n" + w[i]
		}
	}
	return "one is longer than the other"
}
