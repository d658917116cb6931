package outvote

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
)

const (
	op = "outvoted"
	// askAgain is the pause after a question without an answer. It doubles up to askAtLeast, because a primary
	// of an earlier version never answers.
	askAgain, askAtLeast = 200 * time.Millisecond, 30 * time.Second
)

// Guard compares this node's replicas with their primaries.
type Guard struct {
	Self     *process.Process
	Replicas interface {
		Get(name string) *replica.Replica
		System() *replica.Replica
	}
	Monitor interface {
		Reachable(id txlog.NodeID) bool
	}
	Remote interface {
		AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
	}
	Reconciler interface {
		KeepCatalog(r datadir.ReplicaID) error
		KeepsCatalog(r datadir.ReplicaID) bool
		KeepDuplicate(c *replica.Replica, own Timeline) error
	}
}

// fate is what was decided about a replica's state. It is given up or replaced by a snapshot, but never both.
type fate struct {
	deciding sync.Mutex // never held while another node is asked
	givenUp  atomic.Bool
	replaced atomic.Uint64 // the index of the last state that a snapshot may overwrite
}

// IsGivenUp reports whether a replica was outvoted. One of the catalog runs until a majority has removed it.
func IsGivenUp(c *replica.Replica) bool { return replica.Local[fate](c).givenUp.Load() }

type question struct {
	Shard uint64 `json:"shard"`
	// Entries were committed in Term or before.
	Term    uint64          `json:"term"`
	Entries []txlog.EntryID `json:"entries,omitempty"`
	// Replace asks to remove this replica of the catalog. Package membership then gives its node another.
	Replace uint64 `json:"replace,omitempty"`
}

type answer struct {
	Lacks bool `json:"lacks,omitempty"`
	// Compacted means that only the timeline can tell.
	Compacted bool     `json:"compacted,omitempty"`
	Timeline  Timeline `json:"timeline"`
}

// Subject returns the guard as a service of the node.
func (g *Guard) Subject() subject.Subject {
	return subject.Subject{
		Name:         "comparisons with the primary",
		Questions:    subject.Questions{op: g.serve},
		OnReplica:    g.watch,
		Report:       g.addToReport,
		DespitePause: "Clients can write to a paused cluster, so its replicas need the same protection.",
	}
}

func (g *Guard) addToReport(r *monitor.NodeReport) {
	c := g.Replicas.System()
	r.CatalogOutvoted = c != nil && IsGivenUp(c)
}

// watch asks each new primary, until the replica closes.
func (g *Guard) watch(c *replica.Replica) {
	if g.Reconciler.KeepsCatalog(datadir.ReplicaID{Shard: c.Shard, Replica: c.Log.Replica()}) {
		giveUp(c, 0) // it was outvoted before the restart, and a recovery must know that even without a leader
	}
	changed := make(chan struct{}, 1)
	defer c.Log.Watch(func(txlog.LeaderEvent) {
		select {
		case changed <- struct{}{}:
		default:
		}
	})()
	// If both histories have used the same term, the replica follows, and only this entry shows the difference.
	opened := c.Committed
	var cleared uint64
	for pause := askAgain; ; {
		var again <-chan time.Time
		if replica.Local[fate](c).replaced.Load() > 0 {
			opened = txlog.EntryID{}
		}
		last, _ := c.Log.LastCommitted() // before the term; a log that can't be read stops the node anyway
		switch leader, term, led := c.Log.Leader(); {
		case !led || leader == g.Self.ID || term == cleared || opened.Index == 0 && last.Term == term:
		case g.agrees(c, leader, question{Shard: c.Shard, Term: term, Entries: []txlog.EntryID{opened, last}}):
			opened, cleared, pause = txlog.EntryID{}, term, askAgain
		default:
			again, pause = time.After(pause), min(2*pause, askAtLeast)
		}
		select {
		case <-changed:
		case <-again:
		case <-c.State.Closed():
			return
		case <-g.Self.Ctx.Done():
			return
		}
	}
}

// agrees reports whether the primary has what a replica has committed. If it hasn't, the replica is given up.
func (g *Guard) agrees(c *replica.Replica, leader txlog.NodeID, q question) bool {
	index, own := c.State.Position().Index, TimelineOf(c.State)
	a, err := g.ask(g.Self.Ctx, c.Group, leader, q)
	// If a group's logs match and its states don't, a verdict decides. The catalog has no verdicts.
	timelineDecides := a.Compacted || c.Group == catalog.SystemGroup
	differs := IsGivenUp(c) || a.Lacks || timelineDecides && own.Contradicts(a.Timeline)
	if err != nil || !differs {
		return err == nil
	}
	defer g.replaceCatalog(c, leader) // after the lock is released
	f := replica.Local[fate](c)
	f.deciding.Lock()
	defer f.deciding.Unlock()
	if replaced := f.replaced.Load(); replaced == 0 || index > replaced && q.Entries[0].Index == 0 { // or else its duplicate is judged
		giveUp(c, own.Shares(a.Timeline))
	}
	return false
}

// giveUp marks a replica as outvoted. Package replica then replaces one of a group. It can be repeated.
func giveUp(c *replica.Replica, shared uint64) {
	replica.Local[fate](c).givenUp.Store(true)
	if c.Group != catalog.SystemGroup {
		c.State.Outvote(shared)
	}
}

