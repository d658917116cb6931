package engine

import (
	"os"
	"regexp"
	"slices"
	"testing"

	"lockstep/engine/keyspace"
)

func TestEveryDeclaredOperationHasASubject(t *testing.T) {
	source, err := os.ReadFile("program/operation_types.go")
	declared := regexp.MustCompile(`(?m)^\t"(\w+)\.\w+":`).FindAllSubmatch(source, -1)
	if err != nil || len(declared) == 0 {
		t.Fatalf("no operations were found: %v", err)
	}
	for _, op := range declared {
		if !slices.ContainsFunc(subjects(), func(s subject) bool { return s.name == string(op[1]) }) {
			t.Errorf("%s has no subject", op[0])
		}
	}
}

// The running digest takes only records above keyspace.Packed, and bulkSpaces relies on the order.
func TestSubjectsHaveKeySpacesOfTheirOwn(t *testing.T) {
	owners, lastBulk := map[byte]string{}, byte(keyspace.Topics)
	for _, s := range subjects() {
		for _, space := range s.spaces {
			if space <= keyspace.Packed || space >= keyspace.End || owners[space] != "" {
				t.Errorf("%s has the key space %#x, which is not free", s.name, space)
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
