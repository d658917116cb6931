package engine

import (
	"runtime"
	"strings"
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/program"
)

// An expect step costs the same for every row, so cost doesn't limit the copies of guesses.
func TestSpeculationLimitsItsCopiesOfALargeRow(t *testing.T) {
	s, closeStore := newWithSchema(t, strings.Replace(notesSchema, `"put":`,
		`"expect": {"steps": [{"expect": {"table": "notes", "key": ["1"], "revision": "2"}}]}, "put":`, 1))
	t.Cleanup(closeStore)
	s.speculation.init(Cores{Many: 2, Always: true}, s.Machine)
	repeat := func(times int, doc string) {
		typed, refusal := program.ParseTransaction([]byte(doc), s.compiled)
		if refusal != nil {
			t.Fatal(refusal)
		}
		b := entry.Batch{Origin: entry.Origin{Proposer: benchSession, Sequence: s.counter}, TimeMillis: 2, SchemaVersion: s.schema}
		for range times {
			s.counter++
			b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: benchSession, Counter: s.counter}, Proc: int32(typed.Proc), Params: typed.Params})
		}
		s.apply(entry.AppendBatch(nil, &b))
		for i, v := range s.Answers()[0].Replies {
			if !v.Outcome.Committed {
				t.Fatalf("item %d: %+v", i, v)
			}
		}
	}
	repeat(1, `{"procedure": "put", "params": {"id": 1, "text": "`+strings.Repeat("x", 500<<10)+`"}}`)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	repeat(500, `{"procedure": "expect"}`)
	runtime.ReadMemStats(&after)
	if n := after.TotalAlloc - before.TotalAlloc; n > 2*entryBytes {
		t.Errorf("the entry allocated %d MiB", n>>20)
	}
}
