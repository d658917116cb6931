package placement

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const rolloutExitCodes = `Exit codes: 0 all holders run the version, 1 it was refused, has failed or was replaced,
3 no answer, interrupted, or not done within --timeout. The rollout then goes on.`

// rolloutFlags are shared by the commands that begin a rollout.
type rolloutFlags struct {
	taskFlags
	wait bool
}

func (f *rolloutFlags) add(cmd *cobra.Command, group string) {
	f.taskFlags.add(cmd, group)
	cmd.Flags().BoolVar(&f.wait, "wait", true, "wait until the version has passed or failed")
	cmd.Flags().Lookup("timeout").Usage = "how long to wait for an answer; if you give it, also for the whole command"
}

// runs gives run a client, and a context that ends at a signal. Uploads and rollouts can take any
// time, so only an explicit --timeout limits them.
func (f *taskFlags) runs(a *cli.App, run func(context.Context, *client.Client, []string) error) func(*cobra.Command, []string) error {
	return a.Runs(func(cmd *cobra.Command, args []string) error {
		cl, err := f.conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		ctx, cancel := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
		defer cancel()
		context.AfterFunc(ctx, cancel) // a second signal ends the program, also while it reads a file
		if cmd.Flags().Changed("timeout") {
			ctx, cancel = context.WithTimeout(ctx, f.conn.Timeout)
			defer cancel()
		}
		return run(ctx, cl, args)
	})
}

// formerTask is a task before a change. Both fields are nil if there is none.
type formerTask struct {
	task       *client.Task
	definition client.TaskDefinition
}

func readFormer(ctx context.Context, cl *client.Client, name string) (*formerTask, error) {
	t, err := cl.Task(ctx, "", name)
	if client.HasCode(err, "not_found") {
		return &formerTask{}, nil
	}
	if err != nil {
		return nil, err
	}
	d, err := t.Definition()
	return &formerTask{t, d}, err
}

// unchanged returns the condition that keeps a change from undoing somebody else's.
func (f *formerTask) unchanged() client.TaskOptions {
	if f.task == nil {
		return client.TaskOptions{IfAbsent: true}
	}
	return client.TaskOptions{IfMatch: f.task.ETag}
}

// notBegun explains why a rollout may not have begun.
func notBegun(ctx context.Context, name string, err error) error {
	switch {
	case ctx.Err() != nil:
		return cli.Exit(cli.ExitUnavailable, fmt.Errorf("%s before the cluster confirmed the version: see lockstep task get %s before you repeat the command", whyEnded(ctx), name))
	case client.HasCode(err, "changed"):
		return fmt.Errorf("the task %s has changed meanwhile: look at it with lockstep task get %[1]s, then repeat the command", name)
	}
	return err
}

func whyEnded(ctx context.Context) string {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return "--timeout has passed"
	}
	return "interrupted"
}

func logTo(a *cli.App) func(string) {
	return func(line string) { fmt.Fprintln(a.Err, cli.Plain(line)) }
}

// follow waits for a rollout unless --wait is off, and shows the result.
func (f *rolloutFlags) follow(ctx context.Context, a *cli.App, former *formerTask, d *client.Deployment) error {
	err := awaitRollout(ctx, a, d, f.wait)
	if _, failed := errors.AsType[*client.RolloutError](err); err != nil && !failed {
		return err
	}
	t, version := d.Task, client.ShortVersion(d.Version)
	return errors.Join(err, a.Show(f.form, t.Raw, func(w io.Writer) (shown error) {
		switch r, was := t.Rollout, former.task; {
		case err != nil:
		case !f.wait && r != nil && (r.Status != client.RolloutDone && r.To == d.Version || r.Status == client.RolloutReturning):
			_, shown = fmt.Fprintf(w, "the rollout of version %s has begun: lockstep task get %s shows it\n", version, t.Task)
		case was != nil && was.Deployed == d.Version && was.Rollout != nil && r != nil && was.Rollout.ID == r.ID && was.Rollout.Status == r.Status:
			_, shown = fmt.Fprintf(w, "%s already runs version %s\n", t.Task, version)
		default:
			_, shown = fmt.Fprintf(w, "%s runs version %s\n", t.Task, version)
		}
		return shown
	}))
}

// awaitRollout shows progress until a rollout has ended. Its error says what runs now. Without wait,
// it only reports a version that has failed or was replaced already.
func awaitRollout(ctx context.Context, a *cli.App, d *client.Deployment, wait bool) error {
	showWarnings(a, d.Task)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !wait {
		cancel()
	}
	var last atomic.Pointer[client.Task]
	last.Store(d.Task)
	stop := a.LoggedProgress(func() string { return "rollout: " + rolloutState(last.Load()) }, logTo(a))
	err := d.Await(ctx, last.Store)
	stop()
	goesOn := fmt.Sprintf("the rollout of version %s goes on: lockstep task get %s shows it", client.ShortVersion(d.Version), d.Task.Task)
	e, ended := errors.AsType[*client.RolloutError](err)
	switch {
	case err == nil || ended && e.Failed == nil:
		return err
	case ended:
		return &failedVersion{e, d.Task}
	case !wait:
		return nil
	case ctx.Err() != nil:
		return cli.Exit(cli.ExitUnavailable, fmt.Errorf("%s, but %s", whyEnded(ctx), goesOn))
	}
	return cli.Exit(cli.ExitUnavailable, fmt.Errorf("%w\n%s", err, goesOn))
}

// failedVersion adds a version's last output to its failure.
type failedVersion struct {
	*client.RolloutError
	task *client.Task
}

func (f *failedVersion) Unwrap() error { return f.RolloutError }

// Error escapes all that the program has written, so that it can't pass for our own lines.
func (f *failedVersion) Error() string {
	lines, r := []string{cli.Plain(f.RolloutError.Error())}, f.Failed
	if len(r.Output) > 0 {
		lines = append(lines, "Its last output:")
		for _, line := range r.Output {
			lines = append(lines, "  | "+cli.Plain(line))
		}
	}
	switch from := client.ShortVersion(r.From); {
	case f.task.Rollout == nil || f.task.Rollout.ID != r.ID:
		lines = append(lines, "The task has changed since then.")
	case r.Down != "":
		lines = append(lines, "The former version has returned, but doesn't stay up: "+cli.Plain(r.Down), "To see its output: lockstep task logs "+f.task.Task)
	case from == "" && f.task.Program == nil:
		lines = append(lines, "The task has its definition without a program again.")
	case from == "":
		lines = append(lines, "There is no former version, so the task runs nothing.")
	case r.Status == client.RolloutFailed:
		lines = append(lines, "The task has version "+from+" again.")
	default:
		lines = append(lines, "The task is returning to version "+from+".")
	}
	return strings.Join(lines, "\n")
}

// rolloutState describes a task's last rollout in one line.
func rolloutState(t *client.Task) string {
	r := t.Rollout
	if r == nil {
		return ""
	}
	text := client.ShortVersion(r.To)
	switch r.Status {
	case client.RolloutDone:
		return text + " is done"
	case client.RolloutRunning:
		text += " is rolling out"
		if len(t.Holders) > 1 {
			text += fmt.Sprintf(", %d of %d holders have passed", len(r.Passed), len(t.Holders))
		}
		if r.Node != "" {
			text += ", now on " + r.Node
		}
	default:
		if text += " has failed"; r.Node != "" {
			text += " on " + r.Node
		}
		if r.Status == client.RolloutReturning && r.From != "" {
			text += ", and " + client.ShortVersion(r.From) + " is returning"
		}
	}
	if r.Why != "" {
		text += ": " + r.Why
	}
	return text
}
