package main

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
	"go.uber.org/goleak"

	"lockstep/txlog/testkit/ports"
)

// TestMain puts the program itself on the tests' PATH.
func TestMain(m *testing.M) {
	testscript.Main(leakCheck{m}, map[string]func(){"lockstep": main})
}

// leakCheck fails the tests if a goroutine leaks.
type leakCheck struct{ *testing.M }

func (m leakCheck) Run() int {
	// Otherwise the status of all nodes would have a warning on a machine with a rather full disk.
	// The developer's own context could send a test's commands to a real cluster.
	if err := errors.Join(os.Setenv("LOCKSTEP_DISK_WARNING", "0"), os.Setenv("LOCKSTEP_CONTEXT", "none")); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	code := m.M.Run()
	if err := goleak.Find(); err != nil && code == 0 {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	return code
}

// The scripts run command lines that need no cluster.
func TestCommandLines(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Dir:                 "testdata/script",
		RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits": exits,
		},
		Setup: func(e *testscript.Env) error {
			// Reserved ports without a listener.
			for _, name := range []string{"NOBODY", "NOBODY_ELSE"} {
				address, err := ports.TakeAddress()
				if err != nil {
					return err
				}
				e.Setenv(name, address)
			}
			e.Setenv("LOCKSTEP_SERVER", e.Getenv("NOBODY"))
			e.Setenv("HOME", e.WorkDir)
			return nil
		},
	})
}

// exits CODE COMMAND… runs a command and checks its exit code. The script can then check stdout
// and stderr.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND [ARGUMENT...]")
	}
	err := ts.Exec("sh", append([]string{"-c", `code=$1; shift; "$@"; got=$?; if [ $got != $code ]; then echo "exit code $got, want $code" >&2; exit 1; fi`, "sh"}, args...)...)
	if err != nil {
		ts.Fatalf("%s", ts.ReadFile("stderr"))
	}
}
