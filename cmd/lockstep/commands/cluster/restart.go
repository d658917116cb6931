package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/rolling"
)

// defaultStepTimeout allows for installing a package, or for rebooting a machine.
const defaultStepTimeout = 10 * time.Minute

const restartHelp = `Restart all nodes, or the named ones, one at a time. For each node: wait until every group
and the catalog can do without it, drain it, run the command, wait until it runs in a new
process and has caught up, undrain it, and wait until tasks with several holders are as healthy
as before. At the end, compare the copies. A node that was drained before stays drained.
The primaries spread again by themselves, half a minute after the last node.

No shell runs the command. Spaces separate its words, and quotes keep them together. {node}
is the node's name, and {host} the host of its HTTP address. The command also gets them as
RESTART_NODE and RESTART_HOST.

The restart stops at the first problem. Repeat the command to continue, on any machine:
the nodes have their progress in the label ` + rolling.Label + `.

Exit codes: 0 done, 1 refused or the command failed, 3 out of time or interrupted.`

// restartFlags are the flags of cluster restart that are not part of its rolling.Run.
type restartFlags struct {
	conn           cli.Connection
	form           cli.Format
	line           string
	dryRun, cancel bool
}

func clusterRestart(a *cli.App) *cobra.Command {
	var (
		f   restartFlags
		run rolling.Run
	)
	c := &cobra.Command{
		Use:   "restart [NODE…] --exec COMMAND",
		Short: "Restart or upgrade the nodes, one at a time",
		Long:  restartHelp,
		Example: `  lockstep cluster restart --exec 'ssh {node} sudo systemctl restart lockstep'
  lockstep cluster restart n4 n5 --exec './upgrade.sh {host}' --dry-run`,
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			run.Nodes = args
			if err := f.complete(&run); err != nil {
				return err
			}
			cl, err := f.conn.Client()
			if err != nil {
				return err
			}
			defer cl.Close()
			run.Cluster, run.AnswerTimeout = cl, f.conn.Timeout
			ctx, stop := cli.UntilSignal(cmd.Context())
			defer stop()
			return f.restart(ctx, a, &run)
		}),
	}
	f.conn.AddFlags(c)
	f.form.AddFlag(c)
	flags := c.Flags()
	flags.StringVar(&f.line, "exec", "", "the `COMMAND` that restarts {node}")
	flags.BoolVar(&f.dryRun, "dry-run", false, "show the nodes and their commands, and change nothing")
	flags.DurationVar(&run.StepTimeout, "step-timeout", defaultStepTimeout, "how long each step may take, including the command")
	flags.BoolVar(&run.AllowDowntime, "allow-downtime", false, "accept that groups with one or two copies stop while their node restarts")
	flags.BoolVar(&run.Continue, "continue", false, "continue an unfinished restart that had another command, or is older than a day")
	flags.BoolVar(&run.Again, "again", false, "also restart the nodes that an unfinished restart has done, for example to downgrade them")
	flags.BoolVar(&f.cancel, "cancel", false, "end an unfinished restart, and undrain the node that it has drained")
	c.MarkFlagsMutuallyExclusive("continue", "again")
	for _, other := range []string{"exec", "dry-run", "allow-downtime", "continue", "again", "output"} {
		c.MarkFlagsMutuallyExclusive("cancel", other)
	}
	return c
}

// complete checks the command line, and gives the run its command.
func (f *restartFlags) complete(run *rolling.Run) (err error) {
	switch {
	case run.StepTimeout <= 0:
		return cli.Usagef("--step-timeout: must be positive, for example 10m")
	case f.cancel && len(run.Nodes) > 0:
		return cli.Usagef("--cancel ends the whole restart: name no nodes")
	case f.cancel:
		return nil
	}
	if run.Command, err = rolling.ParseCommand(f.line); err != nil {
		return cli.Usagef("--exec: %w", err)
	}
	return nil
}

