package verify

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/engine/entry"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/router/order"
	"lockstep/txlog"
	"lockstep/txlog/loglimit"
	"lockstep/txlog/sleep"
)

const (
	// scrubRetry is the delay before a scrub without a verdict is retried.
	scrubRetry = 10 * time.Minute
	// scrubLimit bounds a scrub: a terabyte takes most of a day at the default pace.
	scrubLimit = 24 * time.Hour
	// heldPause and heldScrubPause are the intervals between checks while no majority agrees.
	// Running digests are cheap, so they are compared more often.
	heldPause      = 2 * time.Second
	heldScrubPause = 30 * time.Second
	// askPause is the interval between requests for digests. The primary gives up on a replica that
	// is silent for silenceLimit, or stragglerWait after a majority agrees.
	askPause      = 100 * time.Millisecond
	silenceLimit  = 10 * time.Second
	stragglerWait = time.Second
)

var errHalted = errors.New("halted")

// schedule tracks the checks of a group that this node leads.
type schedule struct {
	term uint64

	// A scrub takes as long as thousands of comparisons of running digests, so the two run
	// concurrently. Verdicts are ordered one at a time. ctx ends with the term.
	comparing, scrubbing bool
	ordering             sync.Mutex
	ctx                  context.Context
	end                  context.CancelFunc

	// at is when the last checkpoint was ordered.
	at time.Time
	// scrubAt is the earliest time for this primary's next scrub.
	scrubAt time.Time
}

// CheckIfDue starts a check of a group that this node leads, if one is due.
func (ver *Verifier) CheckIfDue(c *replica.Replica) {
	_, term, _ := c.Log.Leader()
	ver.mu.Lock()
	defer ver.mu.Unlock()
	g := ver.schedules[c.Group]
	if g == nil || g.term != term {
		// A new primary also waits one interval before its first checkpoint.
		old := g
		g = &schedule{term: term, at: time.Now()}
		g.ctx, g.end = context.WithCancel(ver.Self.Ctx)
		if old != nil {
			old.end()
		}
		ver.schedules[c.Group] = g
	}
	if contents, due := ver.checkDue(c, g); due {
		running := g.runningFlag(contents)
		*running = true
		ver.Self.Go(func() {
			err := ver.check(c, g, contents)
			ver.mu.Lock()
			*running = false
			ver.mu.Unlock()
			if err != nil && g.ctx.Err() == nil {
				ver.Self.Log.Info("a checkpoint had no verdict", "group", c.Group, "reason", err)
			}
		})
	}
}

// runningFlag returns the flag that is set while a check of this kind runs.
func (g *schedule) runningFlag(contents entry.Contents) *bool {
	if contents == entry.ContentsNone {
		return &g.comparing
	}
	return &g.scrubbing
}

// checkDue reports whether a checkpoint is due, and of which kind. Only one check of each kind runs
// at a time. The caller holds ver.mu.
func (ver *Verifier) checkDue(c *replica.Replica, g *schedule) (entry.Contents, bool) {
	now, j := time.Now(), c.State.Judged()
	if j.Held != nil {
		// Writes are blocked until a majority agrees, so check again soon.
		contents, pause := entry.ContentsNone, min(ver.Self.Config.CheckEvery, heldPause)
		if j.Held.HasContent {
			contents, pause = entry.ContentsScrubbed, heldScrubPause
			if every := ver.Self.Config.ScrubEvery; every > 0 {
				pause = min(every, pause)
			}
			if _, scrubbing := c.State.Scrubbing(); scrubbing {
				g.at = now // a new scrub would cancel that of Trust
			}
		}
		return contents, now.Sub(g.at) >= pause && !*g.runningFlag(contents)
	}
	var scrubbed time.Time
	if j.Content != nil {
		voters, _ := c.Log.KnownVoters()
		scrubbed = lastScrub(j.Content, voters, ver.Catalog.Current().VotingReplicas(c.Group))
	}
	if ver.Self.Config.ScrubEvery > 0 && !g.scrubbing && now.Sub(scrubbed) >= ver.Self.Config.ScrubEvery && !now.Before(g.scrubAt) && now.Sub(g.at) >= min(ver.Self.Config.CheckEvery, ver.Self.Config.ScrubEvery) {
		return entry.ContentsScrubbed, true
	}
	// Every revision after the last verdict needs a check, even if another primary wrote it.
	var judged uint64
	if j.Last != nil {
		judged = j.Last.Revision
	}
	due, since := c.State.Position().Revision-judged, now.Sub(g.at)
	return entry.ContentsNone, !g.comparing && (due > 0 && since >= ver.Self.Config.CheckEvery || due >= ver.Self.Config.CheckRevisions && since >= timing.MinCheckEvery)
}

