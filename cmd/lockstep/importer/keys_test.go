package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"lockstep/router/client"
)

// lines is a source of rows in JSON. Arrays have the columns k and n.
type lines struct {
	rows []string
	at   int
}

func (s *lines) Columns() []string { return []string{"k", "n"} }

func (s *lines) Next() (Record, error) {
	if s.at++; s.at > len(s.rows) {
		return Record{}, io.EOF
	}
	return Record{Line: int64(s.at), Row: []byte(s.rows[s.at-1])}, nil
}

// sink accepts all rows, and keeps the batches that have some.
type sink struct {
	group
	ownDefaults bool
	sizes       []int
}

func (s *sink) Import(_ context.Context, _ string, b *client.ImportBatch) (*client.ImportResult, error) {
	var rows []json.RawMessage
	err := json.Unmarshal(b.Rows, &rows)
	if len(rows) > 0 {
		s.sizes = append(s.sizes, len(rows))
	}
	s.progress = []client.ImportProgress{{ID: b.ID, Position: b.To, Note: b.Note, Done: b.Done}}
	s.progress[0].Inserted = b.To
	return &client.ImportResult{OwnDefaults: s.ownDefaults, Revision: 1}, err
}

// upsert imports rows into a table with the key k, and returns the notes.
func (s *sink) upsert(t *testing.T, columns, rows string) (notes string) {
	t.Helper()
	m, err := NewMatcher(fmt.Appendf(nil, `{"tables": {"t": {"key": ["k"], "columns": {%s}}}}`, columns), "t", nil, nil)
	if err == nil {
		_, err = Run(t.Context(), s, &lines{rows: strings.Fields(rows)}, Options{
			ID: "i", Matcher: m, Existing: "update", Resume: true, MayStart: true,
			Notify: func(text string) { notes += text + "\n" }, Progress: func(Progress) {},
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return notes
}

func TestAnOlderGroupGetsRowsThatDrawOneAtATime(t *testing.T) {
	const columns = `"k": {"type": "string", "default": "tx.uuid(0)"}, "n": {"type": "double", "optional": true, "default": "tx.random(0)"}`
	for own, want := range map[bool][]int{false: {3, 1, 1}, true: {5}} {
		s := &sink{ownDefaults: own}
		notes := s.upsert(t, columns, `[null,1] ["a",1] ["b",null] {"k":"c"} {"n":1}`)
		if !slices.Equal(s.sizes, want) || strings.Contains(notes, "one at a time") == own || strings.Contains(notes, "repeat") {
			t.Errorf("own defaults %v: batches of %v, want %v\n%s", own, s.sizes, want, notes)
		}
	}
}

func TestRowsThatReplaceEachOtherAreReported(t *testing.T) {
	for _, c := range [][3]string{
		{`{"type": "int"}`, `[1,1] [2,1] {"n":1,"k":2} [1,1]`, "2 rows repeat the key (k) of an earlier row of the input; the first is line 3, which repeats line 2."},
		{`{"type": "timestamp"}`, `["2026-01-01T00:00:00Z",1] ["2026-01-01T00:00:00.000Z",1]`, "1 row repeats"},
		{`{"type": "timestamp", "default": "tx.now"}`, `[null,1] [null,2] {"n":3}`, "2 rows repeat"},
		{`{"type": "string", "default": "'eu'"}`, `["eu",1] [null,2]`, "1 row repeats"},
		{`{"type": "int", "default": 0}`, `[0,1] [null,2]`, "1 row repeats"},
		{`{"type": "int", "renamed_from": "old"}`, `[1,1] {"old":1}`, "1 row repeats"},
		{`{"type": "int"}`, `[1,1] [2,1]`, ""},
		{`{"type": "date", "default": "day_of(tx.now)"}`, `[null,1] [null,2]`, "unless the default of k has changed between batches, 1 row repeats"},
		{`{"type": "date", "default": "date(tx.now, 'Europe/Berlin')"}`, `[null,1] [null,2]`, "unless the default of k"},
		{`{"type": "string", "default": "tagged(tx.uuid(0))"}`, `[null,1] [null,2]`, ""},
		{`{"type": "int", "sequence": true}`, `[1,1] [null,2] [null,3]`, ""},
	} {
		if notes := new(sink).upsert(t, `"k": `+c[0], c[1]); !strings.HasPrefix(notes, c[2]) || c[2] == "" && notes != "" {
			t.Errorf("%s: %q, want %q", c[1], notes, c[2])
		}
	}
	s := new(sink)
	s.upsert(t, `"k": {"type": "int"}`, `[1,1]`)
	if notes := s.upsert(t, `"k": {"type": "int"}`, `[1,1] [1,2]`); !strings.Contains(notes, "line 2, which repeats line 1") {
		t.Errorf("after --resume: %q", notes)
	}
}

func TestRepeatsAreFoundBeyondMemory(t *testing.T) {
	for _, limit := range []int{1, 7, 200, 1000} {
		r := newRepeats()
		r.limit = limit
		for line := range int64(100) {
			r.add(0, fmt.Append(nil, line), line)
			r.add(1, fmt.Append(nil, line%90), line)
		}
		found, err := r.find(t.Context())
		if r.close(); err != nil || !maps.Equal(found, map[int]repeated{1: {10, 90, 0}}) || cap(r.held) > 2*limit {
			t.Errorf("limit %d: %v, %v", limit, found, err)
		}
	}
}
