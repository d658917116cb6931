package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/router/version"
)

func main() {
	crashByAbort()
	prepareConsole()
	os.Exit(execute(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// app holds the streams that all commands use.
type app struct {
	in      io.Reader
	out     io.Writer
	err     io.Writer
	started bool // the command line was parsed, so errors are no longer usage errors
}

// newApp returns an app that protects terminals from the control characters in its output.
func newApp(in io.Reader, out, errs io.Writer) *app {
	return &app{in: in, out: escapedIfTerminal(out), err: escapedIfTerminal(errs)}
}

// execute runs a command line and returns its exit code.
func execute(args []string, in io.Reader, out, errs io.Writer) int {
	a := newApp(in, out, errs)
	return a.execute(newRoot(a), args)
}

// execute runs a command line below root, prints its error and returns its exit code.
func (a *app) execute(root *cobra.Command, args []string) int {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetIn(a.in)
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(context.Background())
	if err == nil {
		return exitDone
	}
	code := exitCode(err)
	if !a.started {
		code = exitUsage
	}
	if text := errorText(cmd, err); text != "" {
		fmt.Fprintln(escaper{unescaped(a.err)}, "lockstep:", text)
	}
	if code == exitUsage {
		fmt.Fprintf(a.err, "Run '%s --help' for usage.\n", cmd.CommandPath())
	}
	return code
}

func newRoot(a *app) *cobra.Command {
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
		Version: versionText(),
		Args:    onlySubcommands,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetVersionTemplate("lockstep {{.Version}}\n")
	root.AddGroup(
		&cobra.Group{ID: sectionRun, Title: "Running nodes:"},
		&cobra.Group{ID: sectionUse, Title: "Using a cluster:"},
		&cobra.Group{ID: sectionOperate, Title: "Operating a cluster:"},
	)
	root.AddCommand(slices.Concat(
		runCommands(a), dataCommands(a), schemaCommands(a), transferCommands(a), servicesCommands(a),
		backupCommands(a), placementCommands(a), accessCommands(a), clusterCommands(a),
	)...)
	root.AddCommand(manCommand(a))
	for _, c := range root.Commands() {
		if c.Name() == "group" { // these two belong to other subjects
			c.AddCommand(groupFork(a), groupWriteBack(a))
		}
	}
	acceptUnits(root)
	return root
}

// runs marks the start of a command's own code. Earlier failures, such as an unknown flag, are
// usage errors.
func (a *app) runs(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		a.started = true
		return f(cmd, args)
	}
}

// parentCommand returns a command that only has subcommands.
func (a *app) parentCommand(use, short string, members ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  onlySubcommands,
		RunE: a.runs(func(cmd *cobra.Command, _ []string) error {
			return usagef("%s needs a subcommand", cmd.CommandPath())
		}),
	}
	c.AddCommand(members...)
	return c
}

// onlySubcommands rejects unknown subcommands and suggests similar ones.
func onlySubcommands(cmd *cobra.Command, args []string) error {
	err := cobra.NoArgs(cmd, args)
	if err == nil {
		return nil
	}
	cmd.SuggestionsMinimumDistance = 2 // letters
	if alike := cmd.SuggestionsFor(args[0]); len(alike) > 0 {
		return fmt.Errorf("%w: did you mean %s?", err, strings.Join(alike, " or "))
	}
	return err
}

func versionText() string {
	return fmt.Sprintf("%s (%s, %s/%s)", version.String(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// The sections of lockstep --help.
const (
	sectionRun     = "run"
	sectionUse     = "use"
	sectionOperate = "operate"
)

// inSection puts commands into a section of lockstep --help, and returns them.
func inSection(section string, commands ...*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		c.GroupID = section
	}
	return commands
}
