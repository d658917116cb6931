package salvage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"lockstep/router/api"
	"lockstep/router/internal/advice"
	"lockstep/router/node/catalog"
	"lockstep/router/node/reconcile"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
	"lockstep/txlog"
)

// SetAside lists the set-aside data of all nodes.
func (s *Salvager) SetAside(ctx context.Context) (api.SetAsideList, error) {
	found, missing, err := s.survey(ctx)
	list := api.SetAsideList{Copies: []api.SetAside{}, Missing: missing}
	for _, c := range found {
		list.Copies = append(list.Copies, c.SetAside)
	}
	return list, err
}

// Salvage lists the transactions that only the most advanced copy has. With spec.As it first forks
// that copy, which continues if ctx ends. Repeating the call only waits again.
func (s *Salvager) Salvage(ctx context.Context, spec api.SalvageSpec) (api.Salvage, error) {
	found, missing, err := s.copiesOf(ctx, spec)
	if err != nil {
		return api.Salvage{}, err
	}
	if len(found) == 0 {
		return api.Salvage{}, s.nothingSetAside(spec.Group, missing)
	}
	best := found[0]
	if best.removed {
		return api.Salvage{}, groupProblem("not_found", spec.Group,
			"%s had data of group %s set aside, but %s", best.Node, best.Group, best.Error)
	}
	a, err := s.ask(ctx, best.At, best.question(spec))
	if err != nil {
		return api.Salvage{}, holderProblem(best, err)
	}
	page := a.Page
	page.Missing = missing
	for _, c := range found {
		switch {
		case c.Error != "":
			addNote(&page, "a copy on %s can't be read, and may have more: %s", c.Node, c.Error)
		case c.Incomplete != "":
			addNote(&page, "a copy on %s lacks the end of its log, so later transactions may be missing; "+
				"the node keeps the log and tries again: %s", c.Node, c.Incomplete)
		case c.Last > best.Last:
			addNote(&page, "a copy on %s reaches revision %d, but under an earlier primary: its last transactions were probably never committed; "+
				"to read them anyway, stop that node, and run %s there", c.Node, c.Last, advice.ReadFolder)
		}
	}
	return page, nil
}

// Discard deletes a group's set-aside data on all nodes that answer, and returns what it has deleted.
func (s *Salvager) Discard(ctx context.Context, spec api.SalvageSpec) (api.SetAsideList, error) {
	found, missing, err := s.copiesOf(ctx, spec)
	deleted := api.SetAsideList{Copies: []api.SetAside{}, Missing: missing}
	if err != nil {
		return deleted, err
	}
	for _, c := range found {
		if spec.Through != nil && c.Last > *spec.Through {
			return deleted, notConfirmed("nothing was deleted, because "+c.Node+" has", c.Group, c.Last, *spec.Through)
		}
	}
	// The best copy comes first. If it is being forked, its refusal saves the others too.
	for _, c := range found {
		if err := s.discard(ctx, c, spec); err != nil {
			return deleted, err
		}
		deleted.Copies = append(deleted.Copies, c.SetAside)
	}
	return deleted, nil
}

func (s *Salvager) discard(ctx context.Context, c foundCopy, spec api.SalvageSpec) error {
	if c.removed {
		return s.discardRemoved(ctx, c)
	}
	q := c.question(spec)
	q.Discard = true
	if _, err := s.ask(ctx, c.At, q); err != nil {
		return holderProblem(c, err)
	}
	return nil
}

// copiesOf is like survey, for one group and one id. Without spec.ID it includes the data of removed nodes.
func (s *Salvager) copiesOf(ctx context.Context, spec api.SalvageSpec) (found []foundCopy, missing []string, err error) {
	all, missing, err := s.survey(ctx)
	if err != nil {
		return nil, nil, err
	}
	for _, c := range all {
		if c.matches(spec) {
			found = append(found, c)
		}
	}
	hasSeveralIDs := slices.ContainsFunc(found, func(c foundCopy) bool { return !c.removed && c.ID != found[0].ID })
	if hasSeveralIDs {
		return nil, missing, groupProblem("invalid", spec.Group,
			"data of group %s was set aside several times: choose from lockstep group salvage, such as --id %s", spec.Group, found[0].ID)
	}
	return found, missing, nil
}

func (c foundCopy) matches(spec api.SalvageSpec) bool {
	failoverMatches := spec.Failover == 0 || spec.Failover == c.Failover
	idMatches := spec.ID == "" || spec.ID == c.ID
	return spec.Group == c.Group && failoverMatches && idMatches
}

