package engine

import (
	"os"
	"regexp"
	"slices"
	"testing"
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
