package recovery

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/monitor"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// planned is a plan with the fields that clients don't see.
type planned struct {
	api.RecoveryPlan
	basis   *catalog.Catalog // that the plan was made with
	at      txlog.NodeID
	replica uint64
	shard   uint64 // set if the replica belongs to a former shard
	time    int64  // of the replica's state, in Unix milliseconds; 0 if unknown
	// logsGrow means that an outvoted member may keep a leader in office, which then logs requests that it can't commit.
	logsGrow bool
	// repeatsNumbers means that the source's node is of an earlier release, and would leave the sequences as they are.
	repeatsNumbers bool
}

// RecoveryPlan reports a group's surviving replicas and what a recovery would lose.
func (rp *Planner) RecoveryPlan(ctx context.Context, group string) (api.RecoveryPlan, error) {
	p, err := rp.planRecovery(ctx, group)
	if err != nil {
		return api.RecoveryPlan{}, err
	}
	p.TakesChoices = true
	return p.RecoveryPlan, nil
}

func (rp *Planner) planRecovery(ctx context.Context, group string) (*planned, error) {
	if group == catalog.SystemGroup {
		return rp.planCatalog(ctx)
	}
	if err := rp.Catalog.CatchUp(ctx); err != nil {
		return nil, err // the decision is a transaction of the catalog
	}
	cat := rp.Catalog.Current()
	g, ok := cat.Group(group)
	if !ok {
		return nil, api.UnknownGroup(group)
	}
	answers, saved := rp.askWithBackups(ctx, cat, group)
	return recoveryWithBackups(cat, g, answers, saved)
}

// statusReplaced marks a replica that was replaced while its node was away. It is no longer a
// member, and is used only if no member has as much.
const statusReplaced = "replaced"

// recoverQuestion asks a node about its data of a group.
type recoverQuestion struct {
	Group string `json:"group"`
	// Quick skips the wait for a majority. A failover doesn't depend on that.
	Quick bool `json:"quick,omitempty"`
	// Sources asks for the best replicas of all groups on these nodes instead.
	Sources []txlog.NodeID `json:"sources,omitempty"`
	// Renew orders the node to rebuild the catalog from its replica.
	Renew *datadir.Renewal `json:"renew,omitempty"`
}

// recoverAnswer describes a node's data of a group.
type recoverAnswer struct {
	Open      bool   `json:"open"`
	Shard     uint64 `json:"shard"`
	Replica   uint64 `json:"replica"`
	Revision  uint64 `json:"revision"`
	Applied   uint64 `json:"applied"`
	Time      int64  `json:"time_ms,omitempty"`
	LastIndex uint64 `json:"last_index"`
	LastTerm  uint64 `json:"last_term"`
	Diverged  bool   `json:"diverged"`
	// Outvoted is set if the replica still answers its leader, although it will never confirm an entry.
	Outvoted bool `json:"outvoted,omitempty"`
	// HasRival is set for a catalog that was recovered a second time elsewhere.
	HasRival bool `json:"has_rival,omitempty"`
	// HasTokens is set for a catalog that has tokens.
	HasTokens bool `json:"has_tokens,omitempty"`
	// SkipsNumbers is set by the nodes that let sequences jump when they rebuild a group.
	SkipsNumbers bool `json:"skips_numbers,omitempty"`
	// Unready is set if the replica has a log, but its state is not open or is still being installed.
	Unready bool `json:"unready,omitempty"`
	// Unsure says why a running node can't describe its data. The other fields are then empty.
	Unsure string `json:"unsure,omitempty"`
	// Majority is set if a majority has just confirmed the primary.
	Majority bool `json:"majority"`
	// Heard has the last reports of other nodes' replicas.
	Heard map[string]heardReplica `json:"heard"`
	// Replaced is nil unless the node has kept a replaced replica.
	Replaced *reconcile.ReplacedReplica `json:"replaced,omitempty"`
}

type heardReplica struct {
	Revision uint64    `json:"revision"`
	At       time.Time `json:"at"`
}

