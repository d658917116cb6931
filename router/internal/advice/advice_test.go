package advice

import (
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// Copies that have diverged answer, and still leave no majority.
func TestNobodyIsToldToStartNodesThatRun(t *testing.T) {
	if got := Silence(nil, "recover"); strings.Contains(got, "check whether") || !strings.HasSuffix(got, ": recover") {
		t.Errorf("the advice is %q", got)
	}
}

func TestNobodyIsToldToStartAReplacedNode(t *testing.T) {
	replaced := ReplacedName("n1", "f9fd68470123abcd")
	if got := Silence([]string{replaced}, "recover"); strings.Contains(got, "check whether") || !strings.HasSuffix(got, ": recover") {
		t.Errorf("alone: %s", got)
	}
	if got := Silence([]string{replaced, "n2-lost-and-found"}, "recover"); !strings.HasPrefix(got, "check whether n2-lost-and-found are") {
		t.Errorf("beside another node: %s", got)
	}
}
