package cluster

import (
	"strings"
	"testing"
)

func TestARemovedLabelThatStaysIsNamed(t *testing.T) {
	var out strings.Builder
	answer := []byte(`{"name": "n1", "labels": {"region": "eu", "rack": "a"}}`)
	if err := showRelabelling(&out, answer, []string{"region-", "law-", "rack=a"}); err != nil {
		t.Fatal(err)
	}
	if got := out.String(); !strings.HasPrefix(got, "  kept: region=eu ") || strings.Count(got, "\n") != 1 {
		t.Errorf("got %q", got)
	}
}
