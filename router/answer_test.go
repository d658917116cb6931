package router

import (
	"context"
	"fmt"
	"testing"
)

// A node that stops cancels its requests, such as the rehearsal of a schema. Clients must repeat them.
func TestACancelledRequestIsNoInternalError(t *testing.T) {
	if p := ProblemOf(fmt.Errorf("rehearse: %w", context.Canceled)); p.Code != "outcome_unknown" {
		t.Errorf("the problem is %+v", p)
	}
}
