package placement

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/history"
	"lockstep/cmd/lockstep/taskrun"
	"lockstep/router/client"
)

// watchTime limits one long poll for the next assignment.
const watchTime = 20 * time.Second

// lookTime limits the look at earlier runs. A healthy cluster answers at once.
const lookTime = 2 * time.Second

func taskCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("task", "Define and deploy tasks, and show their holders",
		taskList(a), taskGet(a), taskApply(a), taskDeploy(a), taskVersions(a), taskRollback(a),
		taskDelete(a), taskWatch(a), taskRelease(a), taskRun(a), taskLogs(a))
}

// taskFlags are shared by the task commands.
type taskFlags struct {
	conn  cli.Connection
	form  cli.Format
	group string
}

func (f *taskFlags) add(cmd *cobra.Command, group string) {
	f.conn.AddFlags(cmd)
	f.form.AddFlag(cmd)
	cmd.Flags().StringVar(&f.group, "group", "", group)
}

const groupUsage = "the `GROUP`, for a push task or one that every group has (primary, verify, backup)"

func taskList(a *cli.App) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "list",
		Short: "List tasks with their holders and states",
		Args:  cobra.NoArgs,
		RunE: a.WithClient(&f.conn, "asking who holds which task", func(ctx context.Context, cl *client.Client, _ []string) error {
			list, raw, err := cl.Tasks(ctx, f.group)
			if err != nil {
				return err
			}
			return a.Show(f.form, raw, func(w io.Writer) error { return taskTable(w, list, time.Now()) })
		}),
	}
	f.add(c, "of this `GROUP` only")
	return c
}

func taskDelete(a *cli.App) *cobra.Command {
	var (
		conn    cli.Connection
		ifMatch string
	)
	c := &cobra.Command{
		Use:   "delete TASK",
		Short: "Delete a task and stop it on its holder",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&conn, "deleting the task", func(ctx context.Context, cl *client.Client, args []string) error {
			err := cl.DeleteTask(ctx, args[0], client.TaskOptions{IfMatch: ifMatch})
			if client.HasCode(err, "not_found") {
				return a.NothingToDo(err)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.Out, "task %s was deleted\n", cli.Plain(args[0]))
			return err
		}),
	}
	conn.AddFlags(c)
	c.Flags().StringVar(&ifMatch, "if-match", "", "only if its current version has this `ETAG`")
	a.Destroys(c, &conn, func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
		t, err := cl.Task(ctx, "", args[0])
		if err != nil {
			return nil
		}
		// The document itself may hold secrets, and standard error goes into logs.
		back := "To get it back, define it again: lockstep task apply"
		if version := provenVersion(t); version != "" {
			back = cli.Plain(fmt.Sprintf("To get it back: lockstep task rollback %s %s --group %s", t.Task, client.ShortVersion(version), t.Group))
		}
		return &cli.Destruction{Does: "deletes the task " + cli.Plain(args[0]), Name: args[0], Back: back}
	})
	return c
}

func taskWatch(a *cli.App) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "watch TASK",
		Short: "Print each new assignment until interrupted",
		Args:  cobra.ExactArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			cl, err := f.conn.Client()
			if err != nil {
				return err
			}
			defer cl.Close()
			ctx, cancel := cli.UntilSignal(cmd.Context())
			defer cancel()
			return watchTask(ctx, a, cl, &f, args[0])
		}),
	}
	f.add(c, groupUsage)
	return c
}

func watchTask(ctx context.Context, a *cli.App, cl *client.Client, f *taskFlags, name string) error {
	t, err := cl.Task(ctx, f.group, name)
	lastEpoch := uint64(0)
	for {
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if lastEpoch == 0 && len(t.History) > 1 {
			lastEpoch = t.History[len(t.History)-1].Epoch - 1 // start with the current assignment
		}
		for _, h := range t.History {
			if h.Epoch <= lastEpoch {
				continue
			}
			lastEpoch = h.Epoch
			if err := showAssignment(a, f.form, h); err != nil {
				return err
			}
		}
		pollCtx, done := context.WithTimeout(ctx, watchTime)
		t, err = cl.AwaitTask(pollCtx, f.group, name, lastEpoch)
		done()
	}
}

func showAssignment(a *cli.App, form cli.Format, h client.TaskAssignment) error {
	return a.ShowValue(form, h, func(w io.Writer) error {
		holder := orNobody(h.Holder)
		_, err := fmt.Fprintf(w, "%s  epoch %d  %s  %s  %s\n", h.Since.UTC().Format(time.RFC3339), h.Epoch, cli.Plain(holder), h.Reason, cli.Plain(h.Why))
		return err
	})
}