// lastScrub returns when the contents were last compared. A slow replica may have missed the comparison
// for an operator's choice, so that counts only until the losers are rebuilt and can vote on another,
// or until scrubRetry has passed.
func lastScrub(v *entry.Verdict, voters []uint64, wanted []catalog.Replica) time.Time {
	recent := time.Since(time.UnixMilli(v.TimeMillis)) < scrubRetry // a loser that restarted may never learn that it lost
	loser := func(id uint64) bool { return recent && slices.Contains(v.Differed, id) }
	joining := func(p catalog.Replica) bool { return !slices.Contains(voters, p.ID) }
	if v.Chosen && !slices.ContainsFunc(voters, loser) && !slices.ContainsFunc(wanted, joining) {
		return time.Time{}
	}
	return time.UnixMilli(v.TimeMillis)
}

// check orders a checkpoint, collects the digests and orders the verdict.
func (ver *Verifier) check(c *replica.Replica, g *schedule, contents entry.Contents) error {
	ver.mu.Lock()
	g.at = time.Now()
	if contents != entry.ContentsNone {
		g.scrubAt = g.at.Add(min(ver.Self.Config.ScrubEvery, scrubRetry))
	}
	ver.mu.Unlock()
	p, err := ver.poll(g.ctx, c, contents)
	if err != nil {
		return err
	}
	ver.checks.checkpoints.WithLabelValues(c.Group, contentsName(contents)).Inc()
	v, ok := tally(p.answers, len(p.voters))
	if !ok {
		return fmt.Errorf("%d of %d copies answered: %w", len(p.answers), len(p.voters), errors.Join(p.silent...))
	}
	if ver.Self.Halted("verdict on " + contentsName(contents)) {
		return errHalted
	}
	g.ordering.Lock()
	defer g.ordering.Unlock()
	switch held := c.State.Judged().Held; {
	case c.State.Outdated(p.checkpoint):
		// Some answers are from replicas that are being replaced, and a held group can't replace them.
		return errors.New("the difference between the copies was settled meanwhile")
	case held == nil:
	case v.Held():
		return nil // a second such verdict could be ordered just after an operator's choice
	case v.Revision < held.Revision:
		return nil // a scrub that started before the divergence doesn't prove agreement
	}
	v.Checkpoint = p.checkpoint
	return ver.orderVerdict(g.ctx, c, &v)
}

func contentsName(c entry.Contents) string {
	return [...]string{"running", "asked", "scrub"}[c]
}

func (ver *Verifier) orderVerdict(ctx context.Context, c *replica.Replica, v *entry.Verdict) error {
	ctx, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	if _, err := c.Order(ctx, &order.Request{Command: v}); err != nil {
		return fmt.Errorf("order the verdict: %w", err)
	}
	result := "agreed"
	if v.Held() {
		result = "none"
		loglimit.Exempt(ver.Self.Log).Error("copies of a group differ and no majority of them agrees; the group takes no changes", "group", c.Group, "revision", v.Revision, "replicas", v.Differed)
	}
	ver.checks.verdicts.WithLabelValues(c.Group, result).Inc()
	return nil
}

// poll has the voters' answers for one checkpoint.
type poll struct {
	checkpoint uint64
	contents   entry.Contents
	voters     []txlog.Member
	answers    []vote
	silent     []error
}

// vote is one replica's answer.
type vote struct {
	replica uint64
	node    txlog.NodeID
	digests digestSet
}

// digestSet is equal for equal replicas.
type digestSet struct {
	revision         uint64
	running, content string
	unreadable       string
}