// AnswerRecover handles another node's recoverQuestion.
func (rp *Planner) AnswerRecover(ctx context.Context, _ uint64, raw []byte) ([]byte, error) {
	var q recoverQuestion
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, err
	}
	if q.Renew != nil {
		return nil, rp.acceptRenewal(ctx, q.Renew)
	}
	if q.Sources != nil {
		return json.Marshal(rp.findSources(ctx, q.Sources))
	}
	a, err := rp.recoverable(ctx, q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}

// recoverable describes this node's data of a group. A failure is an answer too, or the plan would
// take the node for lost. But a catalog that is closed may wait for the very recovery that is planned.
func (rp *Planner) recoverable(ctx context.Context, q recoverQuestion) (recoverAnswer, error) {
	group := q.Group
	if group == catalog.SystemGroup && rp.Replicas.Get(group) == nil && rp.Replicas.Rebuilding(group) == nil {
		return recoverAnswer{}, &api.Problem{Code: "starting", Detail: "the node's copy of the catalog is not open yet"}
	}
	a, err := rp.describe(ctx, group, q.Quick)
	if err != nil {
		a = recoverAnswer{Unsure: err.Error()}
	}
	return a, nil
}

func (rp *Planner) describe(ctx context.Context, group string, quick bool) (a recoverAnswer, err error) {
	waiting, cancel := context.WithTimeout(ctx, timing.AskWait/2) // the answer must arrive in time
	defer cancel()
	// A starting node must not say that it has no copy. The plan could then take an older one.
	if group != catalog.SystemGroup {
		select {
		case <-rp.Reconciler.Opened():
		case <-waiting.Done():
			return a, errors.New("it has not opened its copies yet")
		}
	}
	a.SkipsNumbers = true
	a.Heard = map[string]heardReplica{}
	for id, h := range rp.Monitor.LastReports() {
		if r, ok := h.Report.Groups[group]; ok && !r.Witness {
			a.Heard[id.String()] = heardReplica{Revision: r.Revision, At: h.Heard}
		}
	}
	a.Diverged = rp.Replicas.Rebuilding(group) != nil
	if a.Replaced, err = rp.Reconciler.Replaced(waiting, group); err != nil {
		return a, err
	}
	if a.Replaced != nil && a.Replaced.Moves && !quick { // only a failover keeps the node from going on
		return a, errors.New("it is handing a former copy to its successor")
	}
	c := rp.Replicas.Get(group)
	if c == nil {
		return a, rp.describeUnopened(&a, group)
	}
	needed, err := rp.Replicas.Logs().StateNeeded(c.Shard, c.Log.Replica())
	if err != nil {
		return a, err
	}
	pos := c.State.Position()
	a.Open, a.Shard, a.Replica, a.Revision, a.Applied = true, c.Shard, c.Log.Replica(), pos.Revision, pos.Index
	a.Time, a.Unready, a.Outvoted = pos.NowMillis, pos.Index < needed, outvote.IsGivenUp(c)
	if a.LastIndex, a.LastTerm, err = rp.Replicas.Logs().LogEnd(c.Shard, a.Replica); err != nil {
		return a, err
	}
	a.HasRival = group == catalog.SystemGroup && len(monitor.Rivals(rp.Catalog.Current(), rp.Monitor.LastReports())) > 0
	a.HasTokens = group == catalog.SystemGroup && rp.Catalog.Current().HasTokens()
	a.Majority = !quick && rp.hasMajority(ctx, c.Log)
	return a, nil
}

// describeUnopened adds the log of a member that should be open here and is not.
func (rp *Planner) describeUnopened(a *recoverAnswer, group string) (err error) {
	if a.Diverged {
		return nil
	}
	cat := rp.Catalog.Current()
	g, _ := cat.Group(group)
	row, mine := cat.Replica(group, rp.Self.ID)
	if !mine || row.Away || row.Kind == catalog.KindWitness || !rp.Replicas.Logs().HasData(g.Shard, row.ID) {
		return nil
	}
	a.Unready, a.Shard, a.Replica = true, g.Shard, row.ID
	a.LastIndex, a.LastTerm, err = rp.Replicas.Logs().LogEnd(g.Shard, row.ID)
	return err
}

