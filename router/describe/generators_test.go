package describe

import (
	"testing"

	checks "lockstep/router/testkit/described"
)

// The description has nothing that is known to break a code generator.
func TestDescriptionSuitsGenerators(t *testing.T) {
	for _, obstacle := range must(checks.Obstacles(described(t))) {
		t.Error(obstacle)
	}
}
