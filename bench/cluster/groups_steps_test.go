package cluster

import (
	"bytes"
	"testing"

	"lockstep/engine/schema"
	"lockstep/testdata/bank"
)

func TestEarlierReleasesGetNoBody(t *testing.T) {
	sent := WithSteps(bank.Schema)
	want, _ := schema.Parse([]byte(bank.Schema))
	got, problems := schema.Parse(sent)
	if problems != nil || !got.Same(want) || bytes.Contains(sent, []byte("body")) {
		t.Errorf("the bank became %s: %v", sent, problems)
	}
}
