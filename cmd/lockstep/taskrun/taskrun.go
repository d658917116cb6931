package taskrun

import (
	"context"
	"fmt"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const pollInterval = time.Second

// Run starts a run and shows progress if it waits.
func Run(ctx context.Context, a *cli.App, cl *client.Client, group, name string, wait bool) (*client.TaskRun, error) {
	if !wait {
		return cl.RunTask(ctx, group, name, false)
	}
	pollCtx, stop := context.WithCancel(ctx)
	defer stop()
	progress := make(chan string, 1)
	go poll(pollCtx, cl, group, name, progress)
	text := name + " of " + group
	line := text
	defer a.Progress(func() string {
		select {
		case detail := <-progress:
			line = text + ": " + detail
		default:
		}
		return line
	})()
	return cl.RunTask(ctx, group, name, true)
}

// poll polls the progress of the latest run.
func poll(ctx context.Context, cl *client.Client, group, name string, progress chan<- string) {
	tick := time.NewTicker(pollInterval)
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

// Error returns an error, with its exit code, if the run failed or was awaited in vain.
func Error(r *client.TaskRun, wait bool) error {
	switch {
	case r.Status == "running" && wait:
		return cli.Exit(cli.ExitUnavailable, fmt.Errorf("the run has not ended yet: lockstep task get %s --group %s", r.Task, r.Group))
	case r.Status == "failed" || r.Status == "interrupted":
		return cli.Exit(cli.ExitRefused, fmt.Errorf("%s of %s: %s", r.Task, r.Group, r.Detail))
	}
	return nil
}
