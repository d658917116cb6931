package leadership

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/entry"
	"lockstep/policy"
	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
)

// FirstEntry is a new leader's first entry: it records itself as the holder of primary,
// under the next epoch (interface.md).
func (ld *Leadership) FirstEntry(c *replica.Replica, term uint64) *order.Request {
	if b := ld.Replicas.PendingBegin(c); b != nil { // epochs too begin after it
		return &order.Request{
			Begin: b, Deadline: time.Now().Add(timing.AssignWait),
			Done: func(order.Answer) { ld.Self.Go(func() { ld.recordPrimary(c) }) },
		}
	}
	a := ld.primaryEntry(c, term)
	return &order.Request{
		Assign: &a, Deadline: time.Now().Add(timing.AssignWait),
		// Where it comes to nothing, for an entry before it took the epoch or another
		// leads already, RecordPrimaries finds that the record is wrong.
		Done: func(order.Answer) {},
	}
}

func (ld *Leadership) primaryEntry(c *replica.Replica, term uint64) entry.Assign {
	tasks := c.State.Tasks()
	before, known := tasks.Find(policy.TaskPrimary)
	a := entry.Assign{Task: policy.TaskPrimary, Holder: uint64(ld.Self.ID), Epoch: tasks.Epoch + 1, Reason: entry.ReasonRecovery}
	was := txlog.NodeID(before.Holder)
	name := ld.Catalog.Current().NodeName(was)
	told, announced := replica.Local[announcements](c).of(was)
	switch {
	case !known || before.Holder == 0:
		a.Reason, a.Text = entry.ReasonNormal, "the group's first primary"
	case announced:
		a.Reason, a.Text = told.Reason, told.Text
	case was == ld.Self.ID:
		a.Text = fmt.Sprintf("elected again in term %d", term)
	case ld.Monitor.Reachable(was):
		a.Text = fmt.Sprintf("elected in term %d; %s led before, and was heard lately", term, name)
	default:
		a.Text = fmt.Sprintf("elected in term %d; %s led before, and is silent", term, name)
	}
	a.Text = catalog.Truncate(a.Text, entry.MaxReasonBytes)
	return a
}

// announcement is why a primary hands its group over: what its successor records.
type announcement struct {
	Group  string       `json:"group"`
	Reason entry.Reason `json:"reason"`
	Text   string       `json:"text"`
}

// announcements is the last one that a copy's node was told.
type announcements struct {
	mu   sync.Mutex
	from txlog.NodeID
	last announcement
	at   time.Time
}

func (a *announcements) set(from txlog.NodeID, what announcement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.from, a.last, a.at = from, what, time.Now()
}

// of is what a node announced lately.
func (a *announcements) of(from txlog.NodeID) (announcement, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	ok := a.from == from && time.Since(a.at) < announcedFor &&
		a.last.Reason >= entry.ReasonNormal && a.last.Reason <= entry.ReasonShutdown
	return a.last, ok
}

// announce tells the node that a group is handed over to why: it is about to record
// that. Where it does not arrive, the record says less.
func (ld *Leadership) announce(ctx context.Context, c *replica.Replica, to txlog.NodeID) {
	what := announcement{Group: c.Group, Reason: entry.ReasonNormal, Text: ld.Self.Config.Name + " handed over by plan"}
	row, _ := ld.Catalog.Current().Node(ld.Self.ID)
	switch why := PreferenceOf(c); {
	case ld.Self.Draining.Load():
		what.Reason, what.Text = entry.ReasonShutdown, ld.Self.Config.Name+" is stopping"
	case row.State != "":
		what.Reason, what.Text = entry.ReasonMaintenance, ld.Self.Config.Name+" is "+row.State
	case why != nil && why.Node == to:
		what.Reason, what.Text = why.Reason, why.Text
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AnnounceWait)
	defer cancel()
	raw, err := json.Marshal(what)
	if err == nil {
		_, err = ld.Peers.Call(ctx, uint64(to), service.Announce, raw)
	}
	if err != nil {
		ld.Self.Log.Debug("the next primary was not told why", "group", c.Group, "error", err)
	}
}

