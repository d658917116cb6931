package leadership

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/plan"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

const (
	// handOverWait limits the handover of one group at shutdown. It allows for many elections.
	handOverWait = 3 * time.Second
	// handOverRound limits how long one attempt pauses transactions: one or two elections in the
	// lan profile. Slower profiles get more (attemptTimeout). There are handOverTries attempts,
	// handOverPause apart so that waiting transactions can run.
	handOverRound = 250 * time.Millisecond
	handOverTries = 4
	handOverPause = 100 * time.Millisecond
	// handOverFar replaces handOverRound between sites. An attempt takes about five round trips.
	handOverFar = time.Second
	// handOverLag is how many revisions the successor may lag, which is the normal lag under load.
	// The primary polls it every handOverAsk, for up to handOverPatience.
	handOverLag      = 10_000
	handOverPatience = 2 * time.Second
	handOverAsk      = 10 * time.Millisecond
)

// handoverRequest asks the primary for a handover. handoverAnswer is its reply.
type (
	handoverRequest struct {
		Group string       `json:"group"`
		To    txlog.NodeID `json:"to"`
		// Millis is how long the caller waits.
		Millis int64 `json:"timeout_ms"`
	}
	handoverAnswer struct {
		// Elsewhere means that the node is not the primary.
		Elsewhere bool    `json:"elsewhere,omitempty"`
		Changed   bool    `json:"changed,omitempty"`
		Pause     float64 `json:"pause_ms,omitempty"`
		Code      string  `json:"code,omitempty"` // of a refusal
		Detail    string  `json:"detail,omitempty"`
	}
)

// HandOver makes the named node the group's primary, and pins it there. It can be called on any node.
func (ld *Leadership) HandOver(ctx context.Context, group, name string) (api.Handover, error) {
	row, ok := ld.Catalog.Current().NodeNamed(name)
	if !ok {
		if err := ld.Catalog.CatchUp(ctx); err != nil {
			return api.Handover{}, err
		}
		if row, ok = ld.Catalog.Current().NodeNamed(name); !ok {
			return api.Handover{}, &api.Problem{Code: "not_found", Group: group, Detail: fmt.Sprintf("the cluster has no node %q", name)}
		}
	}
	for {
		leader, known := ld.Monitor.LeaderOf(group)
		if known {
			a, err := ld.askHandOver(ctx, leader, handoverRequest{Group: group, To: row.ID})
			switch {
			case err != nil:
				ld.Self.Log.Debug("the primary did not answer a handover request", "group", group, "peer", leader.String(), "error", err)
			case a.Code != "":
				return api.Handover{}, &api.Problem{Code: a.Code, Group: group, Detail: a.Detail}
			case !a.Elsewhere:
				if err := ld.pin(ctx, group, row); err != nil {
					return api.Handover{}, err
				}
				return ld.handedOver(group, leader, row, &a), nil
			}
		}
		if process.Sleep(ctx, handOverAsk); ctx.Err() != nil {
			return api.Handover{}, ld.timeoutError(ctx, group, name, known)
		}
	}
}

// timeoutError returns the error for a handover that timed out. The primary may still complete it;
// repeating the request shows the result.
func (ld *Leadership) timeoutError(ctx context.Context, group, name string, known bool) error {
	if ld.Self.Ctx.Err() != nil {
		return &api.Problem{Code: "draining", Group: group, Detail: "this node is stopping"}
	}
	if !known {
		return &api.Problem{Code: "no_primary", Group: group, Detail: "the group has no primary that could hand over: try again when it has one"}
	}
	return fmt.Errorf("hand group %s over to node %s: %w", group, name, context.Cause(ctx))
}

// handedOver builds the response, with the group's status after the handover.
func (ld *Leadership) handedOver(group string, from txlog.NodeID, to catalog.Node, a *handoverAnswer) api.Handover {
	if to.ID != ld.Self.ID {
		ld.Monitor.AskStatus(to.ID)
	}
	cat := ld.Catalog.Current()
	h := api.Handover{From: cat.NodeName(from), Changed: a.Changed, PauseMillis: a.Pause}
	g, _ := cat.Group(group)
	h.GroupStatus = ld.Monitor.GroupStatus(cat, g)
	h.Primary = to.Name
	for i := range h.Partitions {
		switch p := &h.Partitions[i]; {
		case p.Node == to.Name:
			p.Role = "primary"
		case p.Role == "primary":
			p.Role = "subscriber"
		}
	}
	return h
}

