package compare

import (
	"testing"

	"go.uber.org/goleak"

	"lockstep/bench/benchtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m, benchtest.Lingering()...) }