// question returns the question that reads this very copy.
func (c foundCopy) question(spec api.SalvageSpec) question {
	spec.ID = c.ID
	return question{SalvageSpec: spec, Era: c.Failover, Shard: c.Shard, Replica: c.Replica}
}

// survey asks all nodes for their data, and names those that don't answer. Of each id, the best copy comes first.
// The data of removed nodes comes last.
func (s *Salvager) survey(ctx context.Context) (found []foundCopy, missing []string, err error) {
	// A node of the old site may not know of the failover yet.
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return nil, nil, err
	}
	cat := s.Catalog.Current()
	for i, a := range s.askAll(ctx, cat) {
		if a == nil {
			missing = append(missing, cat.Nodes[i].Name)
			continue
		}
		for _, c := range a.Copies {
			if c.ID == "" { // earlier versions send no id, and know only failovers
				c.ID = reconcile.LostCopy{Shard: c.Shard}.ID()
				c.Cause = api.ByFailover
			}
			found = append(found, c)
		}
	}
	slices.Sort(missing)
	sortCopies(found)
	found = append(found, s.removedCopies(cat)...)
	return found, missing, nil
}

// sortCopies puts the best copy of each id first. A readable copy whose term is unknown competes with the latest ones.
func sortCopies(found []foundCopy) {
	latestTerm := map[string]uint64{}
	for _, c := range found {
		latestTerm[c.ID] = max(latestTerm[c.ID], c.Term)
	}
	for i, c := range found {
		if c.Term == 0 && c.Error == "" && c.Last > 0 {
			found[i].Term = latestTerm[c.ID]
		}
	}
	slices.SortFunc(found, bestFirst)
}

// bestFirst prefers the latest term, as an election does. A deposed primary may have more revisions, but those were
// never committed. Then it prefers a complete copy, unless an incomplete one has later revisions.
func bestFirst(a, b foundCopy) int {
	return cmp.Or(
		cmp.Compare(a.Group, b.Group),
		cmp.Compare(b.Failover, a.Failover),
		cmp.Compare(a.ID, b.ID),
		cmp.Compare(b.Term, a.Term),
		cmp.Compare(b.Last, a.Last),
		cmp.Compare(a.Error, b.Error),
		cmp.Compare(a.Incomplete, b.Incomplete),
		cmp.Compare(a.Node, b.Node),
	)
}

// askAll returns the list of each node in cat.Nodes, or nil if the node gave none.
func (s *Salvager) askAll(ctx context.Context, cat *catalog.Catalog) []*answer {
	s.Monitor.AskSilent(cat)
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	answers := make([]*answer, len(cat.Nodes))
	var asking sync.WaitGroup
	for i, row := range cat.Nodes {
		if !s.isReachable(row.ID) {
			continue
		}
		asking.Go(func() {
			a, err := s.ask(ctx, row.ID, question{Era: cat.Sites.Era, Breaks: cat.Breaks()})
			if err == nil {
				answers[i] = &a
			}
		})
	}
	asking.Wait()
	return answers
}

func (s *Salvager) ask(ctx context.Context, at txlog.NodeID, q question) (answer, error) {
	if at == s.Self.ID {
		return s.answer(ctx, q)
	}
	doc, err := json.Marshal(q)
	if err != nil {
		return answer{}, err
	}
	var a answer
	err = s.Remote.AskNode(ctx, at, remote.Question{Op: Op, Document: string(doc)}, &a)
	return a, err
}

func (s *Salvager) nothingSetAside(group string, missing []string) error {
	detail := fmt.Sprintf("no such data of group %s is set aside", group)
	if missing != nil {
		detail += ", except perhaps on " + someNodes(missing) + ", which did not answer"
	}
	remedy := "lockstep group salvage lists what there is"
	if len(s.Catalog.Current().Removed) > 0 { // a node that was away until its removal has reported nothing
		remedy += ", and " + advice.ReadFolder + " reads the data folder of a removed node"
	}
	return groupProblem("not_found", group, "%s: %s", detail, remedy)
}

// notConfirmed refuses to discard a copy that has more than the operator has seen.
func notConfirmed(whoHas, group string, last, confirmed uint64) error {
	return groupProblem("changed", group,
		"%s group %s up to revision %d, and only %d was confirmed: look at it with lockstep group salvage %[2]s, and repeat the command",
		whoHas, group, last, confirmed)
}

// holderProblem explains the failure of the node that has a copy.
func holderProblem(c foundCopy, err error) error {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		return p
	}
	return groupProblem("node_unavailable", c.Group,
		"node %s has the set-aside data of group %s, and failed: %v; look at its log, and repeat the command", c.Node, c.Group, err)
}