// askHandOver asks a node, which may be this one, to hand a group over.
func (ld *Leadership) askHandOver(ctx context.Context, at txlog.NodeID, w handoverRequest) (a handoverAnswer, err error) {
	if at == ld.Self.ID {
		return ld.handOverHere(ctx, w), nil
	}
	w.Millis = time.Until(replica.DeadlineOf(ctx)).Milliseconds()
	ask, err := json.Marshal(w)
	if err != nil {
		return a, err
	}
	raw, err := ld.Peers.Call(ctx, uint64(at), service.HandOver, ask)
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(raw, &a)
}

// AnswerHandOver handles another node's request for a handover.
func (ld *Leadership) AnswerHandOver(ctx context.Context, _ uint64, raw []byte) ([]byte, error) {
	var w handoverRequest
	if err := json.Unmarshal(raw, &w); err != nil {
		return nil, fmt.Errorf("read the handover request: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(w.Millis)*time.Millisecond)
	defer cancel()
	return json.Marshal(ld.handOverHere(ctx, w))
}

// handOverHere hands a group over that this node leads.
func (ld *Leadership) handOverHere(ctx context.Context, w handoverRequest) (a handoverAnswer) {
	c := ld.Replicas.Get(w.Group)
	if c == nil || !c.Log.IsLeader() {
		return handoverAnswer{Elsewhere: true}
	}
	if w.To == ld.Self.ID {
		// Confirm with a majority that this node still leads.
		if _, err := c.Log.ReadIndex(ctx); err != nil || !c.Log.IsLeader() {
			return handoverAnswer{Elsewhere: true}
		}
		return a
	}
	if err := ld.checkInService(ctx, w.To, w.Group); err != nil {
		return handoverAnswer{Code: err.Code, Detail: err.Detail}
	}
	paused, err := ld.MakePrimary(ctx, c, w.To)
	var p *api.Problem
	switch {
	case err == nil:
		return handoverAnswer{Changed: true, Pause: float64(paused.Microseconds()) / 1000}
	case errors.Is(err, ErrNotPrimary):
		return handoverAnswer{Elsewhere: true}
	case errors.As(err, &p):
		return handoverAnswer{Code: p.Code, Detail: p.Detail}
	}
	return handoverAnswer{Code: "unavailable", Detail: err.Error()}
}

// checkInService rejects a draining or drained node, which would hand the group over again at once.
// If the catalog has no majority, the local catalog decides.
func (ld *Leadership) checkInService(ctx context.Context, to txlog.NodeID, group string) *api.Problem {
	ctx, cancel := context.WithTimeout(ctx, timing.StatusWait)
	defer cancel()
	if err := ld.Catalog.CatchUp(ctx); err != nil {
		ld.Self.Log.Debug("using the last known drain state of a node", "peer", to.String(), "error", err)
	}
	if !ld.Catalog.IsDraining(to) {
		return nil
	}
	name := ld.Catalog.Current().NodeName(to)
	return &api.Problem{Code: plan.Draining, Group: group, Detail: fmt.Sprintf("node %s can't be primary: it is drained or draining, and would give the group away at once; lockstep node undrain %s, or choose another node", name, name)}
}

// ErrNotPrimary means that another node has been elected.
var ErrNotPrimary = errors.New("this node is not the group's primary")

// MakePrimary hands a group that this node leads to another node, and returns how long transactions
// waited. An *api.Problem explains why that node can't lead. Every handover uses this function.
func (ld *Leadership) MakePrimary(ctx context.Context, c *replica.Replica, to txlog.NodeID) (paused time.Duration, err error) {
	return ld.MakePrimaryBecause(ctx, c, to, ld.Self.Config.Name+" handed over by plan")
}

// MakePrimaryBecause is MakePrimary with the reason that the successor records, unless a stop, a drain or a policy gives one.
func (ld *Leadership) MakePrimaryBecause(ctx context.Context, c *replica.Replica, to txlog.NodeID, why string) (paused time.Duration, err error) {
	slot := replica.Local[handoverSlot](c).channel()
	select {
	case slot <- struct{}{}:
		defer func() { <-slot }()
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
	name := ld.Catalog.Current().NodeName(to)
	for try := 1; ; try++ {
		if !c.Log.IsLeader() {
			return 0, ErrNotPrimary
		}
		if err := ld.checkSuccessor(ctx, c, to); err != nil {
			return 0, err
		}
		ld.announce(ctx, c, to, why)
		if paused, err = ld.transfer(ctx, c, to); err == nil {
			ld.Self.Log.Info("a group was handed over", "group", c.Group, "to", name, "milliseconds", float64(paused.Microseconds())/1000)
			return paused, nil
		}
		ld.Self.Log.Warn("a handover attempt failed", "group", c.Group, "to", name, "error", err)
		if try == handOverTries || ctx.Err() != nil {
			return 0, &api.Problem{Code: "unavailable", Group: c.Group, Detail: fmt.Sprintf("the copy on node %s did not take over in time, so the primary is unchanged: %v", name, err)}
		}
		process.Sleep(ctx, handOverPause)
	}
}

// handoverSlot allows one handover of a group at a time.
type handoverSlot struct {
	once  sync.Once
	taken chan struct{}
}

func (s *handoverSlot) channel() chan struct{} {
	s.once.Do(func() { s.taken = make(chan struct{}, 1) })
	return s.taken
}

// transfer makes one attempt. Its timeout limits how long transactions wait.
func (ld *Leadership) transfer(ctx context.Context, c *replica.Replica, to txlog.NodeID) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(ctx, ld.transferTimeout(ld.Catalog.Current()))
	defer cancel()
	began := time.Now()
	resume, err := c.Orderer().Pause(ctx)
	if err != nil {
		return 0, fmt.Errorf("wait for transactions in flight: %w", err)
	}
	defer resume()
	err = c.Log.Transfer(ctx, to)
	return time.Since(began), err
}

// transferTimeout is attemptTimeout, or more if the primary must leave its site.
func (ld *Leadership) transferTimeout(cat *catalog.Catalog) time.Duration {
	limit := attemptTimeout(ld.Self.Config.Profile)
	if self, _ := cat.Node(ld.Self.ID); cat.Passive(self) {
		return max(limit, handOverFar)
	}
	return limit
}

// attemptTimeout returns the time for one attempt, which needs several round trips and log ticks.
func attemptTimeout(profile string) time.Duration {
	p, err := txlog.ProfileByName(profile)
	if err != nil {
		return handOverRound
	}
	return max(handOverRound, time.Duration(p.ElectionTicks)*p.Tick)
}

// checkSuccessor returns an error if the node's replica can't lead. It gives the replica some time
// to catch up.
func (ld *Leadership) checkSuccessor(ctx context.Context, c *replica.Replica, to txlog.NodeID) error {
	members, err := c.Log.Members(ctx)
	if err != nil {
		return err
	}
	cat := ld.Catalog.Current()
	name := cat.NodeName(to)
	refused := func(code, format string, args ...any) error {
		return &api.Problem{Code: code, Group: c.Group, Detail: "node " + name + " can't be primary: " + fmt.Sprintf(format, args...)}
	}
	at := -1
	for i, m := range members.Members {
		if m.Node == to {
			at = i
		}
	}
	switch {
	case at < 0:
		return refused("invalid", "it has no copy of the group; lockstep partition add %s %s, or choose another node", c.Group, name)
	case members.Members[at].Witness:
		return refused("invalid", "it has a witness of the group, which votes but has no data; choose a node with a copy (lockstep partition list %s)", c.Group)
	case ld.isStandby(c, to):
		return refused("invalid", "it is a standby, which has no vote; choose another node, or see lockstep partition promote and lockstep site switch")
	case !members.Members[at].Voting:
		return refused("behind", "its copy is joining and has no vote yet; try again when it has caught up")
	}
	until := time.Now().Add(handOverPatience)
	for {
		r, ok := ld.Monitor.AskReport(ctx, to)
		reported, open := r.Groups[c.Group]
		lag := c.State.Position().Revision - min(reported.Revision, c.State.Position().Revision)
		switch {
		case !ok:
			return refused("unavailable", "it does not answer; bring it back, or choose another node")
		case r.Status == "draining":
			return refused("draining", "it is stopping; choose another node")
		case r.DiskFull && !ld.Self.Meter.Full():
			return refused("disk_full", "its disk is full; make room there, or choose another node")
		case !open:
			return refused("unavailable", "its copy is not open yet; try again later")
		case reported.Diverged != nil:
			return refused("diverged", "its copy differs from the majority's and is being replaced: %s", reported.Diverged.Reason)
		case lag <= handOverLag:
			return nil
		case ctx.Err() != nil || time.Now().After(until):
			return refused("behind", "its copy is %d revisions behind and did not catch up in time; try again later", lag)
		}
		process.Sleep(ctx, handOverAsk)
	}
}

// isStandby reports whether a node's replica has no vote or is about to lose it. It is false while
// only such replicas vote: one of them must lead until the others have their votes.
func (ld *Leadership) isStandby(c *replica.Replica, node txlog.NodeID) bool {
	cat := ld.Catalog.Current()
	voters, _ := c.Log.KnownVoters()
	stays := func(id txlog.NodeID) bool {
		if c.Group == catalog.SystemGroup {
			row, ok := cat.Node(id)
			return ok && !cat.Passive(row) && slices.Contains(voters, row.Replica)
		}
		p, _ := cat.Replica(c.Group, id)
		return p.Kind == catalog.KindData && slices.Contains(voters, p.ID)
	}
	row, _ := cat.Node(node)
	p, _ := cat.Replica(c.Group, node)
	standby := p.Kind == catalog.KindStandby || c.Group == catalog.SystemGroup && cat.Passive(row)
	return standby && slices.ContainsFunc(cat.Nodes, func(row catalog.Node) bool { return stays(row.ID) })
}

// HandOverAll hands over every group that this node leads, so that clients see no outage when it
// stops.
func (ld *Leadership) HandOverAll(ctx context.Context) {
	if ld.Self.NoSuccessor() {
		return
	}
	done := make(chan struct{})
	replicas := ld.Replicas.All()
	for _, c := range replicas {
		go func() {
			defer func() { done <- struct{}{} }()
			if !c.Log.IsLeader() {
				return
			}
			ctx, cancel := context.WithTimeout(ctx, handOverWait)
			defer cancel()
			if err := ld.HandOverGroup(ctx, c); err != nil {
				ld.Self.Log.Warn("a group was not handed over", "group", c.Group, "error", err)
			}
		}()
	}
	for range replicas {
		<-done
	}
}

// HandOverIfDraining hands over the groups that this node leads if it is draining or drained.
func (ld *Leadership) HandOverIfDraining(ctx context.Context) {
	row, ok := ld.Catalog.Current().Node(ld.Self.ID)
	if !ok || row.State == "" {
		return
	}
	for _, c := range ld.Replicas.All() {
		if !c.Log.IsLeader() {
			continue
		}
		if ld.Self.Halted("hand over " + c.Group) {
			continue
		}
		handing, cancel := context.WithTimeout(ctx, handOverWait)
		if err := ld.HandOverGroup(handing, c); err != nil {
			ld.Self.Log.Info("a draining node still leads a group", "group", c.Group, "reason", err)
		}
		cancel()
	}
}

// HandOverGroup hands a group to the eligible replica with the highest revision, preferring nodes
// that aren't draining. It does nothing if no replica is eligible.
func (ld *Leadership) HandOverGroup(ctx context.Context, c *replica.Replica) error {
	members, err := c.Log.Members(ctx)
	if err != nil {
		return err
	}
	var last error
	tried := map[txlog.NodeID]bool{ld.Self.ID: true}
	for c.Log.IsLeader() && ctx.Err() == nil {
		var best txlog.NodeID
		var most uint64
		bestDrains := false
		for _, m := range members.Members {
			r, ok := ld.Monitor.PeerReport(m.Node)
			drains := ld.Catalog.IsDraining(m.Node)
			if tried[m.Node] || !m.Voting || m.Witness || ld.isStandby(c, m.Node) || !ok || r.Status == "draining" || r.Groups[c.Group].Diverged != nil || drains && ld.Catalog.IsDraining(ld.Self.ID) {
				continue // two draining nodes would pass the group back and forth forever
			}
			if at := r.Groups[c.Group].Revision; best == 0 || bestDrains && !drains || bestDrains == drains && at > most {
				best, most, bestDrains = m.Node, at, drains
			}
		}
		if best == 0 {
			return last
		}
		tried[best] = true
		if _, err := ld.MakePrimary(ctx, c, best); err != nil && !errors.Is(err, ErrNotPrimary) {
			last = err
		}
	}
	return nil
}