// replaceCatalog has a replica of the catalog set aside and replaced, if it is given up. It can be repeated.
func (g *Guard) replaceCatalog(c *replica.Replica, leader txlog.NodeID) {
	if c.Group != catalog.SystemGroup || !IsGivenUp(c) {
		return
	}
	loglimit.Exempt(g.Self.Log).Error("the catalog's leader lacks what this node's copy has committed, probably because another node was started from an old snapshot of its folder; the copy is set aside and rebuilt")
	err := errors.Join(c.State.Flush(), g.Reconciler.KeepCatalog(datadir.ReplicaID{Shard: c.Shard, Replica: c.Log.Replica()}))
	if err == nil {
		_, err = g.ask(g.Self.Ctx, c.Group, leader, question{Shard: c.Shard, Replace: c.Log.Replica()})
	}
	if err != nil {
		g.Self.Log.Warn("an outvoted copy of the catalog is not replaced yet; retrying: if the other voters are no majority, run lockstep group recover system", "reason", err)
	}
}

// MayReplace reports whether a snapshot may overwrite a replica's state now. An outvoted replica is given up.
// In doubt it keeps a duplicate of the state and agrees, because the group may have no majority without this replica.
func (g *Guard) MayReplace(c *replica.Replica) bool {
	if IsGivenUp(c) {
		return false
	}
	own := TimelineOf(c.State)
	if len(own.Reigns) == 0 && !own.Halted {
		return true
	}
	ctx, cancel := context.WithTimeout(g.Self.Ctx, timing.MajorityWait)
	defer cancel()
	var leader txlog.NodeID
	a, _ := process.Await(ctx, g.Self, func() (a answer, done bool) {
		if !process.Closed(c.Started) || c.Log == nil {
			return a, false
		}
		var led bool
		if leader, _, led = c.Log.Leader(); !led {
			return a, false
		}
		a, err := g.ask(ctx, c.Group, leader, question{Shard: c.Shard})
		return a, err == nil
	})
	defer g.replaceCatalog(c, leader) // after the lock is released
	f := replica.Local[fate](c)
	f.deciding.Lock()
	defer f.deciding.Unlock()
	switch {
	case f.givenUp.Load():
		return false
	case own.Contradicts(a.Timeline):
		giveUp(c, own.Shares(a.Timeline))
		return false
	case own.Judge(a.Timeline) != Spare:
		if err := g.Reconciler.KeepDuplicate(c, own); err != nil {
			g.Self.Log.Warn("a copy that may have more than its group can't be duplicated before a snapshot replaces it; retrying", "group", c.Group, "error", err)
			return false
		}
	}
	f.replaced.Store(c.State.Position().Index)
	return true
}

// TimelineOfPrimary returns the timeline of a group or of the catalog. It is empty if no primary answers.
func (g *Guard) TimelineOfPrimary(ctx context.Context, cat *catalog.Catalog, group string, shard uint64) (t Timeline) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	var asking sync.WaitGroup // all at once, so that a slow node can't use up the time
	for _, row := range cat.Nodes {
		if _, has := cat.Replica(group, row.ID); (has || group == catalog.SystemGroup) && (row.ID == g.Self.ID || g.Monitor.Reachable(row.ID)) {
			asking.Go(func() {
				if a, err := g.ask(ctx, group, row.ID, question{Shard: shard}); err == nil {
					first.Do(func() { t = a.Timeline })
					cancel()
				}
			})
		}
	}
	asking.Wait()
	return t
}

func (g *Guard) ask(ctx context.Context, group string, leader txlog.NodeID, q question) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	if leader == g.Self.ID {
		return g.answer(ctx, group, q)
	}
	doc, err := json.Marshal(q)
	if err == nil {
		err = g.Remote.AskNode(ctx, leader, remote.Question{Op: op, Group: group, Document: string(doc)}, &a)
	}
	return a, err
}

func (g *Guard) serve(ctx context.Context, asked remote.Question) (any, error) {
	var q question
	if err := json.Unmarshal([]byte(asked.Document), &q); err != nil {
		return nil, err
	}
	return g.answer(ctx, asked.Group, q)
}

func (g *Guard) answer(ctx context.Context, group string, q question) (answer, error) {
	c := g.Replicas.Get(group)
	notPrimary := &api.Problem{Code: "unavailable", Detail: "this node is not the group's primary"}
	if c == nil || c.Shard != q.Shard || g.Self.Halted("vouch for "+group) {
		return answer{}, notPrimary
	}
	leader, term, led := c.Log.Leader()
	if !led || leader != g.Self.ID || term < q.Term {
		return answer{}, notPrimary
	}
	a := answer{Timeline: TimelineOf(c.State), Compacted: !slices.ContainsFunc(q.Entries, func(e txlog.EntryID) bool { return e.Index != 0 })}
	if q.Replace != 0 && c.Group == catalog.SystemGroup {
		return a, c.Log.Remove(ctx, q.Replace)
	}
	for _, e := range q.Entries {
		if e.Index == 0 {
			continue
		}
		lacks, err := c.Log.Lacks(ctx, e)
		if compacted := errors.Is(err, txlog.ErrCompacted); compacted || err == nil {
			a.Lacks, a.Compacted = a.Lacks || lacks, a.Compacted || compacted
		} else {
			return answer{}, err
		}
	}
	return a, nil
}
