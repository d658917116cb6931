package erasure

import (
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// forkMargin allows for the catalog's clock. It is short, because users delete a temporary fork and erase at once.
const forkMargin = 3 * time.Second

// forks names the groups that were made of a state from before an erasure, also through other forks.
type forks struct {
	existing []string
	deleted  []string
	// madeSince are younger than the erasure, so it doesn't remember them. They may exist or not.
	madeSince []string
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
		if r.Group == group || !inherits(r.Recovered) {
			continue
		}
		if !slices.Contains(f.existing, r.Group) && !slices.Contains(f.deleted, r.Group) {
			f.deleted = append(f.deleted, r.Group)
		}
		if r.Time.Add(forkMargin).UnixMilli() > e.BeganMillis {
			f.madeSince = append(f.madeSince, r.Group)
		}
	}
	return f
}
