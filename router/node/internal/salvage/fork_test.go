package salvage

import (
	"context"
	"errors"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/nodetest"
)

var errNoMajority = errors.New("no majority")

// deafCatalog can't catch up, which is the first step of a fork.
type deafCatalog struct{ Catalog }

func (deafCatalog) CatchUp(context.Context) error { return errNoMajority }

// The operator may have deleted the fork since it was made.
func TestAForkThatHasEndedIsLookedForAgain(t *testing.T) {
	ended := &forkJob{of: &heldCopy{}, name: "found", done: make(chan struct{})}
	close(ended.done)
	s := &Salvager{Self: nodetest.Process(t), Catalog: deafCatalog{}, forking: ended}
	if err := s.awaitFork(t.Context(), ended.of, api.SalvageSpec{As: "found"}); !errors.Is(err, errNoMajority) {
		t.Errorf("got %v, want the result of a new attempt", err)
	}
}