// hasMajority reports whether a majority confirms the group's primary in time.
func (rp *Planner) hasMajority(ctx context.Context, log *txlog.Group) bool {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(rp.Self.Config.Overrides.MajorityWait, timing.MajorityWait))
	defer cancel()
	_, err := log.ReadIndex(ctx)
	return err == nil
}

// askRecoverable asks all nodes what they have of a group.
func (rp *Planner) askRecoverable(ctx context.Context, cat *catalog.Catalog, group string) map[txlog.NodeID]recoverAnswer {
	return rp.askNodes(ctx, cat.Nodes, recoverQuestion{Group: group})
}

func (rp *Planner) askNodes(ctx context.Context, nodes []catalog.Node, q recoverQuestion) map[txlog.NodeID]recoverAnswer {
	var mu sync.Mutex
	answers := map[txlog.NodeID]recoverAnswer{}
	var asking sync.WaitGroup
	for _, row := range nodes {
		asking.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
			defer cancel()
			var a recoverAnswer
			var err error
			if row.ID == rp.Self.ID {
				a, err = rp.recoverable(ctx, q)
			} else {
				err = rp.askPeer(ctx, row.ID, q, &a)
			}
			if err != nil {
				return
			}
			mu.Lock()
			answers[row.ID] = a
			mu.Unlock()
		})
	}
	asking.Wait()
	return answers
}

// askPeer asks another node, and decodes its answer unless into is nil.
func (rp *Planner) askPeer(ctx context.Context, at txlog.NodeID, q recoverQuestion, into any) error {
	raw, err := json.Marshal(q)
	if err != nil {
		return err
	}
	raw, err = rp.Peers.Call(ctx, uint64(at), service.Recover, raw)
	if err != nil || into == nil {
		return err
	}
	return json.Unmarshal(raw, into)
}

