package workload

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/placement"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/rollout"
	"lockstep/router/node/timing"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

const (
	// rolloutEvery is how often a primary asks the holders while a rollout is under way.
	rolloutEvery = 50 * time.Millisecond
	// rolloutLines and maxFailureText (per line) limit the output that a failed rollout keeps in the
	// catalog, and maxRolloutWhy its reason.
	rolloutLines  = 20
	maxRolloutWhy = 2000
)

// driveRollouts starts a driver for each rollout that is under way in a group that this node leads.
func (wl *Runner) driveRollouts() {
	for _, t := range wl.Catalog.Current().Tasks {
		if wl.drives(t) == nil {
			continue
		}
		if _, driven := wl.driving.LoadOrStore(t.Name, true); !driven {
			wl.Self.Go(func() {
				wl.drive(t.Name)
				wl.driving.Delete(t.Name)
				wl.Wake() // another may have begun just now
			})
		}
	}
}

// drives returns the replica of a task's group, if this node must drive the task's rollout.
func (wl *Runner) drives(t catalog.Task) *replica.Replica {
	if t.Rollout == nil || !t.Rollout.Underway() || wl.Self.Draining.Load() {
		return nil
	}
	return wl.led(t.Group)
}

// led returns the replica of a group that this node leads, or nil.
func (wl *Runner) led(group string) *replica.Replica {
	if c := wl.Replicas.Get(group); c != nil && c.Log != nil && c.Log.IsLeader() && c.Orderer() != nil {
		return c
	}
	return nil
}

// drive takes the steps of a task's rollout until it ends, or another node leads the group.
func (wl *Runner) drive(name string) {
	for watching := wl.now(); wl.Self.Ctx.Err() == nil; process.Sleep(wl.Self.Ctx, rolloutEvery) {
		cat := wl.Catalog.Current()
		row, _ := cat.Task(name)
		c := wl.drives(row)
		if c == nil {
			return
		}
		if err := wl.stepRollout(cat, row, c, watching); err != nil {
			wl.Self.Log.Debug("a rollout's step was not taken; retrying", "task", name, "reason", err)
		}
	}
}

func (wl *Runner) stepRollout(cat *catalog.Catalog, row catalog.Task, c *replica.Replica, watching time.Time) error {
	ctx, cancel := context.WithTimeout(wl.Self.Ctx, timing.CatalogWait)
	defer cancel()
	view, err := wl.viewOf(ctx, cat, row, c)
	if err != nil {
		return err
	}
	view.Now, view.Watching = wl.now(), watching
	next := row.Rollout.Next(view)
	if next.HasFailed() && !row.Rollout.HasFailed() {
		next.Output = wl.failedOutput(ctx, cat, row, next.Node)
	}
	next.Why = catalog.Truncate(next.Why, maxRolloutWhy)
	before, _ := row.Rollout.Encode() // it fails only if the next one does
	text, err := next.Encode()
	if err != nil || text == before {
		return err
	}
	shown := next.Shown()
	tx := transaction{
		Steps: []step{{"update": step{"table": "tasks", "key": []string{"params.name"}, "set": step{
			"rollout": "params.rollout", "definition": "params.definition", "version": "params.version",
		}}}},
		Params: map[string]any{"name": row.Name, "rollout": text, "definition": shown.Document, "version": shown.Number},
	}
	action := endOf(row, &next)
	if action != nil {
		wl.audit(&tx, *action)
	}
	if _, err = wl.executeUnchanged(ctx, cat, row.Name, tx); err == nil && action != nil {
		wl.Self.Log.Info(action.Action, "group", row.Group, "task", row.Name, "detail", action.Detail)
	}
	wl.Catalog.Refresh()
	return err
}

// endOf returns the audit log's entry for a step, or nil. It lacks the reason for a failure, which
// may quote the program's output.
func endOf(row catalog.Task, next *rollout.Rollout) *api.Action {
	a := &api.Action{Status: http.StatusOK, Group: row.Group, Caller: next.By, Token: next.Token, Detail: next.Summary()}
	switch {
	case next.Status == row.Rollout.Status:
		return nil
	case next.Status == api.RolloutDone:
		a.Action = "rollout done"
	case row.Rollout.HasFailed():
		a.Action = "rollout returned"
	default:
		a.Action, a.Status = "rollout failed", http.StatusUnprocessableEntity
	}
	return a
}

// viewOf collects what the next step depends on.
func (wl *Runner) viewOf(ctx context.Context, cat *catalog.Catalog, row catalog.Task, c *replica.Replica) (view rollout.View, err error) {
	in, err := wl.Placer.TaskInput(row.Group, row.Name)
	if err != nil {
		return view, err
	}
	decision, now := wl.Placer.PolicySet().Decide(&in), c.State.Tasks()
	prospect := wl.Placer.ProspectOf(cat, in, row.Rollout.To.Number)
	view.Vacant, view.Impossible = decision.Reason(), prospect.Impossible
	var holders []txlog.NodeID
	for i, decided := range decision.Slots {
		s := rollout.Slot{Name: placement.SlotName(row.Name, i)}
		t, _ := now.Find(s.Name)
		if t.Holder != 0 {
			s.Node, s.Epoch = cat.NodeName(txlog.NodeID(t.Holder)), t.Epoch
			s.Leaving = slices.Contains(prospect.Leaving, s.Node)
		} else if decided.Node == "" {
			continue
		}
		view.Slots, holders = append(view.Slots, s), append(holders, txlog.NodeID(t.Holder))
	}
	ctx, cancel := context.WithTimeout(ctx, taskStateWait)
	defer cancel()
	var asking sync.WaitGroup
	for i, holder := range holders {
		if holder == 0 {
			continue
		}
		asking.Go(func() {
			var states []tasks.State
			if holder == wl.Self.ID {
				states = wl.statesAfter(row.Revision)
			} else if wl.Remote.AskNode(ctx, holder, remote.Question{Op: "states", After: &row.Revision}, &states) != nil {
				return // the rollout says that it waits for this node
			}
			view.Slots[i].State = executionOf(states, row.Group, view.Slots[i].Epoch)
		})
	}
	asking.Wait()
	return view, nil
}

// statesAfter returns no states until the runner knows a revision of the catalog. Otherwise a slot
// could look as if it had returned to a version that it is only about to leave.
func (wl *Runner) statesAfter(revision uint64) []tasks.State {
	if wl.holding.Load() < revision {
		return nil
	}
	return wl.states()
}

// failedOutput returns the last lines of the version on trial, if its holder answers.
func (wl *Runner) failedOutput(ctx context.Context, cat *catalog.Catalog, row catalog.Task, node string) (out []string) {
	ctx, cancel := context.WithTimeout(ctx, taskStateWait)
	defer cancel()
	holder, ok := cat.NodeNamed(node)
	if !ok || row.Rollout.Slot == "" {
		return nil
	}
	lines, _ := wl.outputAt(ctx, holder.ID, tasks.Key{Group: row.Group, Task: row.Rollout.Slot})
	for _, l := range slices.Backward(lines) {
		if l.Version == row.Rollout.To.Number && len(out) < rolloutLines {
			out = append(out, catalog.Truncate(l.Text, maxFailureText))
		}
	}
	slices.Reverse(out)
	return out
}