func (ld *Leadership) AnswerAnnounce(_ context.Context, from uint64, raw []byte) ([]byte, error) {
	var what announcement
	if err := json.Unmarshal(raw, &what); err != nil {
		return nil, fmt.Errorf("read an announcement: %w", err)
	}
	if c := ld.Replicas.Get(what.Group); c != nil {
		replica.Local[announcements](c).set(txlog.NodeID(from), what)
	}
	return nil, nil
}

// Preference is whom the policies want as a group's primary, and why.
type Preference struct {
	Node   txlog.NodeID
	Reason entry.Reason
	Text   string
	Delay  string // why it is not so yet
}

// RecordPrimaries sees to it that the group's record says who leads, wherever the
// first entry of a term did not get there.
func (ld *Leadership) RecordPrimaries(c *replica.Replica) {
	changed := make(chan struct{}, 1)
	defer c.Log.Watch(func(e txlog.LeaderEvent) {
		ld.tellLeader(c, e)
		select {
		case changed <- struct{}{}:
		default:
		}
	})()
	var settle <-chan time.Time
	for {
		tasks := c.State.Tasks()
		held, _ := tasks.Find(policy.TaskPrimary)
		if c.Log.IsLeader() && held.Holder != uint64(ld.Self.ID) {
			// The first entry has some rounds' time before it is given up.
			if settle == nil {
				settle = time.After(primarySettle)
			}
		} else {
			settle = nil
		}
		select {
		case <-settle:
			settle = nil
			ld.recordPrimary(c)
		case <-changed:
		case <-tasks.Changed:
		case <-c.State.Closed():
			return
		case <-ld.Self.Ctx.Done():
			return
		}
	}
}

// tellLeader writes down who leads a group from now on, nobody for a moment: from this
// can be read how long a failover took, and what of it.
func (ld *Leadership) tellLeader(c *replica.Replica, e txlog.LeaderEvent) {
	if e.Term == 0 {
		return // nothing was heard yet
	}
	leader := ""
	if e.Leader != 0 {
		leader = ld.Catalog.Current().NodeName(e.Leader)
	}
	ld.Self.Log.Info("the leader of a group has changed", "group", c.Group, "leader", leader, "term", e.Term)
}

func (ld *Leadership) recordPrimary(c *replica.Replica) {
	leader, term, ok := c.Log.Leader()
	if !ok || leader != ld.Self.ID {
		return
	}
	ctx, cancel := context.WithTimeout(ld.Self.Ctx, timing.AssignWait)
	defer cancel()
	a := ld.primaryEntry(c, term)
	v, err := c.Order(ctx, &order.Request{Assign: &a})
	if err != nil && ld.Self.Ctx.Err() == nil {
		ld.Self.Log.Info("the holder of primary is not recorded yet", "group", c.Group, "error", err)
	}
	if err == nil && !v.Outcome.Committed {
		ld.Self.Log.Debug("the holder of primary is recorded anew", "group", c.Group, "reason", v.Outcome.Message)
	}
}

func (w *Preference) shown() string {
	if w.Delay != "" {
		return w.Text + "; not yet: " + w.Delay
	}
	return w.Text
}

// wishState holds the wish for a group that this node leads.
type wishState struct{ atomic.Pointer[Preference] }

// PreferenceOf returns the primary that the policies want instead of this node, or nil.
func PreferenceOf(c *replica.Replica) *Preference { return replica.Local[wishState](c).Load() }

// SetPreference notes the primary that the policies want. Nil means the present one.
func SetPreference(c *replica.Replica, w *Preference) { replica.Local[wishState](c).Store(w) }

// Wanted returns the name of that node and the reason, for status.
func (ld *Leadership) Wanted(c *replica.Replica) (name, why string) {
	w := PreferenceOf(c)
	if w == nil {
		return "", ""
	}
	return ld.Catalog.Current().NodeName(w.Node), w.shown()
}