// poll orders a checkpoint and asks every voter for its digests. It returns when all have answered
// or failed, or shortly after a majority agrees.
func (ver *Verifier) poll(ctx context.Context, c *replica.Replica, contents entry.Contents) (*poll, error) {
	p := &poll{checkpoint: checkpointID(), contents: contents}
	ordering, cancel := context.WithTimeout(ctx, timing.CatalogWait)
	defer cancel()
	members, err := c.Log.Members(ordering)
	if err != nil {
		return nil, err
	}
	for _, m := range members.Members {
		if m.Voting && !m.Witness { // a witness has nothing to compare
			p.voters = append(p.voters, m)
		}
	}
	if _, err := c.Order(ordering, &order.Request{Command: &entry.Checkpoint{ID: p.checkpoint, Contents: contents}}); err != nil {
		return nil, fmt.Errorf("order a checkpoint: %w", err)
	}
	asking, stop := context.WithTimeout(ctx, scrubLimit)
	defer stop()
	type result struct {
		vote
		err error
	}
	results := make(chan result, len(p.voters)) // buffered, so that no sender blocks
	for _, m := range p.voters {
		ver.Self.Go(func() {
			d, err := ver.askDigests(asking, m.Node, digestQuestion{Group: c.Group, Checkpoint: p.checkpoint, Replica: m.Replica, Soon: true})
			results <- result{vote{m.Replica, m.Node, d}, err}
		})
	}
	var late <-chan time.Time
	for range p.voters {
		select {
		case r := <-results:
			if r.err != nil {
				p.silent = append(p.silent, fmt.Errorf("replica %d: %w", r.replica, r.err))
			} else {
				p.answers = append(p.answers, r.vote)
			}
		case <-late:
			return p, nil
		}
		if v, ok := tally(p.answers, len(p.voters)); ok && !v.Held() && late == nil {
			late = time.After(stragglerWait) // the others compare themselves with the verdict
		}
	}
	return p, nil
}

// askDigests asks a node until it has the digests, or is silent for too long.
func (ver *Verifier) askDigests(ctx context.Context, at txlog.NodeID, q digestQuestion) (digestSet, error) {
	heard := time.Now()
	for {
		once, cancel := context.WithTimeout(ctx, timing.AskWait)
		a, err := ver.digestOf(once, at, q)
		cancel()
		switch {
		case err == nil && !a.Pending:
			return digestSet{a.Revision, a.Running, a.Content, a.Unreadable}, nil
		case err == nil:
			heard = time.Now()
		case time.Since(heard) > silenceLimit:
			return digestSet{}, err
		}
		if !sleep.For(ctx, askPause) {
			return digestSet{}, ctx.Err()
		}
	}
}

// tally returns the verdict of the majority. If replicas differ and no majority agrees, the verdict
// says so. ok is false if too few answered to decide.
func tally(answers []vote, replicas int) (v entry.Verdict, ok bool) {
	answers = slices.Clone(answers)
	slices.SortFunc(answers, func(a, b vote) int { return int(int64(a.replica) - int64(b.replica)) })
	var best *vote
	most, same := 0, true
	for i := range answers {
		count := 0
		for j := range answers {
			if answers[j].digests == answers[i].digests {
				count++
			}
		}
		same = same && count == len(answers)
		if count > most && answers[i].digests.unreadable == "" {
			best, most = &answers[i], count
		}
	}
	if best != nil && 2*most > replicas {
		return verdictFor(best, answers), true
	}
	if same {
		return entry.Verdict{}, false
	}
	for i := range answers {
		v.Revision = max(v.Revision, answers[i].digests.revision)
		v.HasContent = v.HasContent || answers[i].digests.content != ""
		v.Differed = append(v.Differed, answers[i].replica)
	}
	return v, true
}

// verdictFor returns the verdict that declares one replica correct.
func verdictFor(right *vote, answers []vote) entry.Verdict {
	d := &right.digests
	v := entry.Verdict{Revision: d.revision, Running: parseDigest(d.running), HasContent: d.content != "", Content: parseDigest(d.content)}
	for i := range answers {
		if answers[i].digests == *d {
			v.Agreed = append(v.Agreed, answers[i].replica)
		} else {
			v.Differed = append(v.Differed, answers[i].replica)
		}
	}
	return v
}

