package run

import (
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/tasks"
)

// keeperCommand returns the command line that starts a keeper. core is the core file limit for
// task commands.
func keeperCommand(core uint64) []string {
	self, err := cli.OwnExecutable()
	if err != nil {
		return nil // the node will report that it can't run commands
	}
	return []string{self, "keep", strconv.FormatUint(core, 10)}
}

// keepCommand supervises a task's command (see tasks.Keep). Only nodes run it.
func keepCommand(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:                "keep CORE LEASE COMMAND [ARGUMENT...]",
		Short:              "Run a task's command for a node, and end with it",
		Hidden:             true,
		DisableFlagParsing: true,
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			if len(args) < 3 {
				return cli.Usagef("this command is for nodes: it needs a limit for core files, a lease and a command")
			}
			core, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return cli.Usagef("%q is not a number of bytes", args[0])
			}
			lease, err := time.ParseDuration(args[1])
			if err != nil {
				return cli.Usagef("%q is not a duration", args[1])
			}
			withCore(core)
			restoreTimers()
			tasks.Keep(args[2:], lease, os.Stdin, os.Stdout, os.Stderr)
			return nil
		}),
	}
}

// wantsCore reports whether the operator asked for core files. They are off by default, because
// they are as large as the node's memory.
func wantsCore() bool { return os.Getenv("GOTRACEBACK") == "crash" }
