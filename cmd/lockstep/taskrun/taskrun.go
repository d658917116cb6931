package taskrun

import (
	"context"
	"fmt"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// Run starts a run and shows progress if it waits.
func Run(ctx context.Context, a *cli.App, cl *client.Client, group, name string, wait bool) (*client.TaskRun, error) {
	if !wait {
		return cl.RunTask(ctx, group, name, false)
	}
	detail := "" // stays if a poll fails
	stop := a.PolledProgress(ctx, name+" of "+group, func(ctx context.Context) string {
		if t, err := cl.Task(ctx, group, name); err == nil && len(t.Runs) > 0 && t.Runs[0].Detail != "" {
			detail = t.Runs[0].Detail
		}
		return detail
	})
	defer stop()
	return cl.RunTask(ctx, group, name, true)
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
