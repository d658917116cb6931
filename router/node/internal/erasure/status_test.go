package erasure

import (
	"strings"
	"testing"

	"lockstep/engine/partition"
)

func TestACopyThatClosesAfterTheBeginningDoesNotDenyIt(t *testing.T) {
	p := afterBeginning(partition.ErrClosed)
	if p.Code != "starting" || p.NotApplied() || !strings.Contains(p.Detail, "has begun") {
		t.Errorf("the problem is %+v", p)
	}
}
