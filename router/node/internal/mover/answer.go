package mover

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/heal"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/placer"
	"lockstep/router/node/remote"
	"lockstep/router/settings"
)

const (
	opMoves = "moves"
	// leaderWait limits the wait for the leader's answer. After that, this node gives its own view.
	leaderWait = 3 * time.Second
)

// Moves implements moveroutes.Mover. It asks the catalog's leader, because only that has watched the nodes.
func (s *Service) Moves(ctx context.Context, q api.MovesQuestion) (api.Moves, error) {
	s.Catalog.TryCatchUp(ctx)
	leader, known := s.Monitor.LeaderOf(catalog.SystemGroup)
	if known && leader == s.Self.ID {
		return s.localMoves(q, heal.Obstacle{})
	}
	if known {
		doc, err := json.Marshal(q)
		if err != nil {
			return api.Moves{}, err
		}
		ctx, cancel := context.WithTimeout(ctx, leaderWait)
		defer cancel()
		var moves api.Moves
		err = s.Remote.AskNode(ctx, leader, remote.Question{Op: opMoves, Document: string(doc)}, &moves)
		if err == nil {
			return moves, nil
		}
	}
	// If the leader has refused the question, this node refuses it too, and with all details.
	return s.localMoves(q, heal.Obstacle{Why: "the catalog's leader, which decides on moves, does not answer"})
}

func (s *Service) answer(ctx context.Context, asked remote.Question) (any, error) {
	var q api.MovesQuestion
	if err := json.Unmarshal([]byte(asked.Document), &q); err != nil {
		return nil, err
	}
	s.Catalog.WaitRevision(ctx, asked.Catalog)
	return s.localMoves(q, heal.Obstacle{})
}

// localMoves decides like a round, but changes nothing. halt is an additional reason why no move begins.
func (s *Service) localMoves(q api.MovesQuestion, halt heal.Obstacle) (api.Moves, error) {
	cat := s.Catalog.Current()
	c := s.watched(cat)
	answer := api.Moves{Paused: cat.Moves.Paused, Modes: map[string]string{}, Recent: recentMoves(cat), Seen: s.Self.Config.Name}
	if halt.Why != "" {
		c.Halt, answer.Note = halt, halt.Why
	}
	if err := s.suppose(cat, c, q); err != nil {
		return api.Moves{}, err
	}
	answer.Moves = movesOf(cat, c, heal.Next(c))
	groups := map[string]heal.Group{}
	for _, g := range c.Groups {
		groups[g.Name], answer.Modes[g.Name] = g, g.Mode
		if g.Mode != settings.MovesBalance {
			continue
		}
		in := &policy.Input{Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: policy.TaskCopy}}
		answer.Warnings = append(answer.Warnings, placer.BalancingNotes(c.Policies.Deciding(in))...)
	}
	slices.Sort(answer.Warnings)
	answer.Warnings = slices.Compact(answer.Warnings)
	for i := range answer.Moves {
		addProgress(&answer.Moves[i], groups[answer.Moves[i].Group])
	}
	return answer, nil
}

// watched describes the cluster with the durations of the last round.
func (s *Service) watched(cat *catalog.Catalog) *heal.Cluster {
	c := s.describeNodes(cat)
	c.Groups = s.describeGroups(cat)
	s.currentLead().watch.Fill(time.Now(), c)
	return c
}

// suppose changes the description as a question asks.
func (s *Service) suppose(cat *catalog.Catalog, c *heal.Cluster, q api.MovesQuestion) error {
	if _, exists := cat.Group(q.Group); q.Group != "" && !exists {
		return api.UnknownGroup(q.Group)
	}
	if q.Policy != nil {
		draft, err := s.Placer.Draft(q.Policy)
		if err != nil {
			return err
		}
		tryPolicy(cat, c, draft)
	}
	if q.As == "" {
		return nil
	}
	change, err := json.Marshal(map[string]string{settings.KeyMoves: q.As})
	if err != nil {
		return err
	}
	for i, g := range cat.Groups {
		if q.Group != "" && q.Group != g.Name {
			continue
		}
		_, problems := settings.Merge(g.RawSettings, change)
		switch {
		case problems == nil:
			c.Groups[i].Mode = q.As
		case q.Group != "": // among all groups, one that can't have the setting keeps its own
			return api.Invalid("/as", problems[0].Detail)
		}
	}
	return nil
}

