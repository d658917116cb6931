package main

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

const runPollInterval = time.Second

func taskRun(a *app) *cobra.Command {
	var (
		f    taskFlags
		wait bool
	)
	c := &cobra.Command{
		Use:   "run (verify|backup) --group GROUP",
		Short: "Verify or back up a group now",
		Long: `Make the task's holder compare the group's copies (verify) or write a backup (backup).
If the task is already running, the command waits for that run.

Exit codes: 0 done, 1 failed or the copies differ, 3 not finished within --timeout. In
that case the run continues, and its result appears in lockstep task get.`,
		Example: `  lockstep task run verify --group bank
  lockstep task run backup --group bank --wait=false`,
		Args: cobra.ExactArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			if f.group == "" {
				return usagef("--group is missing: every group has its own verify and backup")
			}
			f.conn.needsMajority(cmd)
			ctx, cl, release, err := f.conn.open(cmd)
			if err != nil {
				return err
			}
			defer release()
			run, err := runTask(ctx, a, cl, f.group, args[0], wait)
			if err != nil {
				return err
			}
			if err := a.show(f.form, run.Raw, func(w io.Writer) error { return runSheet(w, run) }); err != nil {
				return err
			}
			return runError(run, wait)
		}),
	}
	f.add(c, "the `GROUP`")
	c.Flags().BoolVar(&wait, "wait", true, "wait until it has ended")
	return c
}

// runTask starts a run and shows progress if it waits.
func runTask(ctx context.Context, a *app, cl *client.Client, group, name string, wait bool) (*client.TaskRun, error) {
	if !wait {
		return cl.RunTask(ctx, group, name, false)
	}
	pollCtx, stop := context.WithCancel(ctx)
	defer stop()
	progress := make(chan string, 1)
	go pollRun(pollCtx, cl, group, name, progress)
	text := name + " of " + group
	line := text
	defer a.progress(func() string {
		select {
		case detail := <-progress:
			line = text + ": " + detail
		default:
		}
		return line
	})()
	return cl.RunTask(ctx, group, name, true)
}

// pollRun polls the progress of the latest run.
func pollRun(ctx context.Context, cl *client.Client, group, name string, progress chan<- string) {
	tick := time.NewTicker(runPollInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		t, err := cl.Task(ctx, group, name)
		if err != nil || len(t.Runs) == 0 || t.Runs[0].Detail == "" {
			continue
		}
		select {
		case progress <- t.Runs[0].Detail:
		default:
		}
	}
}

// runError turns a run into an exit code.
func runError(r *client.TaskRun, wait bool) error {
	switch {
	case r.Status == "running" && wait:
		return exit(exitUnavailable, fmt.Errorf("the run has not ended yet: lockstep task get %s --group %s", r.Task, r.Group))
	case r.Status == "failed" || r.Status == "interrupted":
		return exit(exitRefused, fmt.Errorf("%s of %s: %s", r.Task, r.Group, r.Detail))
	}
	return nil
}

func runSheet(w io.Writer, r *client.TaskRun) error {
	t := &table{}
	t.add("task", r.Task)
	t.add("group", r.Group)
	t.add("node", r.Node)
	t.add("status", r.Status)
	t.add("started", r.Started.UTC().Format(time.RFC3339))
	if !r.Ended.IsZero() {
		t.add("took", r.Ended.Sub(r.Started).Round(time.Millisecond))
	}
	if r.Detail != "" {
		t.add("detail", r.Detail)
	}
	names, values := members(r.Result)
	for i, name := range names {
		t.add(name, cell(values[i]))
	}
	return t.write(w)
}

// runTable shows the last runs, the newest first.
func runTable(w io.Writer, runs []client.TaskRun) error {
	if len(runs) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := newTable(w, "RUN", "NODE", "BY", "STARTED", "TOOK", "STATUS", "DETAIL")
	for _, r := range runs {
		took := ""
		if !r.Ended.IsZero() {
			took = r.Ended.Sub(r.Started).Round(time.Millisecond).String()
		}
		t.add(r.ID, r.Node, r.By, r.Started.UTC().Format(time.RFC3339), took, r.Status, r.Detail)
	}
	return t.write(w)
}
