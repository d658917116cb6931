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
