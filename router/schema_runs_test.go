package router

import (
	"strings"
	"testing"

	"lockstep/engine"
)

// viewOfRuns is a View that was written before statements had a list.
type viewOfRuns struct{ View }

func (viewOfRuns) Runs() ([]engine.Run, error) { return []engine.Run{{Table: "t"}}, nil }

func TestAViewWithoutStatementsStillShowsItsRuns(t *testing.T) {
	derived, err := withRuns([]byte(`{"language":8}`), viewOfRuns{})
	if err != nil || !strings.Contains(string(derived), `"runs":[{"table":"t"`) {
		t.Errorf("got %s, %v", derived, err)
	}
}
