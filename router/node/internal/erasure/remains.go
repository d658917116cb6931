package erasure

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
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
