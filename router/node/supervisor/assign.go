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
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/leadership"
	"lockstep/router/node/placement"
	"lockstep/router/node/placer"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
)

// The supervisor of a group is on its leader: it lays the status that it hears before
// the policies, and orders the assignments that have to change (package placement).
// Whatever it does not do, for it is gone or wrong, transactions go on.

// supervisor is one group's, at this node; it is used while the node leads.
type supervisor struct {
	vacant atomic.Pointer[[]engine.Task] // tasks that no node may hold

	assigning atomic.Bool  // assignments are being ordered
	moving    atomic.Bool  // the group is being handed over
	telling   atomic.Bool  // the group's settings are being ordered
	naming    atomic.Bool  // who may do what in it is
	feeding   atomic.Bool  // that its feed tells of rows is
	beginning atomic.Bool  // after what it begins is
	reforming atomic.Bool  // its format is
	named     atomic.Value // named: what was found in the log

	mu      sync.Mutex
	retry   time.Time // not before this is another handover tried
	backoff time.Duration
}

func (sup *Supervisor) Run() {
	tick := time.NewTicker(superviseEvery)
	defer tick.Stop()
	for {
		if !sup.Self.Draining.Load() {
			for _, c := range sup.Replicas.All() {
				if c.Group != catalog.SystemGroup && c.Log != nil && c.Log.IsLeader() && c.Orderer() != nil {
					if sup.tellBeginning(c) {
						continue // nothing is assigned before
					}
					sup.tellSettings(c)
					sup.tellCallers(c)
					sup.tellFeed(c)
					sup.tellFormat(c)
					sup.supervise(c)
				} else {
					leadership.SetPreference(c, nil)
					replica.Local[supervisor](c).vacant.Store(nil)
				}
			}
		}
		select {
		case <-tick.C:
		case <-sup.rejudge:
		case <-sup.Self.Ctx.Done():
			return
		}
	}
}

// Reassess has the supervisor look at once.
func (sup *Supervisor) Reassess() {
	select {
	case sup.rejudge <- struct{}{}:
	default:
	}
}

// supervise looks at one group that this node leads.
func (sup *Supervisor) supervise(c *replica.Replica) {
	if newTerm := placer.NoteRevision(c); newTerm {
		replica.Local[supervisor](c).settle()
	}
	// Before its watch has seen a full timeout a new leader decides nothing.
	if !sup.Monitor.Settled(c.Group) {
		return
	}
	cat := sup.Catalog.Current()
	if cat.Revision == 0 {
		return
	}
	in := sup.Placer.GroupInput(cat, c)
	tasks := c.State.Tasks()
	held := sup.Placer.HeldSlots(cat, tasks.List)
	leader := placement.Held{Slot: policy.TaskPrimary, Holder: sup.Self.Config.Name, Since: in.Now}
	if t, ok := tasks.Find(policy.TaskPrimary); ok && t.Holder == uint64(sup.Self.ID) {
		leader.Since = time.UnixMilli(t.SinceMillis)
	}
	plan := placement.Make(sup.Placer.PolicySet(), in, leader, sup.groupTasks(cat, c.Group), held)
	for _, f := range plan.Failed {
		sup.Placer.CountFailures(f.Policy, c.Group, f.Task, f.Expressions)
	}
	noteVacant(c, in.Now, plan.Vacant)
	plan.Assign = sup.dueAssignments(c, in, plan.Assign)
	if len(plan.Assign) > 0 && replica.Local[supervisor](c).assigning.CompareAndSwap(false, true) {
		sup.Self.Go(func() {
			defer replica.Local[supervisor](c).assigning.Store(false)
			sup.orderAssignments(c, tasks.Epoch, plan.Assign)
		})
	}
	sup.wishPrimary(cat, c, in, plan.Primary)
}

// dueAssignments leaves out what has to wait. A node that stops gives its tasks back
// itself, when their commands have ended. And one that is silent may be running them:
// its lease has to be over first (package router/tasks), unless nobody listens at its
// address any more.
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
			// Who has just given it back, because it stops, is not given it again: that it
			// stops may not have been heard here yet.
			k := len(t.History)
			return t.Reason == entry.ReasonShutdown && t.Text != catalog.TaskDeleted && k > 0 && in.Now.Sub(time.UnixMilli(t.SinceMillis)) < timing.StaleAfter &&
				a.Holder == cat.HolderName(txlog.NodeID(t.History[k-1].Holder))
		}
		row, ok := cat.Node(txlog.NodeID(t.Holder))
		if !ok {
			return false
		}
		if r, heard := sup.Monitor.ReportOf(row.ID); heard && r.Status == "draining" && row.State == "" {
			return true
		}
		name, _ := placement.TaskOf(a.Slot)
		s := states[row.Name]
		return a.Cause == policy.Recovery && policy.KindOf(name) == policy.KindApplication &&
			s.Code != supervision.CodeDown && s.State != supervision.Available && s.Age < sup.leaseOver()
	})
}

