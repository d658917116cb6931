package erasure

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// clockMargin allows for a backup that was dated by another clock than the erasure.
const clockMargin = time.Minute

// elsewhere lists what the catalog knows of the group's data outside of it.
func elsewhere(cat *catalog.Catalog, group string, f forks) (all []api.Remainder) {
	for _, name := range f.existing {
		all = append(all, api.Remainder{
			Kind: api.RemainsInFork, Name: name,
			Do: "delete the data there too and erase that group, or delete the group and its backups",
		})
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

// setAside lists this node's folders with earlier states of the group, or of its deleted forks.
func (s *Service) setAside(q question) (all []api.Remainder) {
	node := s.Self.Config.Name
	folders, err := s.Dir.KeptStates(s.cleaner.shardsWithForks(q))
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsSetAside, Node: node, Do: "the data folder can't be listed: " + err.Error()})
	}
	for _, folder := range folders {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: folder, Node: node,
			Do: "lockstep status says if it has anything that the group lacks, and how to discard it",
		})
	}
	if s.cleaner.hasRemovedSparedLog(q) {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: datadir.RaftDir, Node: node,
			Do: "its log was removed after this node had cleaned its files, so those may still have it: erase again",
		})
	} else if s.cleaner.hasLostNote(q) {
		all = append(all, api.Remainder{
			Kind: api.RemainsSetAside, Name: datadir.RaftDir, Node: node,
			Do: "this node's " + notesFile + " was damaged, so it can't tell if those files have the log of set-aside data: erase again",
		})
	}
	return all
}

// oldBackups lists the places in which this node finds backups from before the erasure, or those of deleted forks.
func (s *Service) oldBackups(ctx context.Context, q question) (all []api.Remainder) {
	node := s.Self.Config.Name
	groups := []string{q.Group}
	for _, fork := range q.DeletedForks {
		groups = append(groups, fork.Name)
	}
	byPlace, err := s.Backups.FilesOf(ctx, groups)
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsInBackups, Node: node, Do: "they can't be listed: " + err.Error()})
	}
	for _, place := range slices.Sorted(maps.Keys(byPlace)) {
		own := filtered(byPlace[place], func(b backups.Backup) bool { return b.Group == q.Group })
		if count := suspects(own, q.Erasure); count > 0 {
			all = append(all, api.Remainder{
				Kind: api.RemainsInBackups, Name: place, Node: node, Count: count,
				Do: "they go when newer ones replace them: backup.keep and backup.max_age say when",
			})
		}
		for _, fork := range q.DeletedForks {
			if left := filtered(byPlace[place], fork.owns); len(left) > 0 {
				all = append(all, api.Remainder{
					Kind: api.RemainsInForkBackups, Name: place, Node: node, Count: int64(len(left)),
					Do: fmt.Sprintf("nothing replaces them: remove %s and the other files of %s with the same -s number", left[0].Name, fork.Name),
				})
			}
		}
	}
	return all
}

func filtered(all []backups.Backup, isWanted func(backups.Backup) bool) []backups.Backup {
	return slices.DeleteFunc(slices.Clone(all), func(b backups.Backup) bool { return !isWanted(b) })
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
		isSame := func(other api.Remainder) bool {
			other.Node = r.Node
			return other == r
		}
		isInBucket := strings.HasPrefix(r.Name, "s3://")
		if !isInBucket || !slices.ContainsFunc(all, isSame) {
			all = append(all, r)
		}
	}
	return all
}
