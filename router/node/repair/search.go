package repair

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/across"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/txlog/sleep"
)

const (
	// maxTakers limits the manifests that are taken in at once. Their operations share log entries.
	maxTakers = 64
	// searchWait limits the search in one group, which reads all its receipts.
	searchWait = 5 * time.Minute
	// The pause after an incomplete search doubles from watchPause to maxSearchPause.
	watchPause     = 500 * time.Millisecond
	maxSearchPause = 30 * time.Second
	// maxHoldPause is the longest time between two searches that wait for a held transaction.
	maxHoldPause = 8 * time.Second
)

// errUnfenced means that a group has told all its commits, but that more may follow with a lost part.
var errUnfenced = errors.New("it can't stop its running attempts")

// progress is what a replica knows of its group's search. Each recovery opens a new replica.
type progress struct {
	done    atomic.Bool
	heard   sync.Map // the last openAttempts of each group that has answered, by its name
	missing atomic.Pointer[api.Doubts]
}

// Watch searches whenever this node is the primary of a recovered group, until all groups have
// answered. Other replicas search only for the sake of a request (Run).
func (rp *Repairer) Watch(c *replica.Replica) {
	if c.Group == catalog.SystemGroup {
		return
	}
	rp.Self.GoUnlessStopping(func() { rp.watchMissing(c) })
	rp.Self.GoUnlessStopping(func() { rp.watchBans(c) })
	if g, ok := rp.Catalog.Current().Group(c.Group); ok && g.Origin == nil {
		return
	}
	state := replica.Local[progress](c)
	for pause := watchPause; rp.isOpen(c) && !state.done.Load(); process.Sleep(rp.Self.Ctx, pause) {
		if !c.Log.IsLeader() {
			continue
		}
		if err := rp.searchAll(c); err != nil && rp.isOpen(c) {
			rp.Self.Log.Info("still asking the other groups what a recovery has lost", "group", c.Group, "reason", err)
			pause = min(2*pause, maxSearchPause)
		}
	}
}

func (rp *Repairer) isOpen(c *replica.Replica) bool {
	return rp.Self.Ctx.Err() == nil && !process.Closed(c.State.Closed())
}

// Run runs a transaction, but only after the coordinating group has got back the ids that it may
// have lost. Otherwise a repeated request would run twice in the other groups.
func (rp *Repairer) Run(ctx context.Context, t *driver.Transaction) (*coordinator.Record, error) {
	c, err := rp.local(t.Coordinator)
	if err != nil {
		return nil, err
	}
	in, err := rp.pending(c)
	for i := 0; in != nil && err == nil && i < len(t.Parts); i++ {
		err = rp.searchForID(ctx, c, t.Parts[i].Group, *in, t.ID)
	}
	if err != nil {
		return nil, &api.Problem{Code: "unavailable", Group: c.Group, Detail: fmt.Sprintf("the group was recovered, and must first ask the others what it has lost: %v", err)}
	}
	return rp.Driver.Run(ctx, t)
}

// searchForID returns when this group knows whether another one has committed an id.
func (rp *Repairer) searchForID(ctx context.Context, c *replica.Replica, group string, in inquiry, id entry.ID) error {
	if _, exists := rp.Catalog.Current().Group(group); !exists {
		return nil
	}
	if last, heard := replica.Local[progress](c).heard.Load(group); heard {
		if doubts, err := last.(openAttempts).doubts(c, id); !doubts || err != nil {
			return err
		}
		in.Fenced = true
	}
	for {
		open, err := rp.search(ctx, c, group, in)
		if err != nil && !errors.Is(err, errUnfenced) { // a group that takes no writes still tells its commits
			return err
		}
		in.Fenced = err == nil
		if doubts, err := open.doubts(c, id); !doubts || err != nil {
			return err
		}
		if !sleep.For(ctx, watchPause) {
			return fmt.Errorf("an earlier attempt with this id is still undecided in group %s", group)
		}
	}
}

// doubts reports whether an attempt with an id is open in the other group, and unknown to this one.
func (open openAttempts) doubts(c *replica.Replica, id entry.ID) (bool, error) {
	if !slices.Contains(open.doubted, id) {
		return false, nil
	}
	v, err := c.State.View()
	if err != nil {
		return false, err
	}
	defer v.Close()
	r, err := v.Across(id)
	driverContinues := r != nil && (r.Status.Decided() || slices.Contains(open.undecided, r.Attempt))
	return !driverContinues, err
}

