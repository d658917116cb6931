package leadership

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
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

const (
	// primarySettle is how long a new leader waits for its first entry before it records itself
	// again.
	primarySettle = time.Second
	// announcedFor is how long an announcement is valid. By then the handover has finished or
	// failed.
	announcedFor = 10 * time.Second
)

// FirstEntry returns a new leader's first entry, which records it as the holder of the primary task
// under the next epoch.
func (ld *Leadership) FirstEntry(c *replica.Replica, term uint64) *order.Request {
	if b := ld.Replicas.PendingBegin(c); b != nil { // epochs also start after the Begin entry
		return &order.Request{
			Command: b, Deadline: time.Now().Add(timing.AssignWait),
			Done: func(order.Answer) { ld.Self.Go(func() { ld.recordPrimary(c) }) },
		}
	}
	a := ld.primaryEntry(c, term)
	return &order.Request{
		Command: &a, Deadline: time.Now().Add(timing.AssignWait),
		// The entry fails if an earlier one took the epoch or another node leads by now.
		// RecordPrimaries then corrects the record, unless that names this node for an earlier term.
		Done: func(answer order.Answer) {
			if answer.Err != nil || answer.Reply.Outcome.Committed {
				return
			}
			ld.Self.GoUnlessStopping(func() {
				_ = c.State.Settle() // so that the epoch is the present one; a closed replica records nothing
				tasks := c.State.Tasks()
				if held, _ := tasks.Find(policy.TaskPrimary); held.Holder == a.Holder {
					ld.recordPrimary(c)
				}
			})
		},
	}
}

func (ld *Leadership) primaryEntry(c *replica.Replica, term uint64) entry.Assign {
	tasks := c.State.Tasks()
	before, known := tasks.Find(policy.TaskPrimary)
	a := entry.Assign{Task: policy.TaskPrimary, Holder: uint64(ld.Self.ID), Epoch: tasks.Epoch + 1, Reason: entry.ReasonRecovery}
	was := txlog.NodeID(before.Holder)
	name := ld.Catalog.Current().NodeName(was)
	notice, announced := replica.Local[announcements](c).of(was)
	switch {
	case !known || before.Holder == 0:
		a.Reason, a.Text = entry.ReasonNormal, "the group's first primary"
	case announced:
		a.Reason, a.Text = notice.Reason, notice.Text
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

// RecordPrimaries records this node as primary whenever the first entry of its term failed to. It
// runs until the replica closes.
func (ld *Leadership) RecordPrimaries(c *replica.Replica) {
	changed := make(chan struct{}, 1)
	defer c.Log.Watch(func(e txlog.LeaderEvent) {
		ld.logLeader(c, e)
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
			// Give the first entry time to commit.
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

// logLeader logs every change of leader, including to none. The log then shows how long each phase
// of a failover took.
func (ld *Leadership) logLeader(c *replica.Replica, e txlog.LeaderEvent) {
	if e.Term == 0 {
		return // no term is known yet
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
	v, err := c.Order(ctx, &order.Request{Command: &a})
	if err != nil && ld.Self.Ctx.Err() == nil {
		ld.Self.Log.Info("the primary is not recorded yet", "group", c.Group, "error", err)
	}
	if err == nil && !v.Outcome.Committed {
		ld.Self.Log.Debug("the record of the primary was rejected; retrying", "group", c.Group, "reason", v.Outcome.Message)
	}
}

// announcement gives the reason for a handover. The successor records it.
type announcement struct {
	Group  string       `json:"group"`
	Reason entry.Reason `json:"reason"`
	Text   string       `json:"text"`
}

// announcements keeps the last announcement that a replica received.
type announcements struct {
	mu   sync.Mutex
	from txlog.NodeID
	last announcement
	at   time.Time
}

func (a *announcements) set(from txlog.NodeID, notice announcement) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.from, a.last, a.at = from, notice, time.Now()
}

// of returns the node's announcement, if it is recent and valid.
func (a *announcements) of(from txlog.NodeID) (announcement, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	ok := a.from == from && time.Since(a.at) < announcedFor &&
		a.last.Reason >= entry.ReasonNormal && a.last.Reason <= entry.ReasonShutdown
	return a.last, ok
}

// announce sends the reason for a handover to the successor. If the message is lost, the successor
// records a less specific reason.
func (ld *Leadership) announce(ctx context.Context, c *replica.Replica, to txlog.NodeID, text string) {
	notice := announcement{Group: c.Group, Reason: entry.ReasonNormal, Text: text}
	row, _ := ld.Catalog.Current().Node(ld.Self.ID)
	switch why := PreferenceOf(c); {
	case ld.Self.Draining.Load():
		notice.Reason, notice.Text = entry.ReasonShutdown, ld.Self.Config.Name+" is stopping"
	case row.State != "":
		notice.Reason, notice.Text = entry.ReasonMaintenance, ld.Self.Config.Name+" is "+row.State
	case why != nil && why.Node == to:
		notice.Reason, notice.Text = why.Reason, why.Text
	}
	ctx, cancel := context.WithTimeout(ctx, timing.AnnounceWait)
	defer cancel()
	raw, err := json.Marshal(notice)
	if err == nil {
		_, err = ld.Peers.Call(ctx, uint64(to), service.Announce, raw)
	}
	if err != nil {
		ld.Self.Log.Debug("could not send the reason for a handover to the next primary", "group", c.Group, "error", err)
	}
}

// AnswerAnnounce stores the reason that the primary gives for a handover to this node.
func (ld *Leadership) AnswerAnnounce(_ context.Context, from uint64, raw []byte) ([]byte, error) {
	var notice announcement
	if err := json.Unmarshal(raw, &notice); err != nil {
		return nil, fmt.Errorf("read an announcement: %w", err)
	}
	if c := ld.Replicas.Get(notice.Group); c != nil {
		replica.Local[announcements](c).set(txlog.NodeID(from), notice)
	}
	return nil, nil
}
