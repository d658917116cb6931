package workload

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/placement"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/rollout"
	"lockstep/router/node/timing"
	"lockstep/router/tasks"
	"lockstep/router/tasks/programs"
	"lockstep/txlog"
)

const (
	// rolloutEvery is how often a primary asks the holders while a rollout is under way.
	rolloutEvery = 50 * time.Millisecond
	// downEvery takes its place when the rollout has ended with slots that are down. That can last for days.
	downEvery = time.Second
	// rolloutLines and maxFailureText (per line) limit the output that a failed rollout keeps in the
	// catalog, and maxRolloutWhy its reason.
	rolloutLines  = 20
	maxRolloutWhy = 2000
)

// deploymentWork drives the rollouts of the groups that this node leads, and keeps deployed programs ready.
type deploymentWork struct {
	wl      *Runner
	driving sync.Map // the names of the tasks whose rollouts have a driver here
	store   *programs.Store
	report  atomic.Pointer[programs.Report]
}

func (w *deploymentWork) subject() subject.Subject {
	return subject.Subject{
		Name: "deployments", Since: engine.FormatGuards,
		Questions: subject.Questions{
			"versions": w.wl.withReplica(func(ctx context.Context, _ *replica.Replica, q remote.Question) (any, error) {
				return w.wl.TaskVersions(ctx, q.Group, q.Task)
			}),
			"store_version": w.wl.withReplica(func(ctx context.Context, _ *replica.Replica, q remote.Question) (any, error) {
				return w.wl.storeVersionHere(ctx, q.Group, q.Task, q.Document)
			}),
			"prune": w.wl.withReplica(func(ctx context.Context, _ *replica.Replica, q remote.Question) (any, error) {
				if q.After == nil {
					return nil, errors.New("the revision is missing")
				}
				return nil, w.wl.pruneHere(ctx, q.Group, q.Task, *q.After)
			}),
		},
		Collectors: []prometheus.Collector{w.wl.RolloutCollector()},
		Holder: subject.Holder{
			Hold: func() {
				w.driveRollouts()
				w.keepPrograms()
			},
			WhilePaused: w.keepPrograms,
		},
		DespitePause: "It fetches programs and starts none, so a rehearsal shows which nodes could run them.",
		Report:       func(r *monitor.NodeReport) { r.Programs = w.wl.Programs() },
	}
}

// driveRollouts starts a driver for each rollout that needs one in a group that this node leads.
func (w *deploymentWork) driveRollouts() {
	for _, t := range w.wl.Catalog.Current().Tasks {
		if w.drives(t) == nil {
			continue
		}
		if _, driven := w.driving.LoadOrStore(t.Name, true); !driven {
			w.wl.Self.Go(func() {
				w.drive(t.Name)
				w.driving.Delete(t.Name)
				w.wl.Wake() // another may have begun just now
			})
		}
	}
}

// drives returns the replica of a task's group, if this node must drive the task's rollout.
func (w *deploymentWork) drives(t catalog.Task) *replica.Replica {
	if t.Rollout == nil || !t.Rollout.Watches() || w.wl.Self.Draining.Load() {
		return nil
	}
	return w.wl.led(t.Group)
}

// led returns the replica of a group that this node leads, or nil.
func (wl *Runner) led(group string) *replica.Replica {
	if c := wl.Replicas.Get(group); c != nil && c.Log != nil && c.Log.IsLeader() && c.Orderer() != nil {
		return c
	}
	return nil
}

// drive takes the steps of a task's rollout until none is left, or another node leads the group.
func (w *deploymentWork) drive(name string) {
	var stepped time.Time
	for watching := w.wl.now(); w.wl.Self.Ctx.Err() == nil; process.Sleep(w.wl.Self.Ctx, rolloutEvery) {
		cat := w.wl.Catalog.Current()
		row, _ := cat.Task(name)
		c := w.drives(row)
		if c == nil {
			return
		}
		if !row.Rollout.Underway() && time.Since(stepped) < downEvery {
			continue
		}
		stepped = time.Now()
		if err := w.stepRollout(cat, row, c, watching); err != nil {
			w.wl.Self.Log.Debug("a rollout's step was not taken; retrying", "task", name, "reason", err)
		}
	}
}

func (w *deploymentWork) stepRollout(cat *catalog.Catalog, row catalog.Task, c *replica.Replica, watching time.Time) error {
	ctx, cancel := context.WithTimeout(w.wl.Self.Ctx, timing.CatalogWait)
	defer cancel()
	view, err := w.viewOf(ctx, cat, row, c)
	if err != nil {
		return err
	}
	view.Now, view.Watching, view.StoresDown = w.wl.now(), watching, cat.Format >= engine.FormatUpkeep
	next := row.Rollout.Next(view)
	if next.HasFailed() && !row.Rollout.HasFailed() {
		next.Output = w.failedOutput(ctx, cat, row, next.Node)
	}
	next.Why = catalog.Truncate(next.Why, maxRolloutWhy)
	for slot, why := range next.Down {
		next.Down[slot] = catalog.Truncate(why, maxFailureText)
	}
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
		w.wl.audit(&tx, *action)
	}
	if _, err = w.wl.executeUnchanged(ctx, cat, row.Name, tx); err == nil && action != nil {
		w.wl.Self.Log.Info(action.Action, "group", row.Group, "task", row.Name, "detail", action.Detail)
	}
	w.wl.Catalog.Refresh()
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
func (w *deploymentWork) viewOf(ctx context.Context, cat *catalog.Catalog, row catalog.Task, c *replica.Replica) (view rollout.View, err error) {
	in, err := w.wl.Placer.TaskInput(row.Group, row.Name)
	if err != nil {
		return view, err
	}
	decision, now := w.wl.Placer.PolicySet().Decide(&in), c.State.Tasks()
	prospect := w.wl.Placer.ProspectOf(cat, in, row.Rollout.To.Number)
	view.Vacant, view.Impossible = decision.Reason(), prospect.Impossible
	var holders []txlog.NodeID
	for i, decided := range decision.Slots {
		s := rollout.Slot{Name: placement.SlotName(row.Name, i)}
		t, _ := now.Find(s.Name)
		if t.Holder != 0 {
			s.Node, s.Epoch = cat.NodeName(txlog.NodeID(t.Holder)), t.Epoch
			s.Tenure = t.Tenure().Epoch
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
			if holder == w.wl.Self.ID {
				states = w.wl.statesAfter(row.Revision)
			} else if w.wl.Remote.AskNode(ctx, holder, remote.Question{Op: "states", After: &row.Revision}, &states) != nil {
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
func (w *deploymentWork) failedOutput(ctx context.Context, cat *catalog.Catalog, row catalog.Task, node string) (out []string) {
	ctx, cancel := context.WithTimeout(ctx, taskStateWait)
	defer cancel()
	holder, ok := cat.NodeNamed(node)
	if !ok || row.Rollout.Slot == "" {
		return nil
	}
	lines, _ := w.wl.outputAt(ctx, holder.ID, tasks.Key{Group: row.Group, Task: row.Rollout.Slot})
	for _, l := range slices.Backward(lines) {
		if l.Version == row.Rollout.To.Number && len(out) < rolloutLines {
			out = append(out, catalog.Truncate(l.Text, maxFailureText))
		}
	}
	slices.Reverse(out)
	return out
}
