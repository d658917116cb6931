package main

import (
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestTopicCommands(t *testing.T) {
	_, info := startDev(t, "--nodes", "1", "--data", t.TempDir(), "--port", strconv.Itoa(freePort(t, 1)),
		"--group", "jobs", "--schema", project+"/testdata/jobs/schema.yaml")
	testscript.Run(t, testscript.Params{
		Dir: "testdata/topics", RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error {
			e.Setenv("LOCKSTEP_SERVER", addresses(info))
			return nil
		},
	})
}
