package site

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/outvote"
	"lockstep/router/node/monitor"
	"lockstep/router/node/process"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// OpSalvage is the question that Salvager.Answer answers.
const OpSalvage = "salvage"

// salvageCatalog is this node's copy of the catalog.
type salvageCatalog interface {
	CatchUp(ctx context.Context) error
	Current() *catalog.Catalog
	Execute(ctx context.Context, basis *catalog.Catalog, doc []byte) (outcome.Outcome, error)
	View() (*partition.View, error)
	WaitRevision(ctx context.Context, revision uint64)
}

// Salvager shows, forks and discards the data that failovers, recoveries and verdicts have given up. Any
// node takes the requests, and the one with the data does the work.
type Salvager struct {
	Self     *process.Process
	Catalog  salvageCatalog
	Replicas interface {
		Get(name string) *replica.Replica
		OpenOffline(ctx context.Context, group, dir string, diverged func(partition.Finding)) (*partition.Partition, error)
	}
	Monitor Monitor
	Remote  interface {
		AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
	}
	Backup interface {
		Restore(ctx context.Context, spec api.RestoreSpec, recording io.Reader) (api.Restored, error)
	}
	Reconciler interface {
		CompleteLost(ctx context.Context, l reconcile.LostCopy) error
		DropLost(ctx context.Context, shard uint64) error
		IsCurrent(ctx context.Context, cat *catalog.Catalog, group string) bool
		LostCopies(era uint64) (found []reconcile.LostCopy, complete bool, err error)
	}
	Singles interface {
		DropCopy(ctx context.Context, l reconcile.LostCopy) error
	}
	Guard interface {
		TimelineOfPrimary(ctx context.Context, cat *catalog.Catalog, group string, shard uint64) outvote.Timeline
	}

	mu      sync.Mutex
	held    []*heldCopy // the latest copy of each shard that this node has set aside
	era     uint64      // held is complete up to this failover,
	breaks  uint64      // and up to these Breaks of the catalog
	forking *forkJob    // the latest fork
}

// salvageQuestion asks a node for its list, unless it has a shard to read or is told to discard.
type salvageQuestion struct {
	api.SalvageSpec
	Era     uint64 `json:"era"`
	Breaks  uint64 `json:"breaks,omitempty"`
	Shard   uint64 `json:"shard,omitempty"`
	Replica uint64 `json:"replica,omitempty"`
	Discard bool   `json:"discard,omitempty"`
}

type salvageAnswer struct {
	Copies []foundCopy `json:"copies,omitempty"`
	Page   api.Salvage `json:"page,omitzero"`
}

type foundCopy struct {
	api.SetAside
	At      txlog.NodeID `json:"at"`
	Shard   uint64       `json:"shard"`
	Replica uint64       `json:"replica"`
}

func (s *Salvager) ask(ctx context.Context, at txlog.NodeID, q salvageQuestion) (a salvageAnswer, err error) {
	if at == s.Self.ID {
		return s.answer(ctx, q)
	}
	doc, err := json.Marshal(q)
	if err == nil {
		err = s.Remote.AskNode(ctx, at, remote.Question{Op: OpSalvage, Document: string(doc)}, &a)
	}
	return a, err
}

// survey asks all nodes for their data. Of each id, the most advanced copy comes first.
func (s *Salvager) survey(ctx context.Context) (found []foundCopy, missing []string, err error) {
	if err := s.Catalog.CatchUp(ctx); err != nil { // a node of the old site may not know of the failover
		return nil, nil, err
	}
	cat := s.Catalog.Current()
	s.Monitor.AskSilent(cat)
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	answers := make([]*salvageAnswer, len(cat.Nodes))
	var asking sync.WaitGroup
	for i, row := range cat.Nodes {
		if row.ID == s.Self.ID || s.Monitor.Reachable(row.ID) {
			asking.Go(func() {
				if a, err := s.ask(ctx, row.ID, salvageQuestion{Era: cat.Sites.Era, Breaks: cat.Breaks()}); err == nil {
					answers[i] = &a
				}
			})
		}
	}
	asking.Wait()
	for i, a := range answers {
		if a == nil {
			missing = append(missing, cat.Nodes[i].Name)
		} else {
			found = append(found, a.Copies...)
		}
	}
	for i := range found {
		if c := &found[i]; c.ID == "" { // from an earlier version
			c.ID, c.Cause = reconcile.LostCopy{Shard: c.Shard}.ID(), api.ByFailover
		}
	}
	slices.Sort(missing)
	slices.SortFunc(found, bestFirst)
	return found, missing, nil
}