// recoveryOf computes the plan from the nodes' answers. It is a pure function.
func recoveryOf(cat *catalog.Catalog, g catalog.Group, answers map[txlog.NodeID]recoverAnswer) (*planned, error) {
	p := &planned{basis: cat, RecoveryPlan: api.RecoveryPlan{Group: g.Name, Copies: []api.SurvivingCopy{}, MayBeLost: []api.LostRevisions{}, Warnings: []string{}}}
	var best *recoverAnswer
	var withReplaced []txlog.NodeID
	var away, unsure []string
	for _, row := range cat.Replicas(g.Name) {
		a, answered := answers[row.Node]
		name := cat.NodeName(row.Node)
		// The log counts, because after a crash it may hold everything and the state nothing yet.
		has := (a.Open || a.Unready) && a.LastIndex > 0 && a.Shard == g.Shard && a.Replica == row.ID
		s := api.SurvivingCopy{Node: name, Kind: row.Kind, Status: "unavailable"}
		switch {
		case !answered:
			if row.Kind != catalog.KindWitness {
				away = append(away, name)
				lastHeard(&s, row.Node, answers)
			}
		case row.Kind == catalog.KindWitness:
			s.Status = "none"
		case a.Unsure != "":
			unsure = append(unsure, fmt.Sprintf("node %s can't describe its copy of group %s (%s)", name, g.Name, a.Unsure))
		case a.Diverged:
			s.Status = "diverged"
		case has && a.Majority && !majorityIsNoHelp(answers):
			return nil, &api.Problem{Code: "quorum_present", Group: g.Name, Detail: fmt.Sprintf("the majority of group %s answers, as node %s says: there is nothing to recover", g.Name, name)}
		case has && !isAhead(a.Replaced, &a):
			p.logsGrow = p.logsGrow || a.Outvoted
			s.Revision, s.LastTerm, s.LastIndex = a.Revision, a.LastTerm, a.LastIndex
			if !a.Unready {
				s.Status = "available"
			}
			if best == nil || isBetter(&a, best) {
				best, p.Node, p.at, p.replica = &a, name, row.Node, row.ID
			}
		case a.Replaced != nil:
			s.Status, s.Revision, s.LastTerm, s.LastIndex = statusReplaced, a.Replaced.Revision, a.Replaced.LastTerm, a.Replaced.LastIndex
			withReplaced = append(withReplaced, row.Node)
		default:
			s.Status = "none"
		}
		p.Copies = append(p.Copies, s)
	}
	if len(unsure) > 0 {
		return nil, &api.Problem{Code: "starting", Group: g.Name, Detail: strings.Join(unsure, ", and ") + ": try again; to give a copy up, stop its node"}
	}
	if spare, spareAt := bestReplaced(withReplaced, answers, best); spare != nil {
		p.Node, p.at, p.replica, p.shard = cat.NodeName(spareAt), spareAt, spare.Replica, spare.Shard
		best = &recoverAnswer{Revision: spare.Revision, Applied: spare.Applied, LastIndex: spare.LastIndex}
		lost := fmt.Sprintf("the copy on %s was replaced while it was away and is no longer a member: all later updates are lost", p.Node)
		if len(away) > 0 {
			lost += fmt.Sprintf(", unless one of %s comes back", strings.Join(away, ", "))
		}
		p.Warnings = append(p.Warnings, lost)
	}
	sourceMayReturn := g.Origin != nil && !advice.IsReplaced(cat.NodeName(g.Origin.NodeID))
	if best == nil && sourceMayReturn {
		return nil, &api.Problem{Code: "no_copy", Group: g.Name, Detail: fmt.Sprintf("group %s is being rebuilt from the copy on node %s, and no other has it: wait for that node, or start it", g.Name, cat.NodeName(g.Origin.NodeID))}
	}
	if best == nil && len(away) == 0 {
		return nil, &api.Problem{Code: "no_copy", Group: g.Name, Detail: fmt.Sprintf("all nodes of group %s answer, and none has a usable copy", g.Name)}
	}
	if best == nil {
		detail := "no node that answers has a copy of group " + g.Name
		if mayReturn := advice.MayReturn(away); len(mayReturn) > 0 {
			detail += ": start one of " + strings.Join(mayReturn, ", ")
		}
		return nil, &api.Problem{Code: "no_copy", Group: g.Name, Detail: detail}
	}
	if best.Unready {
		return nil, &api.Problem{Code: "starting", Group: g.Name, Detail: fmt.Sprintf("the best copy of group %s is on node %s and is not open yet: try again, and read that node's log if this lasts; to give that copy up, stop the node", g.Name, p.Node)}
	}
	p.Warnings = append(p.Warnings, outvotedWarnings(cat, g, p.at, answers)...)
	p.time, p.Revision, p.Unapplied = best.Time, best.Revision, best.LastIndex-min(best.LastIndex, best.Applied)
	for _, s := range p.Copies {
		if s.Status == "unavailable" && s.Revision > p.Revision {
			p.MayBeLost = append(p.MayBeLost, api.LostRevisions{Node: s.Node, From: p.Revision + 1, To: s.Revision})
		}
	}
	if len(away) > 0 {
		p.Warnings = append(p.Warnings, awayWarnings(g, p.Node, strings.Join(away, ", "))...)
	}
	p.repeatsNumbers = !answers[p.at].SkipsNumbers
	p.Token = tokenOf(g, p)
	return p, nil
}

// majorityIsNoHelp reports whether a majority that answers its leader may be unable to commit, or has a rival.
func majorityIsNoHelp(answers map[txlog.NodeID]recoverAnswer) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(answers)), func(a recoverAnswer) bool { return a.Outvoted || a.HasRival })
}

// outvotedWarnings says what becomes of each outvoted member.
func outvotedWarnings(cat *catalog.Catalog, g catalog.Group, source txlog.NodeID, answers map[txlog.NodeID]recoverAnswer) (all []string) {
	for _, row := range cat.Replicas(g.Name) {
		a := answers[row.Node]
		if !a.Outvoted || a.Diverged {
			continue
		}
		fate := "so it is not used, even if it has more: lockstep group salvage lists it afterwards"
		if row.Node == source {
			fate = "but no better one answers: if possible, start another node first"
		}
		all = append(all, fmt.Sprintf("the copy on %s was outvoted and may mix two histories, %s", cat.NodeName(row.Node), fate))
	}
	return all
}

