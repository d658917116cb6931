package supervisor

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/policy"
	"lockstep/policy/supervision"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/leadership"
	"lockstep/router/node/placement"
	"lockstep/router/node/placer"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
)

const (
	// superviseEvery is how often a leader evaluates the policies. That takes about 30 µs per
	// group.
	superviseEvery = 200 * time.Millisecond
	// moveWait limits a handover that a policy asks for. The backoff between attempts grows from
	// moveRetry to maxMoveRetry. A replica that lags more than maxTakeOverLag isn't asked to lead.
	moveWait       = 5 * time.Second
	moveRetry      = time.Second
	maxMoveRetry   = 30 * time.Second
	maxTakeOverLag = 2 * time.Second
)

// groupState is the supervisor's state for one group. It is used while this node leads the group.
type groupState struct {
	vacant atomic.Pointer[[]engine.Task] // tasks that no node may hold

	// Each flag is set while its background job runs.
	assigning       atomic.Bool
	moving          atomic.Bool
	writingSettings atomic.Bool
	writingAccess   atomic.Bool
	enablingFeed    atomic.Bool
	beginning       atomic.Bool
	raisingFormat   atomic.Bool

	accessVersion atomic.Value // the last accessVersion that needed no update

	mu      sync.Mutex
	retry   time.Time // the earliest time for the next handover attempt
	backoff time.Duration
}

// Run supervises the groups that this node leads, until the node stops.
func (sup *Supervisor) Run() {
	tick := time.NewTicker(superviseEvery)
	defer tick.Stop()
	var wakes uint64
	for {
		if !sup.Self.Draining.Load() {
			for _, c := range sup.Replicas.All() {
				if c.Group != catalog.SystemGroup && c.Log != nil && c.Log.IsLeader() && c.Orderer() != nil {
					if sup.propagateBegin(c) {
						continue // assignments must follow the Begin entry
					}
					sup.propagateSettings(c)
					sup.propagateAccess(c)
					sup.propagateFeed(c)
					sup.propagateFormat(c)
					sup.propagateQuota(c)
					sup.supervise(c, wakes)
				} else {
					leadership.SetPreference(c, nil)
					replica.Local[groupState](c).vacant.Store(nil)
				}
			}
		}
		select {
		case <-tick.C:
		case <-sup.wake:
			wakes++
		case <-sup.Self.Ctx.Done():
			return
		}
	}
}

// Reassess starts the next round at once.
func (sup *Supervisor) Reassess() {
	select {
	case sup.wake <- struct{}{}:
	default:
	}
}

// supervise applies the policies to one group that this node leads.
func (sup *Supervisor) supervise(c *replica.Replica, wakes uint64) {
	if newTerm := placer.NoteRevision(c); newTerm {
		replica.Local[groupState](c).resetBackoff()
	}
	// A new leader decides nothing until it has watched the nodes for a full timeout.
	if !sup.Monitor.Settled(c.Group) {
		return
	}
	cat := sup.Catalog.Current()
	_, term, _ := c.Log.Leader()
	recent := replica.Local[activity](c)
	if cat.Revision == 0 || !recent.due(inputs{cat.Revision, c.State.Position().Revision, term, wakes}, time.Now()) {
		return
	}
	in := sup.Placer.GroupInput(cat, c)
	tasks := c.State.Tasks()
	held := sup.Placer.HeldSlots(cat, tasks.List)
	leader := placement.Held{Slot: policy.TaskPrimary, Holder: sup.Self.Config.Name, Since: in.Now}
	if t, ok := tasks.Find(policy.TaskPrimary); ok && t.Holder == uint64(sup.Self.ID) {
		leader.Since = time.UnixMilli(t.SinceMillis)
	}
	plan := placement.Make(sup.Placer.PolicySet(), in, leader, sup.groupTasks(cat, c, in, held), held)
	if plan.Primary != nil && sup.isLeftToSpreading(cat, *in) {
		plan.Primary = nil
	}
	for _, f := range plan.Failed {
		sup.Placer.CountFailures(f.Policy, c.Group, f.Task, f.Expressions)
	}
	if len(plan.Assign) > 0 || plan.Primary != nil {
		recent.active = time.Now()
	}
	noteVacant(c, in.Now, plan.Vacant)
	plan.Assign = sup.dueAssignments(c, in, plan.Assign)
	if len(plan.Assign) > 0 && replica.Local[groupState](c).assigning.CompareAndSwap(false, true) {
		sup.Self.Go(func() {
			defer replica.Local[groupState](c).assigning.Store(false)
			sup.orderAssignments(c, tasks.Epoch, plan.Assign)
		})
	}
	sup.movePrimary(cat, c, in, plan.Primary)
}