// bestFirst prefers a complete copy, unless an incomplete one has later revisions.
func bestFirst(a, b foundCopy) int {
	return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(b.Failover, a.Failover), cmp.Compare(a.ID, b.ID), cmp.Compare(b.Last, a.Last),
		cmp.Compare(a.Error, b.Error), cmp.Compare(a.Incomplete, b.Incomplete), cmp.Compare(a.Node, b.Node))
}

// SetAside lists the set-aside data of all nodes.
func (s *Salvager) SetAside(ctx context.Context) (api.SetAsideList, error) {
	found, missing, err := s.survey(ctx)
	list := api.SetAsideList{Copies: []api.SetAside{}, Missing: missing}
	for _, c := range found {
		list.Copies = append(list.Copies, c.SetAside)
	}
	return list, err
}

// copiesOf is like survey, for one group and one id.
func (s *Salvager) copiesOf(ctx context.Context, spec api.SalvageSpec) (found []foundCopy, missing []string, err error) {
	found, missing, err = s.survey(ctx)
	found = slices.DeleteFunc(found, func(c foundCopy) bool {
		return c.Group != spec.Group || spec.Failover != 0 && c.Failover != spec.Failover || spec.ID != "" && c.ID != spec.ID
	})
	if n := len(found); n > 0 && found[0].ID != found[n-1].ID {
		err = &api.Problem{Code: "invalid", Group: spec.Group, Detail: fmt.Sprintf("data of group %s was set aside several times: choose from lockstep group salvage, such as --id %s", spec.Group, found[0].ID)}
	}
	return found, missing, err
}

// Salvage lists the transactions that only the most advanced copy has. With spec.As it first forks
// that copy, which continues if ctx ends. Repeating the call only waits again.
func (s *Salvager) Salvage(ctx context.Context, spec api.SalvageSpec) (api.Salvage, error) {
	found, missing, err := s.copiesOf(ctx, spec)
	if err != nil {
		return api.Salvage{}, err
	}
	if len(found) == 0 {
		detail := fmt.Sprintf("no such data of group %s is set aside", spec.Group)
		if missing != nil {
			detail += ", except perhaps on " + some(missing) + ", which did not answer"
		}
		return api.Salvage{}, &api.Problem{Code: "not_found", Group: spec.Group, Detail: detail + ": lockstep group salvage lists what there is"}
	}
	best := found[0]
	spec.ID = best.ID
	a, err := s.ask(ctx, best.At, salvageQuestion{SalvageSpec: spec, Era: best.Failover, Shard: best.Shard, Replica: best.Replica})
	if err != nil {
		return api.Salvage{}, salvageProblem(best, err)
	}
	a.Page.Missing = missing
	for _, c := range found {
		if c.Error != "" {
			a.Page.Notes = append(a.Page.Notes, fmt.Sprintf("a copy on %s can't be read, and may have more: %s", c.Node, c.Error))
		} else if c.Incomplete != "" {
			a.Page.Notes = append(a.Page.Notes, fmt.Sprintf("a copy on %s lacks the end of its log, so later transactions may be missing; the node keeps the log and tries again: %s", c.Node, c.Incomplete))
		}
	}
	return a.Page, nil
}

