package erasure

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/engine/prose"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
)

// clockMargin allows for a backup that was dated by another clock than the erasure.
const clockMargin = time.Minute

// otherCoordinators stands for the coordinating groups that a search hasn't reached. No group can have this name.
const otherCoordinators = "(others)"

// elsewhere lists what the catalog knows of the group's data outside of it.
func elsewhere(cat *catalog.Catalog, group string, e engine.Erasure) (all []api.Remainder) {
	for _, name := range strings.Fields(e.Coordinators) {
		all = append(all, api.Remainder{Kind: api.RemainsCoordinated, Name: name, Do: "it has the params and results of transactions across groups: erase it too"})
	}
	for _, name := range forksOf(cat, group, e) {
		all = append(all, api.Remainder{Kind: api.RemainsInFork, Name: name, Do: "delete the data there too and erase that group, or delete the group and its backups"})
	}
	for _, t := range cat.Tasks {
		if t.Group == group && t.Definition != nil && t.Definition.Mirror != nil {
			all = append(all, api.Remainder{
				Kind: api.RemainsInMirror, Name: t.Name,
				Do: "PostgreSQL keeps deleted rows in its files, its WAL and its backups: run VACUUM FULL there, and let the others expire",
			})
		}
	}
	return all
}

// forksOf returns the groups that were made of a state from before the erasure, also through other forks.
// The catalog has only the name of a source, so a namesake's forks are included.
func forksOf(cat *catalog.Catalog, group string, e engine.Erasure) (names []string) {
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
			names = append(names, g.Name)
		}
	}
	return names
}

// setAside lists this node's folders with earlier states of the group.
func (s *Service) setAside(q question) (all []api.Remainder) {
	node := s.Self.Config.Name
	folders, err := s.Dir.KeptStates(s.cleaner.shardsOf(q))
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsSetAside, Node: node, Do: "the data folder can't be listed: " + err.Error()})
	}
	for _, folder := range folders {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: folder, Node: node,
			Do: "lockstep status says if it has anything that the group lacks, and how to discard it",
		})
	}
	return all
}

// oldBackups lists the places in which this node finds backups from before the erasure.
func (s *Service) oldBackups(ctx context.Context, q question) (all []api.Remainder) {
	node := s.Self.Config.Name
	byPlace, err := s.Backups.FilesOf(ctx, q.Group)
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsInBackups, Node: node, Do: "they can't be listed: " + err.Error()})
	}
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		if count := suspects(byPlace[place], q.Erasure); count > 0 {
			all = append(all, api.Remainder{
				Kind: api.RemainsInBackups, Name: place, Node: node, Count: count,
				Do: "they go when newer ones replace them: backup.keep and backup.max_age say when",
			})
		}
	}
	return all
}

// suspects counts the files before the first full backup of the erased state. The log that leads to it may begin before the mark.
func suspects(files []backups.Backup, e engine.Erasure) (count int64) {
	var firstClean time.Time
	for _, f := range files {
		isClean := !f.Log && e.ReadyRevision != 0 && f.Time.After(timeOf(e.ReadyMillis).Add(clockMargin))
		if isClean && (firstClean.IsZero() || f.Time.Before(firstClean)) {
			firstClean = f.Time
		}
	}
	for _, f := range files {
		if firstClean.IsZero() || f.Time.Before(firstClean) {
			count++
		}
	}
	return count
}

// addNew leaves out the backups that another node has listed, as in a bucket that both use.
func addNew(all, more []api.Remainder) []api.Remainder {
	for _, r := range more {
		isListed := func(other api.Remainder) bool {
			return other.Kind == r.Kind && other.Name == r.Name && other.Count == r.Count
		}
		if r.Kind != api.RemainsInBackups || !strings.HasPrefix(r.Name, "s3://") || !slices.ContainsFunc(all, isListed) {
			all = append(all, r)
		}
	}
	return all
}
