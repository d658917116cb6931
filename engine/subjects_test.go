package engine

import (
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/testdata/tally"
)

// AddTallies gives a machine the row of the example.
func AddTallies(m *Machine) {
	m.subjects = append(slices.Clip(m.subjects), subject{
		name: "tally", since: FormatGuards, spaces: []byte{tally.Space}, operations: tally.Operations(), run: onRecords(tally.Run),
	})
}

// SweepAll exports sweepAll.
func SweepAll(m *Machine) error { return m.sweepAll() }

func TestRowsOfSubjectsAreComplete(t *testing.T) {
	for i, s := range subjects {
		if s.name == "" || s.run == nil || len(s.operations) == 0 {
			t.Errorf("row %d of subjects (%q) is incomplete: give it a name, operations and run", i+1, s.name)
		}
		if slices.ContainsFunc(subjects[:i], func(other subject) bool { return other.name == s.name }) {
			t.Errorf("two subjects are named %s: rename the new one", s.name)
		}
		for name, declared := range s.operations {
			if !strings.HasPrefix(name, s.name+".") || strings.Contains(name, " ") {
				t.Errorf("%s has the operation %q: name it %[1]s.VERB, or move it to its own subject", s.name, name)
			}
			for i := 1; i < len(declared.Params); i++ {
				if a, b := declared.Params[i-1].Name, declared.Params[i].Name; a >= b {
					t.Errorf("%s has the param %s before %s: sort its params by name, here and in NewOperation", name, a, b)
				}
			}
		}
	}
}

// The engine takes an operation that no row declares for one of another schema, so it would never run.
func TestEveryOperationIsInARow(t *testing.T) {
	constant, found := regexp.MustCompile(`\b[oO]p[A-Z]\w* += "(\w+\.\w+)"`), 0
	err := filepath.WalkDir(".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.Contains(path, "testdata") {
			return err
		}
		source, err := os.ReadFile(path)
		for _, match := range constant.FindAllSubmatch(source, -1) {
			found++
			if _, ok := subjects.operation(string(match[1])); !ok {
				t.Errorf("%s names the operation %s: declare it in the package's Operations, and name those in a row of subjects", path, match[1])
			}
		}
		return err
	})
	if err != nil || found < releasedOperations {
		t.Fatalf("only %d operations were found: %v", found, err)
	}
}

// The newest format that a release has, and the number of operations in it. A release updates both.
const releasedFormat, releasedOperations = FormatTenants, 57

// Nodes of an earlier release would skip a new operation, while the others execute it.
func TestNewOperationsNeedAnUnreleasedFormat(t *testing.T) {
	released := program.Operations{}
	for _, s := range subjects {
		for name, declared := range s.operations {
			if since := max(s.since, declared.Since); since > NewestFormat {
				t.Errorf("%s needs format %d, but the newest is %d: use that", name, since, NewestFormat)
			} else if since <= releasedFormat {
				released[name] = declared
			}
		}
	}
	if len(released) != releasedOperations {
		t.Errorf("the released formats had %d operations, and now have %d: give format %d to a new subject in its row (since), or to a new operation in its declaration (Since)\n%v",
			releasedOperations, len(released), releasedFormat+1, slices.Sorted(maps.Keys(released)))
	}
}

// The running digest takes only records above keyspace.Packed, and bulkSpaces relies on the order.
func TestSubjectsHaveKeySpacesOfTheirOwn(t *testing.T) {
	owners, lastBulk := map[byte]string{}, byte(keyspace.Topics)
	free := byte(keyspace.Packed + 1)
	for slices.ContainsFunc(subjects, func(s subject) bool { return slices.Contains(s.spaces, free) }) {
		free++
	}
	for _, s := range subjects {
		if len(s.spaces) == 0 && s.name != "loss" { // losses are kept among the parts
			t.Errorf("%s has no key space: begin its keys with %#x, the next free byte, and list that in spaces", s.name, free)
		}
		for _, space := range s.spaces {
			if space <= keyspace.Packed || space >= keyspace.Used {
				t.Errorf("%s has the key space %#x, which the engine uses: take %#x, the next free byte", s.name, space, free)
			} else if owners[space] != "" {
				t.Errorf("%s has the key space %#x, which %s uses: take %#x, the next free byte", s.name, space, owners[space], free)
			}
			owners[space] = s.name
		}
		if s.bulk == nil {
			continue
		}
		if owners[s.bulk.space] != s.name || s.bulk.space <= lastBulk {
			t.Errorf("the bulk space of %s must be one of its spaces, and above %#x", s.name, lastBulk)
		}
		lastBulk = s.bulk.space
	}
}
