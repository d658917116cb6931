package router

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/store"
)

// A node that stops cancels its requests, such as the rehearsal of a schema. Clients must repeat them.
func TestACancelledRequestIsNoInternalError(t *testing.T) {
	if p := ProblemOf(fmt.Errorf("rehearse: %w", context.Canceled)); p.Code != "outcome_unknown" {
		t.Errorf("the problem is %+v", p)
	}
}

func TestAReadThatAnErasureEndsDoesNotSayThatTheNodeStarts(t *testing.T) {
	p := ProblemOf(fmt.Errorf("scan: %w", store.ErrRewritten))
	if p.Code != "unavailable" || !strings.Contains(p.Detail, "rewritten") {
		t.Errorf("the problem is %+v", p)
	}
}
