package rolling

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/tasks"
)

// holders counts the healthy holders of a group's tasks that have several. A task with one holder is
// left out: each move interrupts it, however long the run waits between them.
type holders map[string]int

func holdersIn(ctx context.Context, c Cluster, group string) (holders, error) {
	_, doc, err := c.Tasks(ctx, group)
	if err != nil {
		return nil, err
	}
	var list struct{ Tasks []api.TaskStatus }
	if err := cli.DecodeAnswer(doc, &list); err != nil {
		return nil, err
	}
	counts := holders{}
	for _, t := range list.Tasks {
		if t.Definition == nil {
			continue
		}
		counts[t.Task] = 0
		for _, h := range t.Holders {
			switch e := h.Execution; {
			case e == nil:
			case e.Phase == tasks.PhaseFinished, e.Phase == tasks.PhaseRunning && (t.Health == nil || e.Health == "healthy"):
				counts[t.Task]++
			}
		}
	}
	return counts, nil
}

// countHolders notes the holders in a node's groups, before its drain takes some away.
func (r *Run) countHolders(ctx context.Context, v *view, node string) error {
	for _, g := range v.Groups {
		if g.copyOn(node) == nil {
			continue
		}
		err := r.until(ctx, "listing the tasks of "+g.Name, r.StepTimeout, func(ctx context.Context) (err error) {
			r.holders[g.Name], err = holdersIn(ctx, r.Cluster, g.Name)
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// awaitHolders waits until the tasks have as many healthy holders as were counted. A node may restart
// faster than an application starts, so without this all holders could be starting at once.
func (r *Run) awaitHolders(ctx context.Context) error {
	for _, group := range slices.Sorted(maps.Keys(r.holders)) {
		before := r.holders[group]
		if len(before) == 0 {
			continue
		}
		err := r.until(ctx, "waiting for the tasks of "+group, r.StepTimeout, func(ctx context.Context) error {
			now, err := holdersIn(ctx, r.Cluster, group)
			for _, task := range slices.Sorted(maps.Keys(now)) {
				if now[task] < before[task] {
					return fmt.Errorf("healthy holders of task %s: %d, and %d before; lockstep task get %s says why", task, now[task], before[task], task)
				}
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