// isBetter compares two members as an election does. Of two equal logs, the one that is ready wins.
//
// An outvoted member comes last. If both histories have used the same term, its log matches the leader's,
// and its state has executed the other history's end on top of its own.
func isBetter(a, b *recoverAnswer) bool {
	if a.Outvoted != b.Outvoted {
		return b.Outvoted
	}
	order := cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex))
	return order > 0 || order == 0 && b.Unready && !a.Unready
}

// bestReplaced returns the best of some nodes' replaced replicas that is ahead of a member, or nil.
func bestReplaced(nodes []txlog.NodeID, answers map[txlog.NodeID]recoverAnswer, member *recoverAnswer) (best *reconcile.ReplacedReplica, at txlog.NodeID) {
	for _, node := range nodes {
		r := answers[node].Replaced
		if isAhead(r, member) && (best == nil || r.Compare(best) > 0) {
			best, at = r, node
		}
	}
	return best, at
}

// isAhead reports whether a replaced replica has committed entries that a member lacks. That happens
// while the member catches up. Both may be nil.
func isAhead(replaced *reconcile.ReplacedReplica, member *recoverAnswer) bool {
	if replaced == nil || member == nil {
		return replaced != nil
	}
	wasDeposed := replaced.Term != 0 && replaced.Term < member.LastTerm && !member.Outvoted // its end was never committed
	return replaced.Applied > member.LastIndex && replaced.Shard == 0 && !wasDeposed
}

// awayWarnings explains the risks of rebuilding a group without its unreachable replicas.
func awayWarnings(g catalog.Group, from, away string) []string {
	again := fmt.Sprintf("start %s again only while the catalog has its majority: otherwise they don't learn of this recovery, open their copies after %v, and accept updates if they are a majority of the old group", away, timing.CatalogPatience)
	if g.Name == catalog.SystemGroup {
		again = fmt.Sprintf("start %s again only while %s runs and they can reach it: otherwise they don't learn of this recovery, and continue with the old catalog if they are a majority of it", away, from)
	}
	return []string{
		fmt.Sprintf("%s can't be reached, which does not mean that they are lost: check whether they run; if they do, repair the network, or, if their addresses have changed, restart one node with --join and the raft addresses of the others, and nothing is lost", away),
		fmt.Sprintf("be sure that %s are down, not merely cut off: as long as they reach each other they may still take updates, which would be lost", away),
		fmt.Sprintf("updates that %s acknowledged after their last report are lost as well; if possible, bring one of them back instead; if one returns later, lockstep group salvage finds them", away),
		again,
	}
}

// lastHeard fills in the latest report that any node has of an unreachable replica.
func lastHeard(s *api.SurvivingCopy, id txlog.NodeID, answers map[txlog.NodeID]recoverAnswer) {
	for _, a := range answers {
		h, ok := a.Heard[id.String()]
		if !ok {
			continue
		}
		s.Revision = max(s.Revision, h.Revision)
		if !h.At.IsZero() && (s.LastHeard == nil || h.At.After(*s.LastHeard)) {
			at := h.At.UTC().Truncate(time.Second)
			s.LastHeard = &at
		}
	}
}

// tokenOf hashes the facts behind a plan: the group and the positions of its reachable replicas.
func tokenOf(g catalog.Group, p *planned) string {
	h := sha256.New()
	fmt.Fprintf(h, "%s %d %d %s %d\n", g.Name, g.Shard, g.Incarnation, p.Node, p.replica)
	for _, s := range p.Copies {
		switch {
		case s.Status == "available" && p.logsGrow:
			fmt.Fprintf(h, "%s %d\n", s.Node, s.Revision)
		case s.Status == "available" || s.Status == statusReplaced:
			fmt.Fprintf(h, "%s %d %d %d\n", s.Node, s.Revision, s.LastTerm, s.LastIndex)
		default:
			fmt.Fprintf(h, "%s %s\n", s.Node, s.Status)
		}
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
