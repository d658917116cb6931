package main

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/internal/switches"
	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/commands/access"
	"lockstep/cmd/lockstep/commands/backup"
	"lockstep/cmd/lockstep/commands/cluster"
	"lockstep/cmd/lockstep/commands/data"
	"lockstep/cmd/lockstep/commands/mirrors"
	"lockstep/cmd/lockstep/commands/placement"
	"lockstep/cmd/lockstep/commands/run"
	"lockstep/cmd/lockstep/commands/schema"
	"lockstep/cmd/lockstep/commands/services"
	"lockstep/cmd/lockstep/commands/setup"
	"lockstep/cmd/lockstep/commands/transfer"
	"lockstep/cmd/lockstep/complete"
	"lockstep/router/units"
)

func main() {
	crashByAbort()
	cli.PrepareConsole()
	cli.End(execute(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// execute runs a command line and returns its exit code.
func execute(args []string, in io.Reader, out, errs io.Writer) int {
	a := cli.New(in, out, errs)
	return a.Execute(newRoot(a), args)
}

// newRoot returns the tree of all commands.
func newRoot(a *cli.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "lockstep",
		Short: "A database that takes whole transactions and keeps identical copies",
		Long: `Lockstep takes whole transactions, orders them in a replicated log, and executes
them identically on every copy.

Try it:   lockstep dev
Then:     lockstep status
          lockstep tx bank transfer from=alice to=bob amount:=30

Exit codes: 0 done, 1 refused or aborted, 2 wrong usage, 3 unavailable (try again),
4 the node can't start without an operator's help.`,
		Version: cli.Version(),
		Args:    cli.OnlySubcommands,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetVersionTemplate("lockstep {{.Version}}\n")
	root.AddGroup(
		&cobra.Group{ID: cli.SectionRun, Title: "Running nodes:"},
		&cobra.Group{ID: cli.SectionUse, Title: "Using a cluster:"},
		&cobra.Group{ID: cli.SectionOperate, Title: "Operating a cluster:"},
	)
	root.AddCommand(slices.Concat(
		run.Commands(a, schema.Watch), data.Commands(a), schema.Commands(a), transfer.Commands(a), mirrors.Commands(a), services.Commands(a),
		backup.Commands(a), placement.Commands(a), access.Commands(a), cluster.Commands(a), setup.Commands(a),
	)...)
	root.AddCommand(manCommand(a))
	for _, c := range root.Commands() {
		if c.Name() == "group" { // the code of these two belongs to other subjects
			c.AddCommand(backup.GroupFork(a), transfer.GroupWriteBack(a))
		}
		if c.Name() == "cluster" {
			c.AddCommand(backup.ClusterCommands(a)...)
			c.AddCommand(access.ClusterInit(a))
		}
	}
	acceptUnits(root)
	refuseRepeatedSelectors(root)
	refuseOtherEncodings(root)
	complete.Install(root)
	a.Names = complete.Names
	cli.ListConnectionFlagsLast(root)
	switches.ShowPlainly(root)
	return root
}

// crashByAbort makes panics in any goroutine, and runtime errors, end the process with SIGABRT.
// Go would exit with 2, our code for wrong usage, and systemd would not restart the node.
func crashByAbort() { debug.SetTraceback("crash") }

// unitFlag parses a flag's text with package units, and passes it on in Go's form.
type unitFlag[T any] struct {
	pflag.Value
	parse func(string) (T, error)
}

func (f unitFlag[T]) Set(text string) error {
	v, err := f.parse(text)
	if err != nil {
		return err
	}
	return f.Value.Set(fmt.Sprint(v))
}

// acceptUnits lets the flags of a command and its subcommands accept what settings do: 30d, yes.
func acceptUnits(c *cobra.Command) {
	c.Flags().VisitAll(func(f *pflag.Flag) {
		switch f.Value.Type() {
		case "bool":
			f.Value = unitFlag[bool]{f.Value, units.Bool}
		case "duration":
			f.Value = unitFlag[time.Duration]{f.Value, units.Duration}
			if f.DefValue == "0s" {
				f.DefValue = "0" // or --help would show it as a default
			}
		}
	})
	for _, sub := range c.Commands() {
		acceptUnits(sub)
	}
}
