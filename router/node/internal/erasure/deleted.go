package erasure

import (
	"context"
	"math"
	"slices"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/node/process"
)

// A deleted group has no state and no primary. So the catalog has its erasure, and the catalog's leader asks the nodes.

// aboutDeleted returns the question for such an erasure. Its mark lies beyond all revisions, and grows with each erasure.
func aboutDeleted(cat *catalog.Catalog, group string, e catalog.Erasure) question {
	whole := engine.Erasure{Mark: math.MaxInt64 + uint64(e.BeganMillis), BeganMillis: e.BeganMillis}
	return question{Group: group, IsDeleted: true, Erasure: whole, DeletedForks: forksOf(cat, group, whole).deleted}
}

func dueOfDeleted(e catalog.Erasure) time.Time {
	return timeOf(e.BeganMillis).Add(cleaningTime).Truncate(time.Minute)
}

// checkDeleted refuses a name that no group has had, and a cluster that can't erase deleted groups.
func checkDeleted(cat *catalog.Catalog, group string) error {
	if err := cat.Restore.Incomplete(); err != nil {
		return err
	}
	if !cat.WasDeleted(group) {
		return api.UnknownGroup(group)
	}
	return upgrade.Check("the erasure of a deleted group needs", engine.FormatSafety, cat.Format)
}

// BeginDeleted implements erasureroutes.Eraser.
func (s *Service) BeginDeleted(ctx context.Context, group string) (api.Erasure, error) {
	cat := s.Catalog.Current()
	if err := checkDeleted(cat, group); err != nil {
		return api.Erasure{}, err
	}
	if cat.Restore.Pauses() {
		return api.Erasure{}, pausedProblem(group)
	}
	if err := s.Catalog.BeginErasure(ctx, group, s.Self.Clock.Now().UnixMilli()); err != nil {
		return api.Erasure{}, err
	}
	described, err := s.StatusOfDeleted(ctx, group)
	if err != nil {
		return api.Erasure{}, afterBeginning(err)
	}
	return described, nil
}

// StatusOfDeleted implements erasureroutes.Eraser. The router has caught up with the catalog.
func (s *Service) StatusOfDeleted(ctx context.Context, group string) (api.Erasure, error) {
	cat := s.Catalog.Current()
	if err := checkDeleted(cat, group); err != nil {
		return api.Erasure{}, err
	}
	e, hasBegun := cat.ErasureOf(group)
	out := api.Erasure{Group: group, Deleted: true, Status: api.ErasureNone, Nodes: []api.NodeErasure{}, Remains: []api.Remainder{}}
	if !hasBegun {
		return out, nil
	}
	out.Status, out.Began, out.Finished = api.ErasureDone, timeOf(e.BeganMillis), timeOf(e.DoneMillis)
	if e.DoneMillis == 0 {
		out.Status, out.Due = api.ErasureCleaning, dueOfDeleted(e)
		out.Overdue = s.Self.Clock.Now().After(out.Due)
	}
	q := aboutDeleted(cat, group, e)
	q.Originals = originalsOf(cat, group)
	var ended []place
	for _, fork := range q.DeletedForks {
		if cat.DeletedAt(fork.Name, fork.Shard).UnixMilli() > e.BeganMillis {
			ended = append(ended, place{Kind: api.RemainsInFork, Name: fork.Name})
		}
	}
	out.Remains = append(out.Remains, elsewhere(cat, q, forksOf(cat, group, q.Erasure))...)
	out.Remains = addPlaces(out.Remains, ended)
	s.addAnswers(ctx, cat, q, &out)
	return out, nil
}

// stepDeleted asks all nodes to clean their files of deleted groups, and ends the erasures that all have confirmed.
// One round is enough, because no copy is left that could send the data again.
func (s *Service) stepDeleted(ctx context.Context) error {
	process.Sleep(ctx, roundPause)
	if len(s.Catalog.Current().UnfinishedErasures()) == 0 {
		return nil
	}
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return err
	}
	for group, e := range s.Catalog.Current().UnfinishedErasures() {
		cat := s.Catalog.Current()
		q := aboutDeleted(cat, group, e)
		q.Clean = true
		if slices.ContainsFunc(s.askAll(ctx, cat, q), func(a answer) bool { return !a.Confirmed }) {
			continue
		}
		if err := s.Catalog.FinishErasure(ctx, group, e, s.Self.Clock.Now().UnixMilli()); err != nil {
			return err
		}
	}
	return nil
}