// Trust lets an operator choose the correct replica if no majority agrees. Replicas that differ are
// rebuilt from it.
func (ver *Verifier) Trust(ctx context.Context, group, node string) (api.GroupStatus, error) {
	cat := ver.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return api.GroupStatus{}, api.UnknownGroup(group)
	}
	row, ok := cat.NodeNamed(node)
	c := ver.Replicas.Get(group)
	switch {
	case !ok:
		return api.GroupStatus{}, &api.Problem{Code: "not_found", Group: group, Detail: fmt.Sprintf("the cluster has no node %q", node)}
	case c == nil:
		return api.GroupStatus{}, &api.Problem{Code: "starting", Group: group, Detail: "this node has no copy of the group: ask a node that has one"}
	}
	held := c.State.Judged().Held
	if held == nil {
		return api.GroupStatus{}, &api.Problem{Code: "invalid", Group: group, Detail: "a majority of the group's copies agrees, or an operator has chosen already: there is nothing to choose"}
	}
	if p := checkVotes(cat, c, row); p != nil {
		return api.GroupStatus{}, p
	}
	contents := entry.ContentsNone
	if held.HasContent {
		contents = entry.ContentsScrubbed
	}
	if ver.Self.Halted("ask for a choice") {
		return api.GroupStatus{}, errHalted
	}
	p, err := ver.poll(ctx, c, contents)
	if err != nil {
		return api.GroupStatus{}, err
	}
	if err := ver.choose(c, p, row); err != nil {
		return api.GroupStatus{}, err
	}
	loglimit.Exempt(ver.Self.Log).Warn("an operator chose the copy to trust", "group", group, "source", node)
	ctx, cancel := context.WithTimeout(ctx, timing.StaleAfter)
	defer cancel()
	s, _ := process.Await(ctx, ver.Self, func() (api.GroupStatus, bool) { // only the others' reports are outdated
		s := ver.Monitor.GroupStatus(ver.Catalog.Current(), g)
		return s, s.Held == ""
	})
	return s, nil
}

// checkVotes refuses a node whose replica is not asked for its digests.
func checkVotes(cat *catalog.Catalog, c *replica.Replica, node catalog.Node) *api.Problem {
	voters, _ := c.Log.KnownVoters()
	var names []string
	for _, p := range cat.Replicas(c.Group) {
		if slices.Contains(voters, p.ID) {
			names = append(names, cat.NodeName(p.Node))
		}
	}
	if slices.Contains(names, node.Name) {
		return nil
	}
	return &api.Problem{Code: "invalid", Group: c.Group, Detail: fmt.Sprintf("node %s has no copy with a vote: choose %s", node.Name, api.JoinNames(names, "or"))}
}

// choose orders the verdict that a node's answer is right, unless another decision comes first.
func (ver *Verifier) choose(c *replica.Replica, p *poll, node catalog.Node) error {
	late := &api.Problem{Code: "changed", Group: c.Group, Detail: "a majority or another operator has decided meanwhile: lockstep status shows which copies are rebuilt"}
	// The hold may have ended before the checkpoint, which is then not outdated.
	if c.State.Judged().Held == nil || c.State.Outdated(p.checkpoint) {
		return late
	}
	i := slices.IndexFunc(p.answers, func(a vote) bool { return a.node == node.ID && a.digests.unreadable == "" })
	if i < 0 {
		return &api.Problem{Code: "behind", Group: c.Group, Detail: fmt.Sprintf("the copy on node %s did not answer with its digests: %v", node.Name, errors.Join(p.silent...))}
	}
	v := verdictFor(&p.answers[i], p.answers)
	v.Checkpoint, v.Chosen = p.checkpoint, true
	if ver.Self.Halted("order the choice") {
		return errHalted
	}
	if err := ver.orderVerdict(ver.Self.Ctx, c, &v); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ver.Self.Ctx, timing.CatalogWait)
	defer cancel()
	if _, err := process.Await(ctx, ver.Self, func() (any, bool) { return nil, c.State.Judged().Held == nil }); err != nil {
		return order.ErrOutcomeUnknown
	}
	if c.State.Outdated(p.checkpoint) {
		return late
	}
	return nil
}

// Forget ends the checks of a group whose replica has left this node.
func (ver *Verifier) Forget(group string) {
	ver.mu.Lock()
	defer ver.mu.Unlock()
	if g := ver.schedules[group]; g != nil {
		g.end()
		delete(ver.schedules, group)
	}
}
