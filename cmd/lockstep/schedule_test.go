package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/txlog/testkit/wait"
)

// failTimers creates the group timed, and waits until a schedule and two delayed calls have failed.
func failTimers(t *testing.T, server string) {
	must(t, "group", "create", "timed", "--copies", "1", "--server", server)
	must(t, "schema", "apply", "timed", project+"/cmd/lockstep/testdata/timers/schema.yaml", "--server", server)
	must(t, "tx", "timed", "begin", "--server", server)
	cl := connect(t, server)
	wait.Until(t, "three failures", func() (string, bool) {
		info, err := cl.Timers("timed").Info(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		return string(info.Raw), info.Calls.Failed == 2 && info.Schedules[1].Failed > 0
	})
}

func TestTimerCommands(t *testing.T) {
	t.Parallel()
	info := startOneNode(t)
	failTimers(t, addresses(info))
	testscript.Run(t, testscript.Params{
		Dir: "testdata/timers", RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: useServers(addresses(info)),
	})
}
