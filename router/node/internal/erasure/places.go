package erasure

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// maxPlaces limits what an erasure remembers, because each of its steps stores that again.
const maxPlaces = 100

// place may have had deleted data when an erasure began. The erasure remembers it, because its end
// is a later deletion: the state then forgets it, but the files don't.
type place struct {
	Kind string `json:"kind"`
	Name string `json:"name,omitempty"`
}

// placeOf leaves out the name of a run. A statement may have values, which the erasure's own record must not keep.
// A run that finishes stays the same place.
func placeOf(kind, name string) place {
	if kind == engine.LeftUnfinishedRuns || kind == engine.LeftFinishedRuns {
		return place{Kind: engine.LeftUnfinishedRuns}
	}
	return place{Kind: kind, Name: name}
}

// presentPlaces returns the places for an erasure that begins now.
func presentPlaces(ctx context.Context, view *partition.View, cat *catalog.Catalog, group string) ([]place, error) {
	all, isComplete, err := sharingPlaces(ctx, view, group)
	if err != nil {
		return nil, err
	}
	now := engine.Erasure{Mark: math.MaxInt64, BeganMillis: math.MaxInt64}
	leftovers, err := view.ErasureLeftovers(now, ctx.Done())
	if err != nil {
		return nil, err
	}
	for _, name := range forksOf(cat, group, now).existing {
		all = append(all, place{Kind: api.RemainsInFork, Name: name})
	}
	for _, l := range leftovers {
		if p := placeOf(l.Kind, l.Name); !slices.Contains(all, p) {
			all = append(all, p)
		}
	}
	return limited(all, isComplete), nil
}

// sharingPlaces returns the other groups that have had a part in a group's transactions.
func sharingPlaces(ctx context.Context, view *partition.View, group string) (all []place, isComplete bool, err error) {
	names, isComplete, err := view.SharingGroups(ctx.Done())
	for _, name := range names {
		if name != group {
			all = append(all, place{Kind: api.RemainsInSharingGroup, Name: name})
		}
	}
	return all, isComplete, err
}

// limited keeps the first places, and notes if there are others.
func limited(all []place, isComplete bool) []place {
	if isComplete && len(all) <= maxPlaces {
		return all
	}
	return append(all[:min(len(all), maxPlaces)], place{Kind: api.RemainsUnnamed})
}

// beginning is what an erasure keeps in its field Places.
type beginning struct {
	Places []place `json:"places,omitempty"`
	// LastForkShard tells the forks that are younger than the erasure, whatever the clocks say.
	LastForkShard uint64 `json:"last_fork_shard,omitempty"`
}

func (b beginning) encode() string {
	text, _ := json.Marshal(b) // its types can't fail
	return string(text)
}

// placesOf returns the places that an erasure remembers, and the forks that have come and gone since it began.
func placesOf(e engine.Erasure, deleted []deletedFork) ([]place, error) {
	var b beginning
	if err := json.Unmarshal([]byte(e.Places), &b); err != nil {
		return nil, fmt.Errorf("reading the places of the erasure at revision %d: %w", e.Mark, err)
	}
	all := b.Places
	for _, fork := range deleted {
		if fork.Shard > b.LastForkShard {
			all = append(all, place{Kind: api.RemainsInFork, Name: fork.Name})
		}
	}
	return all, nil
}

// addPlaces adds the places that aren't listed yet.
func addPlaces(listed []api.Remainder, all []place) []api.Remainder {
	for _, p := range all {
		isListed := slices.ContainsFunc(listed, func(r api.Remainder) bool { return placeOf(r.Kind, r.Name) == p })
		if !isListed {
			listed = append(listed, api.Remainder{Kind: p.Kind, Name: p.Name, Do: p.advice()})
		}
	}
	return listed
}

func (p place) advice() string {
	switch p.Kind {
	case api.RemainsInSharingGroup:
		return "it has the params and results of transactions across groups: erase it too"
	case api.RemainsUnnamed:
		return "there were too many to note: erase all groups that share transactions with this one, and erase again after old messages and calls have ended"
	}
	return "ended after this erasure began, so files may still have it: erase again"
}
