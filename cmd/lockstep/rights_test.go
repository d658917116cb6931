package main

import (
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestCommandsWithNarrowRoles(t *testing.T) {
	t.Parallel()
	_, info := startDev(t, "--port", strconv.Itoa(freePort(t, 1)), "--nodes", "1", "--data", t.TempDir())
	testscript.Run(t, testscript.Params{
		Dir: "testdata/rights", RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error {
			e.Setenv("LOCKSTEP_SERVER", addresses(info))
			return nil
		},
	})
}
