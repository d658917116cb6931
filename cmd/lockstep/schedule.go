package main

import (
	"context"
	"encoding/json"
	"io"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

func scheduleCommand(a *app) *cobra.Command {
	c := a.parentCommand("schedule", "Show, pause and resume a group's schedules and other timers",
		scheduleList(a), scheduleGet(a), schedulePause(a), scheduleResume(a), scheduleRetry(a))
	c.SuggestFor = []string{"timer", "timers", "cron"}
	return c
}

// timersCommand returns a command with the arguments GROUP [NAME]. It calls one if there is a name,
// and otherwise all. Then it shows their answer.
func timersCommand(a *app, c *cobra.Command,
	all func(*client.Timers, context.Context) (client.TimersInfo, error),
	one func(*client.Timers, context.Context, string) (client.ScheduleInfo, error),
) *cobra.Command {
	var show func(io.Writer) error
	return a.requestCommand(c, request{
		what: fixedText("waiting for the group"),
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			if len(args) == 1 {
				info, err := all(cl.Timers(args[0]), ctx)
				show = func(w io.Writer) error { return timersTable(w, args[0], &info) }
				return info.Raw, err
			}
			if args[1] == "" {
				return nil, usagef("the name of the schedule is empty")
			}
			info, err := one(cl.Timers(args[0]), ctx, args[1])
			show = func(w io.Writer) error { return scheduleTable(w, args[0], &info) }
			return info.Raw, err
		},
		table: func(w io.Writer, _ json.RawMessage) error { return show(w) },
	})
}

func scheduleList(a *app) *cobra.Command {
	return timersCommand(a, &cobra.Command{
		Use:     "list GROUP",
		Short:   "List schedules with their last and next runs, and count the other timers",
		Example: `  lockstep schedule list shop`,
		Args:    cobra.ExactArgs(1),
	}, (*client.Timers).Info, nil)
}

func scheduleGet(a *app) *cobra.Command {
	return timersCommand(a, &cobra.Command{
		Use:     "get GROUP NAME",
		Short:   "Show a schedule and its last runs",
		Example: `  lockstep schedule get bank interest`,
		Args:    cobra.ExactArgs(2),
	}, nil, (*client.Timers).Schedule)
}

func schedulePause(a *app) *cobra.Command {
	return timersCommand(a, &cobra.Command{
		Use:   "pause GROUP [NAME]",
		Short: "Stop a schedule, or all schedules and delayed calls",
		Long: `Stop a schedule. Without a name, stop all schedules and delayed calls of the group,
and the removal of its expired files and messages. Rows still expire.`,
		Example: `  lockstep schedule pause bank interest
  lockstep schedule pause bank`,
		Args: cobra.RangeArgs(1, 2),
	}, (*client.Timers).Pause, (*client.Timers).PauseSchedule)
}

func scheduleResume(a *app) *cobra.Command {
	var skip bool
	c := timersCommand(a, &cobra.Command{
		Use:   "resume GROUP [NAME]",
		Short: "Continue a schedule, or all schedules and delayed calls",
		Long: `End the pause of a schedule. Without a name, end the pause of all schedules and delayed
calls, with which a forked or restored group begins. A schedule that was paused by its
name stays paused then.

Runs that became due meanwhile are made or skipped, as the schedule's field missed says.
Delayed calls that are overdue always run at once, and expired files and messages are removed.`,
		Example: `  lockstep schedule resume bank interest
  lockstep schedule resume bank --skip-missed`,
		Args: cobra.RangeArgs(1, 2),
	}, func(t *client.Timers, ctx context.Context) (client.TimersInfo, error) {
		return t.Resume(ctx, skip)
	}, func(t *client.Timers, ctx context.Context, name string) (client.ScheduleInfo, error) {
		return t.ResumeSchedule(ctx, name, skip)
	})
	c.Flags().BoolVar(&skip, "skip-missed", false, "make none of the runs of schedules that are due by now")
	return c
}

func scheduleRetry(a *app) *cobra.Command {
	return timersCommand(a, &cobra.Command{
		Use:     "retry GROUP NAME",
		Short:   "Try the last run of a schedule again, if it has failed",
		Example: `  lockstep schedule retry bank interest`,
		Args:    cobra.ExactArgs(2),
	}, nil, (*client.Timers).RetrySchedule)
}