// Discard deletes a group's set-aside data on all nodes that answer, and returns what it has deleted.
func (s *Salvager) Discard(ctx context.Context, spec api.SalvageSpec) (api.SetAsideList, error) {
	found, missing, err := s.copiesOf(ctx, spec)
	list := api.SetAsideList{Copies: []api.SetAside{}, Missing: missing}
	if err != nil {
		return list, err
	}
	for _, c := range found {
		if spec.Through != nil && c.Last > *spec.Through {
			return list, &api.Problem{Code: "changed", Group: c.Group, Detail: fmt.Sprintf("nothing was deleted, because %s has group %s up to revision %d, and only %d was confirmed: look at it with lockstep group salvage %[2]s, and repeat the command", c.Node, c.Group, c.Last, *spec.Through)}
		}
	}
	for _, c := range found { // the best comes first, and a fork of it stops the whole request
		spec.ID = c.ID
		if _, err := s.ask(ctx, c.At, salvageQuestion{SalvageSpec: spec, Era: c.Failover, Shard: c.Shard, Replica: c.Replica, Discard: true}); err != nil {
			return list, salvageProblem(c, err)
		}
		list.Copies = append(list.Copies, c.SetAside)
	}
	return list, nil
}

func salvageProblem(c foundCopy, err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p
	}
	return &api.Problem{Code: "node_unavailable", Group: c.Group, Detail: fmt.Sprintf("node %s has the set-aside data of group %s, and failed: %v; look at its log, and repeat the command", c.Node, c.Group, err)}
}

// AddToReport adds the data that this node has set aside, except what it will delete by itself.
func (s *Salvager) AddToReport(r *monitor.NodeReport) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.SetAside, r.AsideOf, r.Revoked = 0, nil, false
	for _, latest := range s.held {
		for _, h := range latest.needed() {
			if r.SetAside++; len(r.AsideOf) <= shownGroups && !slices.Contains(r.AsideOf, h.Group) {
				r.AsideOf = append(r.AsideOf, h.Group)
			}
			if c := h.compared.Load(); c != nil && len(c.notes) > 0 {
				r.Revoked = true
			}
		}
	}
}

// Troubles tells of the set-aside data of all nodes that answer, and of the revocations in it.
func (s *Salvager) Troubles() (out []api.Trouble) {
	var own monitor.NodeReport
	s.AddToReport(&own)
	var holders, groups []string
	var revoked bool
	for _, row := range s.Catalog.Current().Nodes {
		r := own
		if row.ID != s.Self.ID {
			r, _ = s.Monitor.PeerReport(row.ID)
		}
		if r.SetAside > 0 {
			holders, groups, revoked = append(holders, row.Name), append(groups, r.AsideOf...), revoked || r.Revoked
		}
	}
	if holders == nil {
		return nil
	}
	if revoked { // every viewer sees the status, so it names no token or role
		out = append(out, api.Trouble{
			Severity: api.Warning, What: "the catalog may have lost revocations",
			Affects: "callers may have had revoked rights again for a while",
			Do:      "lockstep group salvage system lists them; lockstep audit shows what those callers changed; lockstep group salvage system --discard ends this warning",
		})
	}
	what, group := "data", "GROUP"
	if groups != nil { // earlier versions don't name them
		what, group = "data of "+first(groups), slices.Min(groups)
	}
	look := fmt.Sprintf("lockstep group salvage %s --as %[1]s-lost opens it as a paused fork", group)
	if group == catalog.SystemGroup && s.Catalog.Current().Directory().On {
		look = "lockstep group salvage system shows the lost actions"
	}
	return append(out, api.Trouble{
		Severity: api.Notice, What: what + " is set aside on " + some(holders),
		Affects: "it may have transactions that the cluster lacks, and uses disk space",
		Do:      fmt.Sprintf("lockstep group salvage lists it; %s; lockstep group salvage %s --discard deletes it", look, group),
	})
}

// first joins the first few different texts. Reports are cut, so the number of the others is unknown.
func first(texts []string) string {
	if texts = slices.Compact(slices.Sorted(slices.Values(texts))); len(texts) > shownGroups {
		texts = append(texts[:shownGroups], "and more")
	}
	return strings.Join(texts, ", ")
}
