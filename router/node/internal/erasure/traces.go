package erasure

import (
	"context"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/remote"
)

// A deletion ends what a group and its tasks know of other places with its data. So it leaves those in the catalog, as traces.

const (
	// opSharing asks a copy for the groups that share transactions with its own.
	opSharing = "sharing_groups"
	// sharingWait is short, because a group is often deleted when none of its copies answers.
	sharingWait = 2 * time.Second
)

// TracesOf returns the traces of a group that is about to be deleted. One of them says so if there may be others.
func (s *Service) TracesOf(ctx context.Context, group string) (traces []catalog.Trace) {
	cat := s.Catalog.Current()
	if cat.Format < engine.FormatSafety {
		return nil
	}
	var all []place
	for _, name := range mirrorsOf(cat, group) {
		all = append(all, place{Kind: api.RemainsInMirror, Name: name})
	}
	sharing, err := s.askSharing(ctx, group)
	for _, p := range limited(append(all, sharing...), err == nil) {
		traces = append(traces, catalog.Trace(p))
	}
	return traces
}

func (s *Service) askSharing(ctx context.Context, group string) (all []place, err error) {
	ctx, cancel := context.WithTimeout(ctx, sharingWait)
	defer cancel()
	if s.Replicas.Serving(group) != nil {
		return s.localSharing(ctx, group)
	}
	err = s.Remote.AskGroup(ctx, group, remote.Question{Op: opSharing, Group: group}, &all)
	return all, err
}

func (s *Service) answerSharing(ctx context.Context, q remote.Question) (any, error) {
	return s.localSharing(ctx, q.Group)
}

func (s *Service) localSharing(ctx context.Context, group string) ([]place, error) {
	c, err := s.serving(group)
	if err != nil {
		return nil, err
	}
	soon, cancel := context.WithTimeout(ctx, sharingWait/2)
	defer cancel()
	isCurrent := c.CatchUp(soon) == nil
	view, err := c.State.View()
	if err != nil {
		return nil, err
	}
	defer view.Close()
	all, isComplete, err := sharingPlaces(ctx, view, group)
	return limited(all, isComplete && isCurrent), err
}

// listTraces lists those of the erased group, or of its deleted namesakes.
func listTraces(cat *catalog.Catalog, q question) (all []api.Remainder) {
	traces, isNoted := cat.TracesOf(q.Group)
	if q.IsDeleted && !isNoted {
		const advice = "the group was deleted before the upgrade to format 10, so its mirrors and the groups that shared transactions with it are unknown"
		return []api.Remainder{{Kind: api.RemainsUnnamed, Do: advice}}
	}
	for _, t := range traces {
		r := api.Remainder{Kind: t.Kind, Name: t.Name, Do: place(t).advice()}
		switch t.Kind {
		case api.RemainsInMirror:
			r.Do = "it was deleted with its group, but PostgreSQL still has its tables: drop them, and let the WAL and the backups there expire"
		case api.RemainsUnnamed:
			r.Do = "the deletion couldn't note them all: erase all groups that shared transactions with the deleted one, and drop its mirrors' tables"
		}
		all = append(all, r)
	}
	return all
}