func tryPolicy(cat *catalog.Catalog, c *heal.Cluster, draft *policy.Policy) {
	c.Policies = c.Policies.With(draft)
	c.PolicyVersions[draft.Name] = cat.Revision
}

// CopyInput implements placer.Moves.
func (s *Service) CopyInput(q *policy.Question) (in *policy.Input, note string) {
	cat := s.Catalog.Current()
	c := s.watched(cat)
	if q.Policy != nil {
		tryPolicy(cat, c, q.Policy)
	}
	if !q.Now.IsZero() {
		c.Now = q.Now
	}
	nodes := &policy.Input{}
	for i := range c.Nodes {
		nodes.Candidates = append(nodes.Candidates, policy.Candidate{Node: c.Nodes[i].Node.Node})
	}
	if supposed, problems := q.Nodes.Apply(nodes); problems == nil { // the caller reports them
		c.Suppose(supposed.Candidates)
	}
	steps := heal.Next(c)
	for _, step := range steps {
		if step.Group == q.Group && step.Status() == api.MoveRunning {
			note = fmt.Sprintf("the copy on %s is moving to %s already, so this is about the next one", step.From, step.To)
		}
	}
	return heal.Question(c, steps, q.Group), note
}

// Destination implements admin.Moves.
func (s *Service) Destination(cat *catalog.Catalog, group, from string) (to, reason string) {
	step := heal.Destination(s.watched(cat), group, from)
	if step.Do == heal.Begin {
		return step.To, ""
	}
	reason = fmt.Sprintf("the copy of group %s waits, because %s", group, step.Obstacle.Why)
	if step.Obstacle.Do != "" {
		reason += ": " + step.Obstacle.Do
	}
	return "", reason
}

// Pause implements moveroutes.Mover.
func (s *Service) Pause(ctx context.Context, paused bool) error {
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	cat := s.Catalog.Current()
	if err := upgrade.Check("automatic moves need", engine.FormatTenants, cat.Format); err != nil {
		return err
	}
	if cat.Version < catalog.MovesVersion {
		return &api.Problem{Code: "unavailable", Detail: "the catalog is still being upgraded: try again"}
	}
	counter := 0
	if paused {
		counter = 1
	}
	doc, err := json.Marshal(catalog.Call("pause_moves", map[string]any{"paused": counter}))
	if err != nil {
		return err
	}
	if _, err := s.Catalog.Execute(ctx, cat, doc); err != nil {
		return err
	}
	return s.Catalog.Reload()
}

// movesOf converts steps for the API. It leaves out what changes all the time, because heartbeats carry the result.
func movesOf(cat *catalog.Catalog, c *heal.Cluster, steps []heal.Step) []api.Move {
	moves := make([]api.Move, len(steps))
	for i, step := range steps {
		m := api.Move{
			Group: step.Group, From: step.From, To: step.To, Cause: step.Cause, Reason: step.Reason,
			Status: step.Status(), Detail: step.Obstacle.Why, Do: step.Obstacle.Do, Rests: step.Obstacle.Rests,
		}
		if step.Obstacle.Left > 0 {
			m.Due = c.Now.Add(step.Obstacle.Left).Round(time.Second)
		}
		if record, runs := runningMove(cat, step.Group); runs && step.Do != heal.Wait && step.Cause != api.CauseOperator {
			m.Began = record.Began
		}
		moves[i] = m
	}
	return moves
}

func addProgress(m *api.Move, g heal.Group) {
	m.Bytes = g.Bytes
	for _, o := range g.Copies {
		if o.Node == m.To && o.Joining {
			m.Progress = &o.Progress
		}
	}
}

// recentMoves returns the moves that have ended, the newest first.
func recentMoves(cat *catalog.Catalog) []api.Move {
	type numbered struct {
		id uint64
		api.Move
	}
	var all []numbered
	for group, moves := range cat.Moves.ByGroup {
		for _, m := range moves {
			if m.Status == api.MoveRunning {
				continue
			}
			all = append(all, numbered{m.ID, api.Move{
				Group: group, From: cat.NodeName(m.From), To: cat.NodeName(m.To), Cause: m.Cause, Reason: m.Reason,
				Status: m.Status, Detail: m.Detail, Began: m.Began, Ended: m.Changed,
			}})
		}
	}
	slices.SortFunc(all, func(a, b numbered) int {
		return cmp.Or(b.Ended.Compare(a.Ended), cmp.Compare(b.id, a.id))
	})
	recent := make([]api.Move, len(all))
	for i := range all {
		recent[i] = all[i].Move
	}
	return recent
}
