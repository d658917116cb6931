package golden

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/testdata/call"
)

const partsSchema = `
tables:
  cells:
    columns: {id: {type: int}, n: {type: int}%s}
    key: [id]
    indexes: {by_n: {columns: [n], unique: true}}
topics:
  notes: {max_size: 1KiB, retain: {age: 1h}}
procedures:
  set:
    params: {id: int, n: int}
    steps:
      - upsert: {table: cells, key: [params.id], set: {n: "row == null ? params.n : (row.n + params.n) %% 40"}, as: cell}
      - emit: {topic: sets, value: cell.n}
    return: cell.n
  get:
    params: {id: int, n: int}
    steps: [{get: {table: cells, key: [params.id], as: cell}}]
    return: cell.n
  remove:
    params: {id: int, n: int}
    steps: [{delete: {table: cells, key: [params.id]}}]
  count:
    params: {id: int, n: int}
    steps: [{scan: {table: cells, count: true, as: all}}]
    return: all
  find:
    params: {id: int, n: int}
    steps: [{scan: {table: cells, index: by_n, from: [params.n], count: true, as: all}}]
    return: all
`

// partGroup is a group that prepares and decides parts.
type partGroup struct{ courier }

func newPartGroup(t testing.TB, seed uint64, pace int) *partGroup {
	p := &partGroup{courier{primary: newPrimary(t, seed, pace)}}
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatServices}))
	p.order(entry.Encode(&entry.Feed{Origin: p.origin(), TimeMillis: p.now}))
	p.schema(fmt.Sprintf(partsSchema, ""), nil)
	return p
}

func cell(procedure string, id, n int) string {
	return call.Procedure(procedure, call.Params{"id": id, "n": n})
}

func (p *partGroup) typed(doc string) program.Typed {
	it := p.item(doc)
	return program.Typed{Proc: int(it.Proc), Params: it.Params, Source: it.Source}
}

func (p *partGroup) request(attempt string, index int, doc string) participant.Prepare {
	return participant.Prepare{Attempt: attempt, Index: index, ID: entry.ID{Key: "tx-" + attempt}, Waits: true, Program: p.typed(doc)}
}

// rows shows the table and its index at a revision.
func (p *partGroup) rows(revision uint64) string {
	v, err := p.View()
	p.must(err)
	defer v.Close()
	p.must(v.Rewind(revision, func() error { return nil }))
	var text []byte
	t := v.Compiled().Tables[0]
	for _, x := range []*schema.Index{nil, t.Index("by_n")} {
		p.must(v.Scan(t, &program.Span{Index: x}, func(row value.Value) bool { text = value.AppendJSON(text, row); return true }))
	}
	return string(text)
}

func (p *partGroup) revision() uint64 {
	p.must(p.Settle())
	return p.Position().Revision
}

// interleaving mixes parts with ordinary transactions. A second group runs the same documents
// without marks, each part at its commit. Both must give the same results.
type interleaving struct {
	*partGroup
	serial   *partGroup
	open     []string
	prepared map[string][]executed
	seen     map[string]int
}

type executed struct {
	doc string
	outcome.Outcome
}

func newInterleaving(t testing.TB, seed uint64) *interleaving {
	l := &interleaving{partGroup: newPartGroup(t, seed, 300), serial: newPartGroup(t, seed, 1), prepared: map[string][]executed{}, seen: map[string]int{}}
	t.Cleanup(l.serial.close)
	return l
}

func (l *interleaving) repeat(e executed) {
	if o := l.serial.operate(l.serial.typed(e.doc)); o.Code != e.Code || string(o.Result) != string(e.Result) {
		l.t.Fatalf("%s gave %s%s at revision %d, but %s%s in the order of commits", e.doc, e.Result, e.Code, e.Revision, o.Result, o.Code)
	}
}

// next returns a random request, and what to do with its outcome unless it is held.
func (l *interleaving) next() (program.Typed, func(outcome.Outcome)) {
	procedures := []string{"set", "set", "set", "set", "get", "remove", "count", "find"}
	doc := cell(procedures[l.rng.IntN(len(procedures))], l.rng.IntN(12), l.rng.IntN(20))
	if len(l.open) < 3 {
		l.open = append(l.open, fmt.Sprint(l.counter))
	}
	at := l.rng.IntN(len(l.open))
	attempt := l.open[at]
	switch l.rng.IntN(3) {
	case 0:
		return l.typed(doc), func(o outcome.Outcome) { l.repeat(executed{doc, o}) }
	case 1:
		return l.request(attempt, int(l.counter), doc).Operation(), func(o outcome.Outcome) {
			if o.Committed {
				l.prepared[attempt] = append(l.prepared[attempt], executed{doc, o})
			}
		}
	}
	l.open = slices.Delete(l.open, at, at+1)
	commit := l.rng.IntN(4) > 0
	return participant.Decide{Attempt: attempt, Commit: commit}.Operation(), func(o outcome.Outcome) {
		d, err := participant.ParseDecided(o.Result)
		if l.must(err); d.Parts != len(l.prepared[attempt]) {
			l.t.Fatalf("%+v after %d prepares", d, len(l.prepared[attempt]))
		}
		if l.seen[string(d.Status)]++; commit {
			for _, e := range l.prepared[attempt] {
				l.repeat(e)
			}
		}
	}
}

// step orders an entry of random requests.
func (l *interleaving) step() {
	b := entry.Batch{Origin: l.origin(), TimeMillis: l.now, SchemaVersion: l.Compiled().Version}
	var checks []func(outcome.Outcome)
	for range 1 + l.rng.IntN(6) {
		op, check := l.next()
		l.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: session, Counter: l.counter}, Proc: int32(op.Proc), Params: op.Params, Source: op.Source})
		checks = append(checks, check)
	}
	for i, v := range l.order(entry.AppendBatch(nil, &b)) {
		if l.seen[v.Outcome.Code]++; v.Kind != outcome.Held {
			checks[i](v.Outcome)
		}
	}
}

// makeParts returns a group that prepares and decides parts, and whose receipts expire.
func makeParts(t testing.TB) *primary {
	l := newInterleaving(t, 28)
	l.order(entry.Encode(&entry.Settings{Origin: l.origin(), TimeMillis: l.now, Version: 1, KeyRetentionMillis: entry.MinKeyRetentionMillis}))
	for range checkpoints {
		for range 150 {
			l.step()
		}
		l.checkpoint()
	}
	return l.primary
}

func TestPartsAreSerialisableInTheOrderOfTheirCommits(t *testing.T) {
	revisions := regexp.MustCompile(`"_revision":\d+`)
	for seed := range uint64(4) {
		l, past := newInterleaving(t, seed), map[uint64]string{}
		for range 150 {
			for range 4 {
				l.step()
			}
			got, want := l.rows(l.revision()), l.serial.rows(l.serial.revision())
			if revisions.ReplaceAllString(got, "") != revisions.ReplaceAllString(want, "") {
				t.Fatalf("seed %d:\n%s\nin the order of commits:\n%s", seed, got, want)
			}
			if past[l.revision()] = got; l.rng.IntN(30) == 0 {
				l.move()
			}
		}
		for revision, want := range past {
			if got := l.rows(revision); got != want {
				t.Fatalf("seed %d, revision %d:\n%s\nit was:\n%s", seed, revision, got, want)
			}
		}
		for _, what := range []string{"committed", "aborted", "missing", outcome.CodeHeld, program.CodeUniqueViolation} {
			if l.seen[what] < 10 {
				t.Errorf("seed %d has too few cases of %s: %v", seed, what, l.seen)
			}
		}
		l.close()
	}
}
