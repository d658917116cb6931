package router

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/store"
)

// A node that stops cancels its requests, such as the rehearsal of a schema. Clients must repeat them.
func TestACancelledRequestIsNoInternalError(t *testing.T) {
	if p := ProblemOf(fmt.Errorf("rehearse: %w", context.Canceled)); p.Code != "outcome_unknown" {
		t.Errorf("the problem is %+v", p)
	}
}

// The engine knows no contexts. It says only that it was stopped, for example while it lists what an erasure leaves.
func TestWorkThatTheEngineGivesUpIsNoInternalError(t *testing.T) {
	p := ProblemOf(fmt.Errorf("leftovers: %w", engine.ErrStopped))
	if p.Code != "outcome_unknown" || !strings.Contains(p.Detail, "send it again") {
		t.Errorf("the problem is %+v", p)
	}
}

func TestAReadThatAnErasureEndsDoesNotSayThatTheNodeStarts(t *testing.T) {
	p := ProblemOf(fmt.Errorf("scan: %w", store.ErrRewritten))
	if p.Code != "unavailable" || !strings.Contains(p.Detail, "rewritten") {
		t.Errorf("the problem is %+v", p)
	}
}
