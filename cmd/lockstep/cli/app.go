package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/router/version"
)

// App holds the streams that all commands use.
type App struct {
	In      io.Reader
	Out     io.Writer
	Err     io.Writer
	Names   Names          // without it, errors suggest only names that they list themselves
	running *cobra.Command // its connection names the context in questions
	started bool           // the command line was parsed, so errors are no longer usage errors
	fitting fitting

	// Transport replaces the network for the commands' clients, in a simulation. It is usually nil.
	Transport http.RoundTripper
}

// transportKey finds App.Transport in the context of a command.
type transportKey struct{}

// New returns an app that protects terminals from the control characters in its output.
func New(in io.Reader, out, errs io.Writer) *App {
	return &App{In: in, Out: escapedIfTerminal(out), Err: escapedIfTerminal(errs)}
}

// Execute runs a command line below root, prints its error and returns its exit code.
func (a *App) Execute(root *cobra.Command, args []string) int {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetIn(a.In)
	root.SetOut(a.Out)
	root.SetErr(a.Err)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(context.WithValue(context.Background(), transportKey{}, a.Transport))
	if err == nil {
		return ExitDone
	}
	code := ExitCode(err)
	if !a.started {
		code = ExitUsage
	}
	a.report(cmd, err, code)
	return code
}

// Runs marks the start of a command's own code. Earlier failures, such as an unknown flag, are
// usage errors.
func (a *App) Runs(f func(cmd *cobra.Command, args []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		a.started, a.running, a.fitting.wanted = true, cmd, wantsFit(cmd)
		return f(cmd, args)
	}
}

// ParentCommand returns a command that only has subcommands. Without one it lists them, and fails.
func (a *App) ParentCommand(use, short string, members ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  OnlySubcommands,
		RunE: a.Runs(func(cmd *cobra.Command, _ []string) error {
			var list strings.Builder
			for _, sub := range cmd.Commands() {
				if sub.IsAvailableCommand() {
					fmt.Fprintf(&list, "\n  %-*s %s", sub.NamePadding(), sub.Name(), sub.Short)
				}
			}
			return Usagef("%s needs a subcommand:%s", cmd.CommandPath(), &list)
		}),
	}
	c.AddCommand(members...)
	return c
}

// OnlySubcommands rejects unknown subcommands and suggests similar ones.
func OnlySubcommands(cmd *cobra.Command, args []string) error {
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

// The sections of lockstep --help.
const (
	SectionRun     = "run"
	SectionUse     = "use"
	SectionOperate = "operate"
)

// InSection puts commands into a section of lockstep --help, and returns them.
func InSection(section string, commands ...*cobra.Command) []*cobra.Command {
	for _, c := range commands {
		c.GroupID = section
	}
	return commands
}

// Version returns the version of the program, with that of Go and the platform.
func Version() string {
	return fmt.Sprintf("%s (%s, %s/%s)", version.String(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}
