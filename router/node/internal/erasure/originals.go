package erasure

import (
	"math"
	"slices"
	"strings"

	"lockstep/engine/prose"
	"lockstep/router/node/catalog"
)

// original is a group that the erased one was restored or forked from, also through others.
type original struct {
	Name string `json:"name"`
	// Exists is false if it was deleted. A group that has its name now is then a stranger.
	Exists bool `json:"exists,omitempty"`
}

// originalsOf finds them in the catalog. That has only names, so the originals of deleted namesakes may be included.
func originalsOf(cat *catalog.Catalog, group string) (all []original) {
	var visit func(name string, from, to uint64)
	visit = func(name string, from, to uint64) {
		for _, r := range cat.Recoveries {
			source, isCopy := strings.CutPrefix(r.Backup, prose.RecordingOf)
			if !isCopy || r.Group != name || r.NewShard() < from || r.NewShard() > to {
				continue
			}
			first, exists := firstShard(cat, source)
			found := original{Name: source, Exists: exists && first <= r.NewShard()}
			if source == group || slices.Contains(all, found) { // the backups with the group's own name are listed anyway
				continue
			}
			all = append(all, found)
			if !found.Exists {
				first = 0
			}
			visit(source, first, r.NewShard())
		}
	}
	// A group that has taken the place of its namesake may have been restored from that, so all with the name count.
	visit(group, 0, math.MaxUint64)
	return all
}

// firstShard returns the shard with which a group began.
func firstShard(cat *catalog.Catalog, name string) (shard uint64, exists bool) {
	g, exists := cat.Group(name)
	return slices.Min(g.Logs()), exists
}
