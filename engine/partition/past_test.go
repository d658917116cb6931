package partition

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// timeline is a replica that gets one entry per second.
type timeline struct {
	*testCopy
	counter uint64
}

func newTimeline(t testing.TB, format uint32, change ...func(*Config)) *timeline {
	l := &timeline{testCopy: openTest(t, newDisk(), change...)}
	t.Cleanup(func() { l.close() })
	l.log(entry.Encode(&entry.Format{TimeMillis: l.now(), Version: format}))
	l.tick()
	return l
}

func (l *timeline) check(err error) {
	if err != nil {
		l.t.Helper()
		l.t.Fatal(err)
	}
}

func (l *timeline) now() int64     { return 1_700_000_000_000 + 1000*int64(l.Position().Index) }
func (l *timeline) log(cmd []byte) { l.apply([]entry.Raw{{Index: l.Position().Index + 1, Cmd: cmd}}) }
func (l *timeline) tick()          { l.log(entry.Encode(&entry.Feed{TimeMillis: l.now()})) }

func (l *timeline) setSchema(text string) {
	doc, problems := schema.Parse([]byte(text))
	if problems != nil {
		l.t.Fatal(problems)
	}
	l.log(entry.Encode(&entry.Schema{TimeMillis: l.now(), Document: doc.Canonical()}))
	for c := l.machine.Change(); c != nil; c = l.machine.Change() {
		l.log(entry.Encode(&entry.Backfill{TimeMillis: l.now(), Change: c.ID, Step: c.Step, Rows: 100}))
		l.log(entry.Encode(&entry.Finish{TimeMillis: l.now(), Change: c.ID}))
	}
}

func (l *timeline) transact(docs ...string) {
	b := entry.Batch{TimeMillis: l.now(), SchemaVersion: l.Compiled().Version}
	for _, doc := range docs {
		typed, refusal := program.ParseTransaction([]byte(doc), l.Compiled())
		if refusal != nil {
			l.t.Fatal(doc, refusal)
		}
		l.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: 1, Counter: l.counter}, Proc: int32(typed.Proc), Source: typed.Source, Params: typed.Params})
	}
	l.log(entry.AppendBatch(nil, &b))
}

func (l *timeline) view() *View {
	v, err := l.View()
	l.check(err)
	return v
}

func keepGoing() error { return nil }

const pastKeys = 8

// describe reads everything in every order, and closes the view.
func (l *timeline) describe(v *View) string {
	defer v.Close()
	out := fmt.Appendln(nil, v.Revision(), v.Position().NowMillis, v.Position().Schema)
	add := func(row value.Value) bool { out = value.AppendJSON(out, row); return true }
	for _, t := range v.Compiled().Tables {
		for id := range int64(pastKeys) {
			row, err := v.Get(t, []value.Value{value.OfInt(id)})
			l.check(err)
			add(row)
		}
		for _, x := range append([]*schema.Index{nil}, t.Indexes...) {
			for _, span := range []program.Span{{Index: x}, {Index: x, Desc: true}, {Index: x, Prefix: []value.Value{value.OfInt(2)}}} {
				out = append(out, '\n')
				l.check(v.Scan(t, &span, add))
			}
		}
	}
	return string(out)
}

func (l *timeline) expect(v *View, revision uint64, want string) {
	l.t.Helper()
	l.check(v.Rewind(revision, keepGoing))
	if got := l.describe(v); got != want {
		l.t.Fatalf("revision %d, read at %d:\n%s\nit was:\n%s", revision, l.Position().Revision, got, want)
	}
}

func (l *timeline) refusal(revision uint64) error {
	v := l.view()
	defer v.Close()
	return v.Rewind(revision, keepGoing)
}

