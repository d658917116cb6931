package configuration

import (
	"context"
	"fmt"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/api"
	"lockstep/router/client"
)

// warnOfPauses names the pauses that belong to no file of their own: those of the cluster, of timers and of schedules.
func (e *Exported) warnOfPauses(ctx context.Context, c *cluster) error {
	restore, err := command.Decode[api.ClusterRestore](c.cl.ClusterRestore(ctx))
	if err != nil && !client.HasCode(err, "not_found") { // older nodes lack the route
		return fmt.Errorf("reading whether the cluster is paused: %w", err)
	}
	if restore.Status == api.Paused || restore.Status == api.Restoring {
		e.warnf("the cluster is paused since its restore, but its tasks, push, timers, mirrors and backups will run where these files create them")
	}
	for _, o := range c.objects.sorted() {
		if o.Kind != kindSchema {
			continue
		}
		timers, err := c.cl.Timers(o.Name).Info(ctx)
		if err != nil && !client.HasCode(err, "not_found") { // older nodes lack the route
			return fmt.Errorf("reading the timers of %s: %w", o.Name, err)
		}
		e.warnOfTimers(o.Name, &timers)
	}
	return nil
}

func (e *Exported) warnOfTimers(group string, timers *client.TimersInfo) {
	if timers.Paused {
		e.warnf("the timers of %s are paused, but where its files create the group, "+
			"schedules and delayed calls will run, and files and messages will expire", group)
	}
	for _, s := range timers.Schedules {
		if s.Paused || timers.Paused {
			pause := cli.CommandLine("lockstep", "schedule", "pause", group, s.Name)
			e.warnf("the schedule %s of %s is paused, but it will run where its file creates it; to pause it there: %s", s.Name, group, pause)
		}
	}
}
