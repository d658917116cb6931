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
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node/across"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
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
	heard   sync.Map // the names of the groups that have answered
	doubted sync.Map // the ids that were in page.Doubted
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

// searchForID returns when no commit of an id is unknown that another group has, or may yet get from a former incarnation.
func (rp *Repairer) searchForID(ctx context.Context, c *replica.Replica, group string, in inquiry, id entry.ID) error {
	if _, exists := rp.Catalog.Current().Group(group); !exists {
		return nil
	}
	if _, heard := replica.Local[progress](c).heard.Load(group); !heard {
		if _, err := rp.search(ctx, c, group, in); ignoreUnfenced(err) != nil {
			return err
		}
	}
	if doubted, err := isDoubted(c, id); !doubted || err != nil {
		return err
	}
	return ignoreUnfenced(rp.searchDecided(ctx, c, group, in))
}

// ignoreUnfenced is for a search for ids. The other group's own attempts have none of this group's.
func ignoreUnfenced(err error) error {
	if errors.Is(err, errUnfenced) {
		return nil
	}
	return err
}

// isDoubted reports whether another group had a prepared part of an id of which this group has no record.
func isDoubted(c *replica.Replica, id entry.ID) (bool, error) {
	if _, doubted := replica.Local[progress](c).doubted.Load(id); !doubted {
		return false, nil
	}
	v, err := c.State.View()
	if err != nil {
		return false, err
	}
	defer v.Close()
	known, err := v.Across(id)
	return known == nil, err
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

// searchEveryGroup asks the replica's own group too, which may have got a decide since its loss.
func (rp *Repairer) searchEveryGroup(ctx context.Context, c *replica.Replica, in inquiry) (err error) {
	for _, g := range rp.Catalog.Current().Groups {
		if g.Name != c.Group {
			err = errors.Join(err, rp.searchDecided(ctx, c, g.Name, in))
		}
	}
	return errors.Join(err, rp.searchDecided(ctx, c, c.Group, in))
}

// searchDecided searches a group until the attempts that were undecided at first have ended.
func (rp *Repairer) searchDecided(ctx context.Context, c *replica.Replica, group string, in inquiry) error {
	ctx, cancel := context.WithTimeout(ctx, searchWait)
	defer cancel()
	waiting, err := rp.search(ctx, c, group, in)
	for pause := watchPause; err == nil && len(waiting) > 0; pause = min(2*pause, maxHoldPause) {
		process.Sleep(ctx, pause)
		var still []string
		still, err = rp.search(ctx, c, group, in)
		waiting = slices.DeleteFunc(waiting, func(attempt string) bool { return !slices.Contains(still, attempt) })
	}
	return err
}

// search takes in what one group knows. It may be repeated, also by several nodes at once.
func (rp *Repairer) search(ctx context.Context, c *replica.Replica, group string, in inquiry) (undecided []string, err error) {
	ctx = rp.Groups.Pin(ctx)
	var unfenced error
	for {
		p, err := rp.askManifests(ctx, group, in)
		if err != nil {
			return nil, fmt.Errorf("ask group %s: %w", group, err)
		}
		if p.Unfenced != "" {
			unfenced = fmt.Errorf("ask group %s: %w: %s", group, errUnfenced, p.Unfenced)
		}
		undecided = append(undecided, p.Undecided...)
		for _, id := range p.Doubted {
			replica.Local[progress](c).doubted.Store(id, true)
		}
		for manifests := range slices.Chunk(p.Manifests, maxTakers) {
			if err := rp.takeAll(ctx, c, &in, manifests); err != nil {
				return nil, err
			}
		}
		if p.Next == "" {
			break
		}
		in.After = p.Next
	}
	if !in.Outvoted { // that search leaves out what a recovery has lost
		replica.Local[progress](c).heard.Store(group, true)
	}
	return undecided, unfenced
}

func (rp *Repairer) takeAll(ctx context.Context, c *replica.Replica, in *inquiry, manifests [][]byte) error {
	v, err := freshView(ctx, c)
	if err != nil {
		return err
	}
	defer v.Close()
	errs := make([]error, len(manifests))
	var takers sync.WaitGroup
	for i, manifest := range manifests {
		r, known, err := in.read(v, manifest)
		if errs[i] = err; err == nil {
			takers.Go(func() { errs[i] = rp.take(ctx, c, in, r, known) })
		}
	}
	takers.Wait()
	return errors.Join(errs...)
}

// read decodes a manifest. If the group may have lost that record, it also returns the one that it has for the id, or nil.
func (in *inquiry) read(v *partition.View, manifest []byte) (r, known *coordinator.Record, err error) {
	if r, err = coordinator.Decode(manifest); err != nil || !in.mayLackRecord(r) {
		return r, nil, err
	}
	known, err = v.Across(r.ID)
	return r, known, err
}

// hasForgotten reports whether the group coordinated a commit, but must adopt it again.
func (in *inquiry) hasForgotten(r, known *coordinator.Record) bool {
	switch {
	case !in.mayLackRecord(r):
		return false
	case known == nil || !known.Status.Decided():
		return true
	case known.Attempt == r.Attempt:
		return known.Status != coordinator.Committed // the end of a recovered log can have an abort that never took effect
	}
	return in.Outvoted // a recovered group asks the others before it uses an id again
}

// take restores what it can of a commit, and lists the rest as missing.
func (rp *Repairer) take(ctx context.Context, c *replica.Replica, in *inquiry, r, known *coordinator.Record) error {
	if in.Outvoted {
		in.heard.Store(r.Attempt, true)
	} else {
		isSettled, err := rp.settleRetry(ctx, r, known)
		if isSettled || err != nil {
			return err
		}
	}
	if in.mayLackParts(r) {
		if err := reportLoss(ctx, c, in, r); err != nil {
			return err
		}
	}
	if !in.hasForgotten(r, known) {
		return nil
	}
	return rp.Adopt(ctx, r, in.Incarnation)
}

// reportLoss repeats the decide, whose answer says how many of the group's parts have survived.
func reportLoss(ctx context.Context, c *replica.Replica, in *inquiry, r *coordinator.Record) error {
	o, err := c.Operate(ctx, r.Decision().Operation())
	if err != nil {
		return err
	}
	decided, err := participant.ParseDecided(o.Result)
	if err != nil {
		return err
	}
	v, err := c.State.View() // after the decide, because a receipt may have expired just before it
	if err != nil {
		return err
	}
	lost, err := in.unlistedParts(v, r, decided)
	v.Close()
	if err != nil {
		return err
	}
	loss := driver.LossOf(r, lost)
	if slices.ContainsFunc(loss.Documents, func(doc []byte) bool { return mayWrite(c.State.Compiled(), doc) }) {
		_, err = c.Operate(ctx, participant.Report{Losses: []participant.Loss{loss}}.Operation())
	}
	return err
}

// groupMemory is implemented by partition.View.
type groupMemory interface {
	ReceiptsSince() uint64
	WasReported(participant.Loss) (bool, error)
}

// unlistedParts is lostParts, unless a search with more receipts has listed these parts together with an earlier one.
func (in *inquiry) unlistedParts(group groupMemory, r *coordinator.Record, decided participant.Decided) ([]coordinator.Part, error) {
	own := driver.PartsIn(in.Group, r)
	lost := in.lostParts(r, decided, group.ReceiptsSince())
	isGuess := decided.Status == participant.Missing && len(lost) > 0 && len(lost) < len(own)
	if !isGuess {
		return lost, nil
	}
	listed, err := group.WasReported(driver.LossOf(r, own))
	if listed || err != nil {
		return nil, err
	}
	return lost, nil
}

// lostParts returns the group's parts of a commit that it has not applied.
func (in *inquiry) lostParts(r *coordinator.Record, decided participant.Decided, receiptsSince uint64) []coordinator.Part {
	own := driver.PartsIn(in.Group, r)
	switch decided.Status {
	case participant.Committed:
		return own[min(decided.Parts, len(own)):]
	case participant.Missing:
		return in.partsWithoutReceipt(own, receiptsSince)
	default:
		return own
	}
}

// partsWithoutReceipt returns the lost ones among the parts of an attempt of which the group knows nothing.
func (in *inquiry) partsWithoutReceipt(own []coordinator.Part, receiptsSince uint64) []coordinator.Part {
	mayHaveExpired := func(p coordinator.Part) bool { return p.PreparedAt < receiptsSince }
	switch {
	case !slices.ContainsFunc(own, mayHaveExpired):
		return own // any decide would have left a receipt
	case in.Outvoted:
		return nil // the group has used these revisions too, perhaps for these very parts
	}
	return own[max(0, slices.IndexFunc(own, in.mayLackPart)):]
}

// mayWrite is also true if the document doesn't fit the schema, whose last change may be lost too.
func mayWrite(schema *program.Compiled, doc []byte) bool {
	typed, refusal := program.ParseTransaction(doc, schema)
	if refusal != nil {
		return true
	}
	if typed.Proc >= 0 {
		return !schema.Procs[typed.Proc].ReadOnly
	}
	prog, refusal := schema.Inline(typed.Source)
	return refusal != nil || !prog.ReadOnly
}
