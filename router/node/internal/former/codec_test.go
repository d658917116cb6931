package former

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// Each file was written with the types of the release that it is named after. Earlier releases have no ledger.
func TestTheLedgerKeepsTheBytesOfEachRelease(t *testing.T) {
	type entry struct {
		id    string
		state State
		cause Cause
	}
	for name, want := range map[string][]entry{
		"979c7f8.json": {{"7", Lost, Abandoned}, {"8", Dropping, Abandoned}, {"9", Spare, Abandoned}},
		"2be5172.json": {
			{"7", Lost, Abandoned}, {"8", Dropping, Abandoned},
			{"20-1", Lost, Forgotten}, {"20-2", Lost, Diverged}, {"20-3", Dropping, Redundant}, {"20-4", Lost, Outvoted}, {"1-2", Lost, Outvoted},
			{"9", Spare, Abandoned}, {"20-5", Doubted, Left},
		},
	} {
		released, err := os.ReadFile(filepath.Join("testdata", name))
		if err != nil {
			t.Fatal(err)
		}
		var l Ledger
		if err := json.Unmarshal(released, &l); err != nil {
			t.Fatal(err)
		}
		var got []entry
		for _, c := range l.Copies {
			got = append(got, entry{c.ID(), c.State, c.Cause})
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s has %v, want %v", name, got, want)
		}
		written, err := json.MarshalIndent(l, "", "  ")
		if err != nil || string(written)+"\n" != string(released) {
			t.Errorf("%s is written as %s: %v", name, written, err)
		}
	}
}
