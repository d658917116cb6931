package transfer

import (
	"testing"

	"go.uber.org/goleak"
)

// A command listens for signals until its process ends.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreTopFunction("lockstep/cmd/lockstep/cli.UntilSignal.func1"))
}