func (f *restartFlags) restart(ctx context.Context, a *cli.App, run *rolling.Run) error {
	showSteps(a, run)
	if f.cancel {
		return run.Cancel(ctx)
	}
	turns, err := run.Plan(ctx)
	if err != nil {
		return err
	}
	for _, t := range turns {
		if _, err := exec.LookPath(t.Command[0]); err != nil { // before a node is drained for it
			return cli.Usagef("--exec: %w", err)
		}
	}
	if f.dryRun {
		return a.ShowValue(f.form, map[string]any{"nodes": turns}, func(w io.Writer) error { return turnsTable(w, turns) })
	}
	guard, err := cli.StartGuard()
	if err != nil {
		return err
	}
	defer guard.Close()
	run.Exec = func(ctx context.Context, call rolling.Call) error {
		cmd := exec.CommandContext(ctx, call.Words[0], call.Words[1:]...)
		// The command gets the terminal itself, so that ssh and sudo can ask for a password.
		cmd.Stdout, cmd.Stderr, cmd.Env = cli.Unescaped(a.Err), cli.Unescaped(a.Err), append(f.conn.Environment(), call.Env...)
		if cli.IsInteractive(a.In) {
			cmd.Stdin = a.In
		}
		return guard.Run(cmd)
	}
	again := run.Again
	out, err := run.Restart(ctx, turns)
	if err != nil {
		return withWayOn(err, run.Left(), again)
	}
	return a.ShowValue(f.form, out, func(w io.Writer) error { return outcomeTable(w, out) })
}

// showSteps prints a line for each step, and shows what a step waits for.
func showSteps(a *cli.App, run *rolling.Run) {
	run.Say = func(text string) { fmt.Fprintln(a.Err, cli.Plain(text)) }
	var (
		reason atomic.Value
		stop   func()
	)
	run.Waiting = func(text string) {
		if text != "" {
			reason.Store(text)
		}
		switch {
		case text != "" && stop == nil:
			stop = a.LoggedProgress(func() string { return reason.Load().(string) }, run.Say)
		case text == "" && stop != nil:
			stop()
			stop = nil
		}
	}
}

// withWayOn adds the state of a restart that has stopped, and how to continue it.
func withWayOn(err error, left string, again bool) error {
	if errors.Is(err, rolling.ErrTakenOver) || errors.Is(err, rolling.ErrCancelled) {
		return err
	}
	if left == "" {
		return fmt.Errorf("%w\nNo node was restarted. Repeat the command when this is solved", err)
	}
	repeat := "repeat the command"
	if again {
		repeat += " without --again"
	}
	return fmt.Errorf("%w\n%s\nTo continue: %s. Add --continue if you change --exec. If the node in --server is down, name another.\nTo give up:  lockstep cluster restart --cancel", err, left, repeat)
}

func turnsTable(w io.Writer, turns []rolling.Turn) error {
	table := cli.NewTable(w, "NODE", "VERSION", "COMMAND", "NOTE")
	for _, t := range turns {
		command := cli.CommandLine(t.Command...)
		var notes []string
		if t.Done {
			command, notes = "", append(notes, "was restarted by the earlier run")
		}
		if t.Begun {
			notes = append(notes, "the earlier run stopped here")
		}
		if t.StaysDrained {
			notes = append(notes, "stays drained")
		}
		if len(t.Stops) > 0 {
			notes = append(notes, "stops "+strings.Join(t.Stops, ", "))
		}
		if t.Waits != "" {
			notes = append(notes, "must wait: "+t.Waits)
		}
		table.Add(t.Node, t.Version, command, strings.Join(notes, "; "))
	}
	return table.Write(w)
}

func outcomeTable(w io.Writer, out *rolling.Outcome) error {
	table := cli.NewTable(w, "NODE", "STATUS", "VERSION")
	for _, n := range out.Nodes {
		table.Add(n.Node, n.Status, n.Version)
	}
	if err := table.Write(w); err != nil {
		return err
	}
	if len(out.Verified) > 0 {
		fmt.Fprintf(w, "\nThe copies are equal in %s.\n", cli.Counted(len(out.Verified), "group"))
	}
	if slices.ContainsFunc(out.Nodes, func(n rolling.Restarted) bool { return n.Version != out.Nodes[0].Version }) {
		fmt.Fprintln(w, "\nThe nodes run different versions. To restart one again, name it.")
	}
	return nil
}
