package engine

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"pgregory.net/rapid"

	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/store"
	"lockstep/engine/value"
)

// scanned is a machine with a table to scan.
type scanned struct {
	*Machine
	t       fataler
	counter uint64
}

type fataler interface{ Fatal(args ...any) }

const scannedSchema = `{"tables": {"items": {
	"columns": {"id": {"type": "int"}, "g": {"type": "int"}, "u": {"type": "int", "optional": true}},
	"key": ["id"], "indexes": {"by_g": {"columns": ["g"]}, "by_u": {"columns": ["u"], "unique": true}, "by_gid": {"columns": ["g", "id"], "unique": true}}}},
	"procedures": {"fill": {"params": {"from": "int", "n": "int"}, "steps": [{"each": {"in": "lists.range(params.n)", "as": "i", "do": [
		{"insert": {"table": "items", "row": {"id": "params.from + i", "g": "(params.from + i) % 3"}}}]}}]},
	"clear": {"params": {"from": "int", "n": "int"}, "steps": [{"each": {"in": "lists.range(params.n)", "as": "i", "do": [
		{"delete": {"table": "items", "key": ["params.from + i"]}}]}}]}}}`

func newScanned(t fataler) (*scanned, func()) { return newWithSchema(t, scannedSchema) }

func newWithSchema(t fataler, document string) (*scanned, func()) {
	env := newEnv(t)
	st, err := store.Open(store.Options{Dir: "copy", FS: vfs.NewMem()})
	if err != nil {
		t.Fatal(err)
	}
	m, err := Open(benchStore{st}, Options{Local: benchSession, Env: env})
	if err != nil {
		t.Fatal(err)
	}
	s := &scanned{Machine: m, t: t}
	s.apply(entry.Encode(&entry.Schema{Document: []byte(document), TimeMillis: 1}))
	s.commit()
	return s, func() { _ = st.Close() }
}

func (s *scanned) apply(cmd []byte) {
	if err := s.Apply(entry.Raw{Index: s.index + 1, Cmd: cmd}); err != nil {
		s.t.Fatal(err)
	}
}

func (s *scanned) commit() []Applied {
	done, err := s.Commit()
	if err != nil {
		s.t.Fatal(err)
	}
	return done
}

// order applies a document in an entry of its own. The next commit returns its outcome.
func (s *scanned) order(doc string) {
	typed, refusal := program.ParseTransaction([]byte(doc), s.compiled)
	if refusal != nil {
		s.t.Fatal(doc, refusal)
	}
	s.counter++
	s.apply(entry.AppendBatch(nil, &entry.Batch{
		Origin: entry.Origin{Proposer: benchSession, Sequence: s.counter}, TimeMillis: 2, SchemaVersion: s.schema,
		Items: []entry.Item{{ID: entry.ID{Session: benchSession, Counter: s.counter}, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source}},
	}))
}

// run applies a document and commits it.
func (s *scanned) run(doc string) outcome.Outcome {
	s.order(doc)
	done := s.commit()
	return done[len(done)-1].Replies[0].Outcome
}

// ints returns values for a span.
func ints(list ...int) []value.Value {
	out := make([]value.Value, len(list))
	for i, n := range list {
		out[i] = value.OfInt(int64(n))
	}
	return out
}

// A scan returns the same rows as a list of all rows, whatever was written, undone or
// committed before, and whatever gaps scans have recorded.
func TestScansGiveWhatIsThere(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, end := newScanned(t)
		defer end()
		s.rows.SetGapSteps(rapid.SampledFrom([]int{0, 1, 3}).Draw(t, "steps"))
		var rows []int
		id := rapid.IntRange(0, 40)
		for range rapid.IntRange(5, 60).Draw(t, "actions") {
			switch n := id.Draw(t, "id"); rapid.IntRange(0, 6).Draw(t, "action") {
			case 0, 1:
				s.order(fmt.Sprintf(`{"steps": [{"upsert": {"table": "items", "row": {"id": %d, "g": %d}}}]}`, n, n%3))
				if i, found := slices.BinarySearch(rows, n); !found {
					rows = slices.Insert(rows, i, n)
				}
			case 2, 3:
				s.order(fmt.Sprintf(`{"steps": [{"delete": {"table": "items", "key": [%d], "optional": true}}]}`, n))
				if i, found := slices.BinarySearch(rows, n); found {
					rows = slices.Delete(rows, i, i+1)
				}
			case 4:
				s.order(fmt.Sprintf(`{"steps": [{"upsert": {"table": "items", "row": {"id": %d, "g": 1}}}, {"delete": {"table": "items", "key": [%d], "optional": true}}, {"require": {"expr": "false", "code": "no"}}]}`, n, n+1))
			case 5:
				s.commit()
			}
			s.compare(t, rows, id.Draw(t, "from"), id.Draw(t, "to"))
		}
	})
}