// isLeftToSpreading reports whether the catalog's leader decides on a group's primary, because that depends on all other groups.
func (sup *Supervisor) isLeftToSpreading(cat *catalog.Catalog, in policy.Input) bool {
	in.Task, in.Holders = policy.Task{Name: policy.TaskPrimary}, []policy.Holder{{Node: sup.Self.Config.Name}}
	return cat.Format >= engine.FormatSafety && sup.Placer.PolicySet().DependsOnCounts(&in)
}

// dueAssignments drops the assignments that must wait. A stopping node releases its tasks itself
// when their commands have ended. A silent node may still run them, so its lease must expire first
// (package router/tasks), unless nothing listens at its address.
func (sup *Supervisor) dueAssignments(c *replica.Replica, in *policy.Input, list []placement.Assign) []placement.Assign {
	tasks := c.State.Tasks()
	states := sup.Monitor.States(c.Group)
	cat := sup.Catalog.Current()
	return slices.DeleteFunc(list, func(a placement.Assign) bool {
		t, ok := tasks.Find(a.Slot)
		if !ok {
			return false
		}
		if t.Holder == 0 {
			// Don't return a task to a node that just released it to shut down. The news of the
			// shutdown may not have arrived yet.
			k := len(t.History)
			return t.Reason == entry.ReasonShutdown && t.Text != catalog.TaskDeleted && k > 0 && in.Now.Sub(time.UnixMilli(t.SinceMillis)) < timing.StaleAfter &&
				a.Holder == cat.HolderName(txlog.NodeID(t.History[k-1].Holder))
		}
		row, ok := cat.Node(txlog.NodeID(t.Holder))
		if !ok {
			return false
		}
		r, heard := sup.Monitor.ReportOf(row.ID)
		if heard && r.Status == "draining" && row.State == "" {
			return true
		}
		name, _ := placement.TaskOf(a.Slot)
		return a.Cause == policy.Recovery && policy.KindOf(name) == policy.KindApplication && mayStillRun(states[row.Name], heard, sup.leaseTimeout())
	})
}

// mayStillRun reports whether a node may run a command without learning that its task has moved. A refused
// connection drops the node's report, but shows its end only once its heartbeats have stopped too.
func mayStillRun(s supervision.Status, reports bool, lease time.Duration) bool {
	if s.State == supervision.Available {
		return !reports
	}
	return s.Code != supervision.CodeDown && s.Age < lease
}

// leaseTimeout returns the silence after which a node has stopped the commands of its tasks.
func (sup *Supervisor) leaseTimeout() time.Duration {
	if sup.Self.Config.Profile == "wan" {
		return timing.WANLease + timing.StaleAfter
	}
	return timing.StaleAfter
}

// groupTasks returns the group's tasks that need a holder, except primary.
func (sup *Supervisor) groupTasks(cat *catalog.Catalog, c *replica.Replica, in *policy.Input, held []placement.Held) []placement.Task {
	out := []placement.Task{{Name: policy.TaskVerify}, sup.Placer.BackupToPlace(cat, c.Group)}
	for _, t := range cat.Tasks {
		if t.Group == c.Group && t.Unreadable == nil {
			out = append(out, sup.Placer.TaskToPlace(cat, t, *in, held))
		}
	}
	return append(out, sup.Placer.PushesToPlace(cat, c)...)
}

