package main

import (
	"os"
	"runtime"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/tasks"
)

// keeperCommand returns the command line that starts a keeper. core is the core file limit for
// task commands.
func keeperCommand(core uint64) []string {
	self, err := ownExecutable()
	if err != nil {
		return nil // the node will report that it can't run commands
	}
	return []string{self, "keep", strconv.FormatUint(core, 10)}
}

// keepCommand supervises a task's command (see tasks.Keep). Only nodes run it.
func keepCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:                "keep CORE LEASE COMMAND [ARGUMENT...]",
		Short:              "Run a task's command for a node, and end with it",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: a.runs(func(_ *cobra.Command, args []string) error {
			if len(args) < 3 {
				return usagef("this command is for nodes: it needs a limit for core files, a lease and a command")
			}
			core, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return usagef("%q is not a number of bytes", args[0])
			}
			lease, err := time.ParseDuration(args[1])
			if err != nil {
				return usagef("%q is not a duration", args[1])
			}
			withCore(core)
			tasks.Keep(args[2:], lease, os.Stdin, os.Stdout, os.Stderr)
			return nil
		}),
	}
}

// ownExecutable returns a path that runs this program, even if an upgrade has replaced its file.
func ownExecutable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}