// leaseOver is the silence after which a node has stopped the commands of its tasks.
func (sup *Supervisor) leaseOver() time.Duration {
	if sup.Self.Config.Profile == "wan" {
		return timing.WANLease + timing.StaleAfter
	}
	return timing.StaleAfter
}

// groupTasks are the tasks that shall be held in a group, but primary.
func (sup *Supervisor) groupTasks(cat *catalog.Catalog, group string) []placement.Task {
	out := []placement.Task{{Name: policy.TaskVerify}, {Name: policy.TaskBackup}}
	for _, t := range cat.Tasks {
		if t.Group == group && t.Unreadable == nil {
			out = append(out, sup.Placer.TaskToPlace(cat, t))
		}
	}
	return out
}

// orderAssignments orders what a plan says, one after the other, for each takes the
// next epoch. The first that comes to nothing ends it: the next look decides anew.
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
		v, err := c.Order(ctx, &order.Request{Assign: &a})
		cancel()
		if err != nil || !v.Outcome.Committed {
			if sup.Self.Ctx.Err() == nil {
				sup.Self.Log.Debug("an assignment was not ordered; it is decided anew", "group", c.Group, "task", x.Slot, "error", err, "reason", v.Outcome.Message)
			}
			return
		}
		epoch = a.Epoch
		sup.Self.Log.Info("a task is assigned", "group", c.Group, "task", x.Slot, "holder", x.Holder, "epoch", epoch, "cause", string(x.Cause), "reason", x.Why)
	}
}

// newReason is what a new holder is told. Who follows one that gave the task back is
// told why that one did.
func (sup *Supervisor) newReason(c *replica.Replica, x placement.Assign) entry.Reason {
	tasks := c.State.Tasks()
	if t, ok := tasks.Find(x.Slot); ok && t.Holder == 0 && t.Reason == entry.ReasonShutdown && x.Cause == policy.Normal {
		return entry.ReasonShutdown
	}
	return reasonOf(x.Cause)
}

// reasonOf is how the log calls what a policy decided.
func reasonOf(c policy.Cause) entry.Reason {
	switch c {
	case policy.Recovery:
		return entry.ReasonRecovery
	case policy.Maintenance:
		return entry.ReasonMaintenance
	}
	return entry.ReasonNormal
}

// wishPrimary hands the group over to the primary that is wanted, again until it is
// so; w is nil where the present one is.
func (sup *Supervisor) wishPrimary(cat *catalog.Catalog, c *replica.Replica, in *policy.Input, w *placement.Wish) {
	s := replica.Local[supervisor](c)
	if w == nil {
		leadership.SetPreference(c, nil)
		s.settle()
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
	if why := mayTakeOver(in, w.Node); why != "" {
		next.Delay = why
		leadership.SetPreference(c, next)
		return
	}
	leadership.SetPreference(c, next)
	if !s.due() || !s.moving.CompareAndSwap(false, true) {
		return
	}
	sup.Self.Go(func() {
		defer s.moving.Store(false)
		ctx, cancel := context.WithTimeout(sup.Self.Ctx, moveWait)
		defer cancel()
		_, err := sup.Leadership.MakePrimary(ctx, c, next.Node)
		if err == nil || errors.Is(err, leadership.ErrNotPrimary) {
			return
		}
		failed := *next
		failed.Delay = "it was asked to take over, and did not: " + err.Error()
		var p *router.Problem
		if errors.As(err, &p) {
			failed.Delay = p.Detail
		}
		leadership.SetPreference(c, &failed)
		s.postpone()
	})
}

// mayTakeOver says why a copy is not asked to lead yet; empty: it is.
func mayTakeOver(in *policy.Input, node string) string {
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

// due tells whether a handover may be tried now.
func (s *supervisor) due() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !time.Now().Before(s.retry)
}

// postpone lets a while pass before the next try, longer each time.
func (s *supervisor) postpone() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backoff = min(max(2*s.backoff, moveRetry), moveRetryMost)
	s.retry = time.Now().Add(s.backoff)
}

func (s *supervisor) settle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backoff, s.retry = 0, time.Time{}
}
