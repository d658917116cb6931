package runtest

import (
	"encoding/json"
	"testing"
)

// Passed ends the test if a run has failed. Otherwise it logs the result as the command prints it.
func Passed(t *testing.T, result any, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	doc, err := json.Marshal(result)
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s", doc)
}
