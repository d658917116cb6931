package erasure

import (
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
)

// forks has the groups that were made of a state from before an erasure, also through other forks.
type forks struct {
	existing []string
	deleted  []deletedFork
}

// deletedFork is one log of a fork that is deleted. Another group may have taken its name.
type deletedFork struct {
	Name  string `json:"name"`
	Shard uint64 `json:"shard"`
}

// owns reports whether a backup may be this fork's. The files of earlier releases name no shard.
func (d deletedFork) owns(b backups.Backup) bool {
	return b.Group == d.Name && (b.Shard == d.Shard || b.Shard == 0)
}

// forksOf finds them in the catalog. That has only the name of a source, so a namesake's forks are included.
func forksOf(cat *catalog.Catalog, group string, e engine.Erasure) (f forks) {
	hasData := map[string]bool{}
	inherits := func(r api.Recovered) bool {
		source, isCopy := strings.CutPrefix(r.Backup, prose.RecordingOf)
		if source != group {
			return isCopy && hasData[source]
		}
		isClean := e.ReadyRevision != 0 && r.Revision >= e.ReadyRevision || r.NoHistory && r.Revision >= e.Mark
		return isCopy && !isClean
	}
	for grows := true; grows; {
		grows = false
		for _, r := range cat.Recoveries { // it also has deleted groups
			if !hasData[r.Group] && r.Group != group && inherits(r.Recovered) {
				hasData[r.Group], grows = true, true
			}
		}
	}
	for _, g := range cat.Groups {
		if g.Name != group && slices.ContainsFunc(cat.RecoveriesOf(g), inherits) {
			f.existing = append(f.existing, g.Name)
		}
	}
	for _, r := range cat.Recoveries {
		isRebuiltFork := r.Backup == "" && hasData[r.Group]
		_, exists := cat.Continuing(r.NewShard())
		if !exists && r.Group != group && (inherits(r.Recovered) || isRebuiltFork) {
			f.deleted = append(f.deleted, deletedFork{Name: r.Group, Shard: r.NewShard()})
		}
	}
	return f
}

// lastForkShard returns a shard below those of all later forks.
func lastForkShard(cat *catalog.Catalog) (last uint64) {
	for _, r := range cat.Recoveries {
		if r.Group != catalog.SystemGroup { // its shards are far above all others
			last = max(last, r.NewShard())
		}
	}
	return last
}