// orderAssignments orders assignments one by one, because each takes the next epoch. It stops at
// the first failure, and the next round decides again.
func (sup *Supervisor) orderAssignments(c *replica.Replica, epoch uint64, list []placement.Assign) {
	cat := sup.Catalog.Current()
	for _, x := range list {
		a := entry.Assign{Task: x.Slot, Reason: sup.newReason(c, x), Text: catalog.Truncate(x.Why, entry.MaxReasonBytes), Epoch: epoch + 1}
		if x.Holder != "" {
			row, ok := cat.NodeNamed(x.Holder)
			if !ok {
				return
			}
			a.Holder = uint64(row.ID)
		}
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, timing.AssignWait)
		v, err := c.Order(ctx, &order.Request{Command: &a})
		cancel()
		if err != nil || !v.Outcome.Committed {
			if sup.Self.Ctx.Err() == nil {
				sup.Self.Log.Debug("could not order an assignment; retrying in the next round", "group", c.Group, "task", x.Slot, "error", err, "reason", v.Outcome.Message)
			}
			return
		}
		epoch = a.Epoch
		sup.Self.Log.Info("a task is assigned", "group", c.Group, "task", x.Slot, "holder", x.Holder, "epoch", epoch, "cause", string(x.Cause), "reason", x.Why)
	}
}

// newReason returns the reason to give a new holder. If the previous holder released the task to
// shut down, that is the reason.
func (sup *Supervisor) newReason(c *replica.Replica, x placement.Assign) entry.Reason {
	tasks := c.State.Tasks()
	if t, ok := tasks.Find(x.Slot); ok && t.Holder == 0 && t.Reason == entry.ReasonShutdown && x.Cause == policy.Normal {
		return entry.ReasonShutdown
	}
	return reasonOf(x.Cause)
}

// reasonOf converts a policy's cause to the reason in the log.
func reasonOf(c policy.Cause) entry.Reason {
	switch c {
	case policy.Recovery:
		return entry.ReasonRecovery
	case policy.Maintenance:
		return entry.ReasonMaintenance
	}
	return entry.ReasonNormal
}

// movePrimary starts a handover to the preferred primary, with backoff after failures. w is nil if
// the current primary should stay.
func (sup *Supervisor) movePrimary(cat *catalog.Catalog, c *replica.Replica, in *policy.Input, w *placement.Wish) {
	s := replica.Local[groupState](c)
	if w == nil {
		leadership.SetPreference(c, nil)
		s.resetBackoff()
		return
	}
	row, ok := cat.NodeNamed(w.Node)
	if !ok {
		return
	}
	next := &leadership.Preference{Node: row.ID, Reason: reasonOf(w.Cause), Text: w.Why}
	if before := leadership.PreferenceOf(c); before != nil && before.Node == next.Node {
		next.Delay = before.Delay
	}
	if why := takeOverBlocker(in, w.Node); why != "" {
		next.Delay = why
		leadership.SetPreference(c, next)
		return
	}
	leadership.SetPreference(c, next)
	if !s.due() {
		return
	}
	sup.startJob(&s.moving, moveWait, func(ctx context.Context) {
		_, err := sup.Leadership.MakePrimary(ctx, c, next.Node)
		if err == nil || errors.Is(err, leadership.ErrNotPrimary) {
			return
		}
		failed := *next
		failed.Delay = "the handover failed: " + err.Error()
		if p, ok := errors.AsType[*api.Problem](err); ok {
			failed.Delay = p.Detail
		}
		leadership.SetPreference(c, &failed)
		s.postpone()
	})
}

// takeOverBlocker returns why a node can't lead yet, or "" if it can.
func takeOverBlocker(in *policy.Input, node string) string {
	for i := range in.Candidates {
		x := &in.Candidates[i]
		if x.Node.Name != node {
			continue
		}
		switch {
		case x.Partition == nil:
			return "it has no copy of the group"
		case x.Node.Status != policy.Available:
			return "the node is " + x.Node.Status
		case x.Partition.Lag > timing.ReadyLag || x.Partition.LagTime > maxTakeOverLag:
			return "its copy is " + x.Partition.LagTime.Round(10*time.Millisecond).String() + " behind"
		}
		return ""
	}
	return "the node is not known"
}

// due reports whether a handover may be tried now.
func (s *groupState) due() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !time.Now().Before(s.retry)
}

// postpone doubles the delay before the next attempt.
func (s *groupState) postpone() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backoff = min(max(2*s.backoff, moveRetry), maxMoveRetry)
	s.retry = time.Now().Add(s.backoff)
}

func (s *groupState) resetBackoff() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backoff, s.retry = 0, time.Time{}
}