// compare scans by the key and by each index, in both directions.
func (s *scanned) compare(t *rapid.T, rows []int, from, to int) {
	table := s.compiled.Table("items")
	want := func(g int, all bool) []int {
		var out []int
		for _, n := range rows {
			if n >= from && n < to && (all || n%3 == g) {
				out = append(out, n)
			}
		}
		return out
	}
	for _, desc := range []bool{false, true} {
		check := func(span program.Span, want []int) {
			span.Desc = desc
			var got []int
			if err := s.Scan(table, &span, func(row value.Value) bool {
				got = append(got, int(row.Field(1).Int()))
				return true
			}); err != nil {
				t.Fatal(err)
			}
			if want = slices.Clone(want); desc {
				slices.Reverse(want)
			}
			if !slices.Equal(got, want) {
				t.Fatalf("%+v gives %v, want %v of %v", span, got, want, rows)
			}
		}
		check(program.Span{From: ints(from), To: ints(to)}, want(0, true))
		check(program.Span{Index: table.Index("by_g"), Prefix: ints(1), From: ints(from), To: ints(to)}, want(1, false))
		check(program.Span{Index: table.Index("by_gid"), Prefix: ints(1), From: ints(from), To: ints(to)}, want(1, false))
		check(program.Span{Index: table.Index("by_gid"), Prefix: ints(1), From: ints(from, from), To: ints(to, to)}, want(1, false))
		check(program.Span{Index: table.Index("by_u"), Prefix: []value.Value{{}}, From: ints(from), To: ints(to)}, want(0, true))
	}
}

// A scan reads only rows that are charged to it, whatever its bounds in a unique index,
// and passes over deleted rows only once. Otherwise a cheap transaction could take
// seconds.
func TestScansOfMuchThatIsNotWanted(t *testing.T) {
	s, end := newScanned(t)
	defer end()
	const rows = 30_000
	each := func(procedure string) {
		for from := 0; from < rows; from += 1000 {
			if o := s.run(fmt.Sprintf(`{"procedure": %q, "params": {"from": %d, "n": 1000}}`, procedure, from)); !o.Committed {
				t.Fatal(o)
			}
		}
	}
	began := time.Now()
	each("fill")
	filled := time.Since(began)
	s.rows.Drop() // empty the cache, as after a restart
	quick := func(doc string) {
		t.Helper()
		start := time.Now()
		if o := s.run(doc); string(o.Result) != "0" {
			t.Fatalf("%s: %s %s %s", doc, o.Result, o.Code, o.Message)
		}
		// Reading all rows each time would take three hundred times as long as writing
		// them.
		if took := time.Since(start); took > 3*filled {
			t.Errorf("%s took %v, filling the table took %v", doc, took, filled)
		}
	}
	many := `{"steps": [{"each": {"in": "lists.range(300)", "as": "i", "do": [%s]}}, %s], "return": "n"}`
	for _, scan := range []string{
		`{"scan": {"table": "items", "index": "by_u", "prefix": [null], "from": [1000000], "count": true%s}}`,
		`{"scan": {"table": "items", "index": "by_gid", "from": [1, 1000000, 1], "to": [2], "count": true%s}}`,
	} {
		quick(fmt.Sprintf(many, fmt.Sprintf(scan, ""), fmt.Sprintf(scan, `, "as": "n"`)))
	}
	if cached, _ := s.rows.Remembered(); cached > 10 {
		t.Errorf("%d rows were read for empty scans", cached)
	}
	each("clear")
	scan := `{"scan": {"table": "items", "count": true%s}}`
	quick(fmt.Sprintf(many, fmt.Sprintf(scan, ""), fmt.Sprintf(scan, `, "as": "n"`)))
	if _, gaps := s.rows.Remembered(); gaps == 0 {
		t.Error("each scan passes over the deleted rows again")
	}
}