// pending returns what a group has yet to ask the others, or nil.
func (rp *Repairer) pending(c *replica.Replica) (*inquiry, error) {
	state := replica.Local[progress](c)
	if state.done.Load() {
		return nil, nil
	}
	cat, at := rp.Catalog.Current(), c.State.Position()
	g, err := readyGroup(cat, c)
	if err != nil {
		return nil, err
	}
	v, err := c.State.View()
	if err != nil {
		return nil, err
	}
	defer v.Close()
	searched, err := v.Searched()
	if err != nil {
		return nil, err
	}
	in := &inquiry{
		Group:       across.Identity(g),
		Incarnation: g.Incarnation,
		Revision:    v.Position().Revision,
		Kept:        cat.KeptAfter(g, searched),
		Until:       cat.LongGaps(g.Name),
	}
	if len(in.Kept) == 0 || len(cat.Groups) < 2 || at.Format < engine.FormatServices {
		state.done.Store(true)
		return nil, nil
	}
	return in, nil
}

// readyGroup returns a replica's group, or why it can't search yet.
func readyGroup(cat *catalog.Catalog, c *replica.Replica) (catalog.Group, error) {
	g, ok := cat.Group(c.Group)
	isRebuilding := g.Origin != nil && c.State.Position().Incarnation < g.Incarnation
	if !ok || g.Shard != c.Shard || isRebuilding {
		return g, errors.New("it is still being rebuilt")
	}
	return g, cat.Restore.Incomplete() // the groups that know its commits may be missing
}

// searchAll searches for what the group's recoveries have lost, and records that it has.
func (rp *Repairer) searchAll(c *replica.Replica) error {
	in, err := rp.pending(c)
	if in == nil {
		return err
	}
	if err := rp.searchEveryGroup(rp.Self.Ctx, c, *in); err != nil {
		return err
	}
	_, err = c.Operate(rp.Self.Ctx, participant.Report{Searched: in.Incarnation}.Operation())
	return err
}

// searchEveryGroup has three rounds. The first stops new attempts with a lost part, and the second waits for the open ones.
// The third finds those that have committed meanwhile, perhaps only in a group that was asked before.
func (rp *Repairer) searchEveryGroup(ctx context.Context, c *replica.Replica, in inquiry) (err error) {
	groups := rp.groupsToAsk(c)
	waiting := map[string][]string{}
	for _, group := range groups {
		open, failed := rp.search(ctx, c, group, in)
		waiting[group], err = slices.Clone(open.undecided), errors.Join(err, failed)
	}
	if err != nil {
		return err
	}

	in.Fenced = true
	for _, group := range groups {
		err = errors.Join(err, rp.awaitDecisions(ctx, c, group, in, waiting[group]))
	}
	if err != nil {
		return err
	}

	in.allAnswer = true
	for _, group := range groups {
		_, failed := rp.search(ctx, c, group, in)
		err = errors.Join(err, failed)
	}
	return err
}

// groupsToAsk ends with the replica's own group, which may have got a decide since its loss.
func (rp *Repairer) groupsToAsk(c *replica.Replica) (names []string) {
	for _, g := range rp.Catalog.Current().Groups {
		if g.Name != c.Group {
			names = append(names, g.Name)
		}
	}
	return append(names, c.Group)
}

// awaitDecisions searches a group until the attempts in waiting have ended.
func (rp *Repairer) awaitDecisions(ctx context.Context, c *replica.Replica, group string, in inquiry, waiting []string) error {
	ctx, cancel := context.WithTimeout(ctx, searchWait)
	defer cancel()
	for pause := watchPause; len(waiting) > 0; pause = min(2*pause, maxHoldPause) {
		process.Sleep(ctx, pause)
		open, err := rp.search(ctx, c, group, in)
		if err != nil {
			return err
		}
		waiting = slices.DeleteFunc(waiting, func(attempt string) bool { return !slices.Contains(open.undecided, attempt) })
	}
	return nil
}

// openAttempts is what a group can't tell yet. The fields are those of a page. Requests share it, so it is read-only.
type openAttempts struct {
	undecided []string
	doubted   []entry.ID
}

// search takes in what one group knows. It may be repeated, also by several nodes at once.
func (rp *Repairer) search(ctx context.Context, c *replica.Replica, group string, in inquiry) (open openAttempts, err error) {
	ctx, cancel := context.WithTimeout(rp.Groups.Pin(ctx), searchWait)
	defer cancel()
	var unfenced error
	for {
		p, err := rp.askManifests(ctx, group, in)
		if err != nil {
			return open, fmt.Errorf("ask group %s: %w", group, err)
		}
		if p.Unfenced != "" {
			unfenced = fmt.Errorf("ask group %s: %w: %s", group, errUnfenced, p.Unfenced)
		}
		open.undecided = append(open.undecided, p.Undecided...)
		open.doubted = append(open.doubted, p.Doubted...)
		for manifests := range slices.Chunk(p.Manifests, maxTakers) {
			if err := rp.takeAll(ctx, c, &in, manifests); err != nil {
				return open, err
			}
		}
		if p.Next == "" {
			break
		}
		in.After = p.Next
	}
	isComplete := unfenced == nil && !in.Outvoted // that search leaves out what a recovery has lost
	if isComplete {
		replica.Local[progress](c).heard.Store(group, open)
	}
	return open, unfenced
}