func randomSchema(rng *rand.Rand) string {
	var tables []string
	for _, name := range []string{"a", "b"}[:1+rng.IntN(2)] {
		columns, indexes := "id: {type: int}, v: {type: int, optional: true}", []string{}
		for _, c := range []string{"c", "w"} {
			if rng.IntN(3) == 0 {
				continue
			}
			if columns += ", " + c + ": {type: int, default: tx.revision}"; rng.IntN(2) == 0 {
				indexes = append(indexes, fmt.Sprintf("by_%s: {columns: [%[1]s, v], unique: %t}", c, rng.IntN(2) == 0))
			}
		}
		if rng.IntN(2) == 0 {
			indexes = append(indexes, fmt.Sprintf("by_v: {columns: [v], unique: %t}", rng.IntN(3) == 0))
		}
		tables = append(tables, fmt.Sprintf("%s: {columns: {%s}, key: [id], indexes: {%s}}", name, columns, strings.Join(indexes, ", ")))
	}
	return "tables: {" + strings.Join(tables, ", ") + "}"
}

func randomWrites(rng *rand.Rand, tables []*schema.Table) string {
	var steps []string
	for range 1 + rng.IntN(3) {
		step := []string{
			`{"delete": {"table": %[1]q, "key": ["%[2]d"]}}`, // aborts if there is no row
			`{"upsert": {"table": %[1]q, "row": {"id": %[2]d}}}`,
			`{"upsert": {"table": %q, "key": ["%d"], "set": {"v": "%d"}}}`,
		}[min(rng.IntN(5), 2)]
		steps = append(steps, fmt.Sprintf(step, tables[rng.IntN(len(tables))].Name, rng.IntN(pastKeys), rng.IntN(9)))
	}
	return `{"steps": [` + strings.Join(steps, ",") + `]}`
}

func TestSlowEveryEarlierRevisionIsAsItWas(t *testing.T) {
	for seed := range uint64(2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 2))
			cores := func(c *Config) { c.Cores = engine.Cores{Many: 2, From: 2, Always: true} }
			l := newTimeline(t, engine.FormatHistory, cores)
			l.setSchema(randomSchema(rng))
			states := map[uint64]string{}
			for range 400 {
				revision := l.Position().Revision
				if states[revision] == "" {
					states[revision] = l.describe(l.view())
				}
				older := l.view()
				switch n := rng.IntN(50); {
				case n < 5:
					l.setSchema(randomSchema(rng))
				case n == 5:
					older.Close()
					l.restart(rng.IntN(2) == 0, cores)
					older = l.view()
				case n == 6:
					l.log(entry.Encode(&entry.Incarnation{TimeMillis: l.now(), Number: l.Position().Incarnation + 1}))
					if err := l.refusal(revision + 1); !errors.Is(err, engine.ErrNeverHad) {
						t.Fatalf("a skipped revision: %v", err)
					}
					states[l.Position().Revision] = l.describe(l.view())
					fallthrough
				default:
					docs := []string{randomWrites(rng, l.Compiled().Tables), randomWrites(rng, l.Compiled().Tables)}
					l.transact(docs[:1+rng.IntN(2)]...)
				}
				// The layer is ahead of the second view's snapshot.
				if at := slices.Sorted(maps.Keys(states))[rng.IntN(len(states))]; at <= revision {
					l.expect(l.view(), at, states[at])
					l.expect(older, at, states[at])
				}
				older.Close()
			}
			for _, at := range slices.Sorted(maps.Keys(states)) {
				l.expect(l.view(), at, states[at])
			}
		})
	}
}

// restart opens the replica again, or replaces it by one that is filled from a snapshot.
func (l *timeline) restart(fromSnapshot bool, change func(*Config)) {
	if !fromSnapshot {
		l.check(l.Flush())
		l.close()
		l.testCopy = openTest(l.t, l.disk, change)
		return
	}
	var stream bytes.Buffer
	snap, err := l.PrepareSnapshot()
	l.check(err)
	l.check(l.SaveSnapshot(snap, &stream, nil))
	l.close()
	l.testCopy = openTest(l.t, newDisk(), change)
	l.check(l.RecoverFromSnapshot(&stream, nil))
}

const counterSchema = `
tables:
  counters: {columns: {id: {type: int}, v: {type: int}, name: {type: string, default: "tx.uuid(0)"}}, key: [id], indexes: {by_v: {columns: [v]}}}
procedures:
  set: {params: {id: int}, steps: [{upsert: {table: counters, key: [params.id], set: {v: tx.revision}}}]}
`

