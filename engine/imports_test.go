package engine_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
)

func importScene(t *testing.T) *scene {
	s := newScene(t)
	s.apply(entry.Encode(&entry.Format{TimeMillis: s.millis, Version: engine.FormatImports}))
	s.schema(&datadriven.TestData{Input: "tables: {t: {columns: {id: {type: int}}, key: [id]}}"})
	return s
}

// An import finds exactly the rows that exist, in sorted and unsorted stretches of a file.
func TestAnImportFindsExistingRows(t *testing.T) {
	s, rng, exists := importScene(t), rand.New(rand.NewPCG(1, 2)), map[int]bool{}
	for range 40 {
		var rows [][]int
		before, id := len(exists), 0
		for range 200 {
			if id += rng.IntN(4); rng.IntN(20) == 0 {
				id = rng.IntN(5000)
			}
			rows, exists[id] = append(rows, []int{id}), true
		}
		text, _ := json.Marshal(rows)
		got := s.entry(&datadriven.TestData{Input: fmt.Sprintf(`{"import": {"table": "t", "existing": "skip", "columns": ["id"], "rows": %s}}`, text)})
		if want := fmt.Sprintf(`"inserted":%d,`, len(exists)-before); !strings.Contains(got, want) {
			t.Fatalf("want %s in %s", want, got)
		}
		s.crash(true) // empties the cache of rows
	}
}

func TestCompleteImportsAreForgottenFirst(t *testing.T) {
	s := importScene(t)
	for i := range 1002 {
		s.millis++
		s.entry(&datadriven.TestData{Input: fmt.Sprintf(`{"import": {"table": "t", "id": "%d", "done": %t}}`, i, i == 500)})
	}
	v, err := engine.OpenView(testStore{s.store}, nil, s.env)
	if err != nil {
		t.Fatal(err)
	}
	list, err := v.Imports("t", "")
	if err != nil || len(list) != 1000 {
		t.Fatalf("%d imports, %v", len(list), err)
	}
	if list[0].ID != "1001" || list[999].ID != "1" || slices.ContainsFunc(list, func(p program.Progress) bool { return p.Done }) {
		t.Errorf("want 1001 down to 1 without the complete one, got %s to %s", list[0].ID, list[999].ID)
	}
	if others, _ := v.Imports("t", "someone"); len(others) > 0 {
		t.Errorf("another caller sees %d imports", len(others))
	}
}

func TestRowsOfABatchMayReferToEachOther(t *testing.T) {
	for _, c := range []struct {
		format     uint32
		rows, want string
	}{
		{engine.FormatGuards, "[1, 2], [2, 1]", `{"inserted":0,`},
		{engine.FormatUpkeep, "[1, 2], [2, 1]", `{"inserted":2,"more":false,"rejected":[]`},
		{engine.FormatUpkeep, "[1, 2], [2, 3]", `{"inserted":0,`},
		{engine.FormatUpkeep, `[1, 2], [2, "x"], [3, 3]`, `{"inserted":1,`},
	} {
		l := newLab(t, c.format, "tables:"+linkedTables)
		got := string(l.must(l.send("root", `{"import": {"table": "folders", "columns": ["id", "parent"], "rows": [`+c.rows+`]}}`)))
		if broken := l.brokenRow(); !strings.HasPrefix(got, c.want) || broken != "" {
			t.Errorf("format %d, %s: %s %s", c.format, c.rows, got, broken)
		}
	}
}
