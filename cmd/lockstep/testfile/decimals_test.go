package testfile

import (
	"testing"

	"go.yaml.in/yaml/v3"
)

func TestANumberMatchesTextOnlyWithTheSameDigits(t *testing.T) {
	for got, want := range map[string]bool{"1.50": true, "1.5": false, "01.50": false, "15e-1": false} {
		if sameScalar(&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!float", Value: "1.50"}, got) != want {
			t.Errorf("1.50 matches %q: %t", got, !want)
		}
	}
}