func taskRelease(a *cli.App) *cobra.Command {
	var (
		f     taskFlags
		epoch uint64
		wait  bool
	)
	c := &cobra.Command{
		Use:   "release TASK",
		Short: "Release a task so that it is reassigned",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&f.conn, "releasing the task", func(ctx context.Context, cl *client.Client, args []string) error {
			if epoch == 0 {
				t, err := cl.Task(ctx, f.group, args[0])
				if err != nil {
					return err
				}
				if t.Holder == "" {
					return showTask(a, f.form, t)
				}
				epoch = t.Epoch
			}
			t, err := cl.ReleaseTask(ctx, f.group, args[0], epoch)
			for err == nil && wait && t.Status != "assigned" {
				t, err = cl.AwaitTask(ctx, f.group, args[0], t.Epoch)
				if err == nil && ctx.Err() != nil {
					return cli.Exit(cli.ExitUnavailable, fmt.Errorf("the task was released, but nobody holds it yet: lockstep task get %s --group %s", args[0], t.Group))
				}
			}
			if err != nil {
				return err
			}
			return showTask(a, f.form, t)
		}),
	}
	f.add(c, groupUsage)
	c.Flags().Uint64Var(&epoch, "epoch", 0, "only if it is held under this `EPOCH` (default: any epoch)")
	c.Flags().BoolVar(&wait, "wait", false, "wait until a node holds it again")
	return c
}

func taskLogs(a *cli.App) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "logs TASK",
		Short: "Show the recent output of a task's command",
		Long:  "Show the recent output of a task's command on its current or last holder.\nIf it has several holders, use TASK#2, TASK#3 and so on for the others.",
		Args:  cobra.ExactArgs(1),
		RunE: a.WithClient(&f.conn, "asking the holder", func(ctx context.Context, cl *client.Client, args []string) error {
			logs, err := cl.TaskLogs(ctx, f.group, args[0])
			if err != nil {
				return err
			}
			return a.Show(f.form, logs.Raw, func(w io.Writer) error {
				for _, l := range logs.Lines {
					if _, err := fmt.Fprintf(w, "%s  %s\n", l.Time.UTC().Format("15:04:05.000"), cli.Plain(l.Text)); err != nil {
						return err
					}
				}
				return nil
			})
		}),
	}
	f.add(c, groupUsage)
	return c
}

func taskRun(a *cli.App) *cobra.Command {
	var (
		f    taskFlags
		wait bool
	)
	c := &cobra.Command{
		Use:   "run (verify|backup) --group GROUP",
		Short: "Verify or back up a group now",
		Long: `Make the task's holder compare the group's copies (verify) or write a backup (backup).
If a scheduled run is under way, another follows it, so that your last writes are covered.
If a requested run is under way, the command waits for that one, and warns.

Exit codes: 0 done, 1 failed or the copies differ, 3 not finished within --timeout. In
that case the run continues, and its result appears in lockstep task get.`,
		Example: `  lockstep task run verify --group bank
  lockstep task run backup --group bank --wait=false`,
		Args: cobra.ExactArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if f.group == "" {
				return cli.Usagef("--group is missing: every group has its own verify and backup")
			}
			f.conn.NeedsMajority(cmd)
			ctx, cl, release, err := f.conn.Open(cmd)
			if err != nil {
				return err
			}
			defer release()
			run, err := freshRun(ctx, a, cl, f.group, args[0], wait)
			if err != nil {
				return err
			}
			if err := a.Show(f.form, run.Raw, func(w io.Writer) error { return runSheet(w, run) }); err != nil {
				return err
			}
			if args[0] == "backup" && run.Status == "done" {
				history.NoteBackup(ctx, a.Err, cl, f.group)
			}
			return taskrun.Error(run, wait)
		}),
	}
	f.add(c, "the `GROUP`")
	c.Flags().BoolVar(&wait, "wait", true, "wait until it has ended")
	return c
}

// freshRun makes a run that begins after this call, or warns. It accepts a run that somebody has
// requested, because a script that repeats the command after each timeout would otherwise never end.
func freshRun(ctx context.Context, a *cli.App, cl *client.Client, group, name string, wait bool) (*client.TaskRun, error) {
	var earlier []client.TaskRun
	// A failure here must not prevent a backup, which needs only one copy.
	soon, cancel := context.WithTimeout(ctx, lookTime)
	if t, err := cl.Task(soon, group, name); err == nil {
		earlier = t.Runs
	}
	cancel()
	run, err := taskrun.Run(ctx, a, cl, group, name, wait)
	if err != nil {
		return nil, err
	}
	switch i := slices.IndexFunc(earlier, func(r client.TaskRun) bool { return r.ID == run.ID }); {
	case i < 0:
	case wait && run.Status != "running" && earlier[i].By == "schedule":
		return taskrun.Run(ctx, a, cl, group, name, wait)
	default:
		fmt.Fprintln(a.Err, "lockstep: warning: this run began before the command, so it may not cover your last writes; for those, repeat the command after the run has ended")
	}
	return run, nil
}

// explainUnknownFlag is for commands that take a program's arguments.
func explainUnknownFlag(_ *cobra.Command, err error) error {
	if _, unknown := errors.AsType[*pflag.NotExistError](err); unknown {
		return fmt.Errorf("%w: if it is for the program, put -- before the program's arguments", err)
	}
	return err
}
