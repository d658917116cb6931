package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/program"
)

const notesSchema = `{"tables": {"notes": {"columns": {"id": {"type": "int"}, "text": {"type": "string"}}, "key": ["id"]}},
	"procedures": {
	"put": {"params": {"id": "int", "text": "string"}, "steps": [{"upsert": {"table": "notes", "row": {"id": "params.id", "text": "params.text"}}}]},
	"get": {"params": {"id": "int"}, "steps": [{"get": {"table": "notes", "key": ["params.id"], "as": "n"}}], "return": "n.text"},
	"remove": {"params": {"id": "int"}, "steps": [{"delete": {"table": "notes", "key": ["params.id"], "as": "n"}}], "return": "n.text"}}}`

// largeBytes is the size from which on the overlay keeps a row decoded.
const largeBytes = 512

// failingPrefetch fails at every hundredth row that is prefetched.
type failingPrefetch struct {
	benchStore
	rows atomic.Int64
}

func (s *failingPrefetch) GetSorted(keys [][]byte, visit func([]byte, bool) bool) error {
	var failed error
	err := s.benchStore.GetSorted(keys, func(value []byte, ok bool) bool {
		if s.rows.Add(1)%100 == 0 {
			failed = errors.New("the disk failed")
		}
		return failed == nil && visit(value, ok)
	})
	return errors.Join(err, failed)
}

// Transactions read what was last written, whether rows are small or large, and whether they
// are cached, prefetched or being committed.
func TestPrefetchedRowsAreCurrent(t *testing.T) {
	for _, cores := range []int{1, 3} {
		s, closeStore := newWithSchema(t, notesSchema)
		t.Cleanup(closeStore)
		st, opt := &failingPrefetch{benchStore: s.store.Store.(benchStore)}, s.opt
		opt.Cores, opt.Memory = Cores{Many: cores, Always: true}, func() int { return 128 << 10 }
		var err error
		if s.Machine, err = Open(st, opt); err != nil {
			t.Fatal(err)
		}
		rng, notes := rand.New(rand.NewPCG(1, 2)), map[int]string{}
		for i := range 60 {
			s.useNotes(rng, notes)
			if i%4 == 0 {
				s.commit()
			} else if _, err := s.CommitAsync(); err != nil {
				t.Fatal(err)
			}
		}
		s.commit()
		if n := st.rows.Load(); n < 1000 {
			t.Errorf("%d cores: only %d rows were prefetched", cores, n)
		}
	}
}

// useNotes applies an entry of random calls and compares their results with a map.
func (s *scanned) useNotes(rng *rand.Rand, notes map[int]string) {
	b := entry.Batch{Origin: entry.Origin{Proposer: benchSession, Sequence: s.counter}, TimeMillis: 2, SchemaVersion: s.schema}
	var want []string
	for i := range 200 {
		s.counter++
		id, proc := rng.IntN([]int{10, 1000}[i%2]), []string{"put", "put", "get", "get", "remove"}[rng.IntN(5)]
		result, more := notes[id], ""
		switch proc {
		case "put":
			notes[id] = fmt.Sprintf(`"%d%s"`, s.counter, strings.Repeat("x", rng.IntN(2*largeBytes)))
			result, more = "null", `, "text": `+notes[id]
		case "remove":
			delete(notes, id)
		}
		typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"procedure": %q, "params": {"id": %d%s}}`, proc, id, more), s.compiled)
		if refusal != nil {
			s.t.Fatal(refusal)
		}
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: benchSession, Counter: s.counter}, Proc: int32(typed.Proc), Params: typed.Params})
		want = append(want, result)
	}
	s.apply(entry.AppendBatch(nil, &b))
	for i, v := range s.Answers()[0].Replies {
		if string(v.Outcome.Result) != want[i] {
			s.t.Fatal("revision", v.Outcome.Revision, "returned", string(v.Outcome.Result), "instead of", want[i])
		}
	}
}

func TestTouchedRowsAreCurrent(t *testing.T) {
	s, closeStore := newWithSchema(t, notesSchema)
	t.Cleanup(closeStore)
	s.rows.Preload([]byte("large"), make([]byte, touchFrom))
	rng, notes := rand.New(rand.NewPCG(1, 2)), map[int]string{}
	for range 20 {
		s.rows.TakeMisses() // as if all rows had been cached
		s.useNotes(rng, notes)
	}
}

func TestAnEmptyCacheFillsAfterFewMisses(t *testing.T) {
	s, closeStore := newWithSchema(t, notesSchema)
	t.Cleanup(closeStore)
	rng, notes := rand.New(rand.NewPCG(1, 2)), map[int]string{}
	for range 20 {
		s.useNotes(rng, notes)
	}
	s.commit()
	s.rows.Drop()
	for range 3 { // these change rows that the store still has
		s.useNotes(rng, notes)
	}
	s.rows.Release()
	it := s.store.NewIter([]byte{keyspace.Rows}, []byte{keyspace.Indexes})
	defer it.Close()
	for more := it.First(); more; more = it.Next() {
		if !s.rows.Cached(it.Key()) {
			t.Fatalf("the row %x is not cached", it.Key())
		}
	}
}