// setCounters writes the first n rows, each with its own transaction.
func (l *timeline) setCounters(n int) {
	var docs []string
	for id := range n {
		docs = append(docs, fmt.Sprintf(`{"procedure": "set", "params": {"id": %d}}`, id))
	}
	for batch := range slices.Chunk(docs, 100) {
		l.transact(batch...)
	}
}

// counted returns the number of counters at a revision.
func (l *timeline) counted(revision uint64, poll func() error) (n int, err error) {
	v := l.view()
	defer v.Close()
	l.check(v.Rewind(revision, poll))
	err = v.Scan(v.Compiled().Table("counters"), &program.Span{}, func(value.Value) bool { n++; return true })
	return n, err
}

func TestEarlierRevisionWithinAnEntryIsCollectedInSteps(t *testing.T) {
	l := newTimeline(t, engine.FormatHistory)
	l.setSchema(counterSchema)
	l.setCounters(15_000)
	l.setCounters(15_000)
	late := errors.New("late")
	for attempt := range 20 {
		polls := 0
		n, err := l.counted(1+14_950, func() error {
			if polls++; polls > 1 {
				return late
			}
			return nil
		})
		if errors.Is(err, late) {
			continue
		}
		if err != nil || n != 14_950 || attempt < 2 {
			t.Errorf("attempt %d: %d rows, %v", attempt, n, err)
		}
		return
	}
	t.Error("reads that give up make no progress")
}

func TestEarlierRevisionsEndWithTheFeed(t *testing.T) {
	l := newTimeline(t, engine.FormatHistory-1)
	earliest := func() uint64 {
		compacted, ok := errors.AsType[*engine.CompactedError](l.refusal(1))
		if !ok {
			t.Fatalf("revision 1: %v", l.refusal(1))
		}
		return compacted.Earliest
	}
	pass := func(seconds int) {
		for range seconds {
			l.tick()
		}
	}
	l.setSchema(counterSchema)
	l.setCounters(3)
	if err := l.refusal(1); !errors.Is(err, engine.ErrNoHistory) {
		t.Fatalf("in an older format: %v", err)
	}
	l.log(entry.Encode(&entry.Format{TimeMillis: l.now(), Version: engine.FormatHistory}))
	first, dropped := l.describe(l.view()), l.Compiled().Table("counters").ID
	l.setCounters(4)
	l.setSchema("tables: {other: {columns: {id: {type: int}}, key: [id]}}")
	l.setSchema(counterSchema)
	l.setCounters(2)
	last := l.describe(l.view())
	pass(300)
	l.setCounters(5)
	l.expect(l.view(), earliest(), first)
	pass(3600)
	l.expect(l.view(), earliest(), last)
	if n, err := engine.CountRows(machineStore{l.store}, []uint32{dropped}, nil); n != 4 || err != nil {
		t.Errorf("the dropped table must be kept for a day, but has %d rows: %v", n, err)
	}
	l.views.layers.expire()
	if names, err := l.disk.List("copy"); err != nil || strings.Contains(fmt.Sprint(names), "temporary") {
		t.Errorf("an idle replica has the files %v: %v", names, err)
	}
}

func TestEarlierRevisionsAfterARestore(t *testing.T) {
	for _, another := range []bool{false, true} {
		l := newTimeline(t, engine.FormatHistory)
		l.setSchema(counterSchema)
		l.setCounters(3)
		was := l.describe(l.view())
		l.log(entry.Encode(&entry.Incarnation{TimeMillis: l.now(), Number: 1}))
		const start = 2_000_000
		l.check(l.MoveTo(engine.Home{Revision: start, Fork: another}))
		restored := l.describe(l.view())
		l.expect(l.view(), start, restored)
		l.setCounters(5)
		l.expect(l.view(), start, restored)
		// These revisions belonged to the group that had the name before.
		lost := []uint64{5, 1_000_004, start - 1}
		if another {
			lost = append(lost, 4)
		} else {
			l.expect(l.view(), 4, was)
		}
		for _, revision := range lost {
			if l.refusal(revision) == nil {
				t.Errorf("another group: %t: revision %d can be read", another, revision)
			}
		}
	}
}
