package erasure

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/backup"
	"lockstep/router/node/datadir"
)

// clockMargin allows for a backup that was dated by another clock than the erasure.
const clockMargin = time.Minute

// isAfter reports whether a backup was made of the erased state. If it is a log, it may still begin before the mark.
func isAfter(b backups.Backup, e engine.Erasure) bool {
	return e.ReadyRevision != 0 && b.Time.After(timeOf(e.ReadyMillis).Add(clockMargin))
}

// names returns the names under which backups may have the group's data.
func (q question) names() []string {
	names := []string{q.Group}
	for _, fork := range q.DeletedForks {
		names = append(names, fork.Name)
	}
	for _, o := range q.Originals {
		names = append(names, o.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// oldBackups lists the backups that this node knows of and that may have the data, with their ends.
func (s *Service) oldBackups(ctx context.Context, q question) (all []api.Remainder) {
	h, err := s.Backups.HoldingsOf(ctx, q.names())
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsInBackups, Do: "they can't be listed: " + err.Error()})
	}
	for _, name := range q.names() {
		for _, g := range h.ByGroup[name] {
			if kind := q.kindOf(g, h.ByGroup[name]); kind != "" {
				all = addGeneration(all, kind, g)
			}
		}
	}
	for _, bucket := range h.FormerBuckets {
		all = append(all, api.Remainder{
			Kind: api.RemainsInFormerPlace, Name: bucket, Never: true,
			Do: "no node reads it any more: remove the group's files there; once it is empty, take it out of the nodes' " + datadir.BackupPlacesFile,
		})
	}
	all = append(all, s.unfinishedBackups(q, h.Partial)...)
	if h.HidesUploads != "" {
		all = append(all, api.Remainder{
			Kind: api.RemainsInUnfinishedBackup, Name: h.HidesUploads,
			Do: "the node may not list unfinished uploads, so there may be some: abort them in the bucket, or allow it s3:ListBucketMultipartUploads",
		})
	}
	for i := range all {
		all[i].Node = s.Self.Config.Name
	}
	return all
}

// kindOf returns the kind of remainder that a generation is, or "" if it lacks the data. all has those with its group's name.
func (q question) kindOf(g backup.Generation, all []backup.Generation) string {
	first := g.Files[0]
	isLiving := !g.Foreign && !g.Deleted
	isOriginal := func(o original) bool {
		// What an original saves later is a matter for its own erasure.
		isEarlier := first.Time.Before(timeOf(q.Erasure.BeganMillis).Add(clockMargin))
		return o.Name == first.Group && (!isLiving || o.Exists && isEarlier)
	}
	switch {
	case first.Group == q.Group && isLiving && (q.IsDeleted || followsACleanOne(g, all, q.Erasure) && !reachesBack(g, q.Erasure)):
		return ""
	case first.Group == q.Group && g.Deleted && !q.IsDeleted:
		return api.RemainsInNamesakeBackups
	case first.Group == q.Group:
		return api.RemainsInBackups
	case slices.ContainsFunc(q.DeletedForks, func(fork deletedFork) bool { return fork.owns(first) }):
		return api.RemainsInForkBackups
	case slices.ContainsFunc(q.Originals, isOriginal):
		return api.RemainsInOriginalBackups
	}
	return ""
}

// followsACleanOne reports whether a generation begins with or after a full backup of the erased state in the same place.
func followsACleanOne(g backup.Generation, all []backup.Generation, e engine.Erasure) bool {
	return slices.ContainsFunc(all, func(other backup.Generation) bool {
		full := other.Files[0]
		isOfSameGroup := other.Place == g.Place && !other.Foreign && !other.Deleted
		return isOfSameGroup && !full.Log && isAfter(full, e) && !full.Time.After(g.Files[0].Time)
	})
}

// reachesBack reports whether a log that ends after a generation's full backup begins before the mark.
// Only the names in a cluster's backup have indexes, and only there can a log straddle a full backup.
func reachesBack(g backup.Generation, e engine.Erasure) bool {
	if _, folder := backups.Split(g.Place); !strings.HasPrefix(folder, "cluster-") {
		return false
	}
	_, stateIndex := g.Files[0].Numbers()
	return slices.ContainsFunc(g.Files, func(f backups.Backup) bool {
		from, _ := f.Numbers()
		return f.Log && from < min(stateIndex, e.Index)
	})
}

// addGeneration joins the generations that lie in one place and end for the same reason.
func addGeneration(all []api.Remainder, kind string, g backup.Generation) []api.Remainder {
	row := api.Remainder{Kind: kind, Name: g.Place, Never: g.Ends.IsZero(), Do: adviceFor(g)}
	i := slices.IndexFunc(all, func(r api.Remainder) bool { return r.Kind == row.Kind && r.Name == row.Name && r.Do == row.Do })
	if i < 0 {
		i, all = len(all), append(all, row)
	}
	all[i].Count += int64(len(g.Files))
	if g.Ends.After(all[i].Until) {
		all[i].Until = g.Ends.UTC().Truncate(time.Second)
	}
	return all
}

func adviceFor(g backup.Generation) string {
	group := g.Files[0].Group
	purge := "run lockstep backup purge " + group + ", which removes the past of all groups with that name"
	switch {
	case g.Foreign || g.InFormerPlace:
		return fmt.Sprintf("%s: remove the files of %s there, or the whole folder if they are in packs", g.Stays, group)
	case g.Stays != "":
		return g.Stays + ": " + purge
	case g.Deleted:
		return "they expire; to remove them now, " + purge
	}
	return "they expire, and so do those that are made until the data is erased; to remove them sooner, " + purge
}

// stagedBackups returns the backups that wait on this node for their upload.
func stagedBackups(dir *datadir.Dir) (all []backups.Unfinished, err error) {
	for _, folder := range dir.StagingFolders() {
		found, err := backups.Staged(folder)
		all = append(all, found...)
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

// unfinishedBackups lists the staged and the partly written files that may have the data.
func (s *Service) unfinishedBackups(q question, partial []backups.Unfinished) (all []api.Remainder) {
	staged, err := stagedBackups(s.Dir)
	if err != nil {
		all = append(all, api.Remainder{Kind: api.RemainsInUnfinishedBackup, Do: "the staged ones can't be listed: " + err.Error()})
	}
	for _, f := range slices.Concat(staged, partial) {
		isOwn := f.Group == q.Group && !isAfter(f.Backup, q.Erasure)
		isOfRelative := f.Group != q.Group && slices.Contains(q.names(), f.Group)
		isLeftPack := f.Group == "" && !isAfter(f.Backup, q.Erasure) && time.Since(f.Time) > clockMargin
		if isOwn || isOfRelative || isLeftPack {
			const advice = "it is unsent, partly written or a renamed copy, and no restore uses it: if it stays, remove the file, or abort its upload in the bucket"
			all = append(all, api.Remainder{Kind: api.RemainsInUnfinishedBackup, Name: f.Path, Do: advice})
		}
	}
	return all
}

// discardStaged removes the group's unsent backups, except for a full one of the erased state. An upload that has begun goes on.
func (k *cleaner) discardStaged(q question) error {
	staged, err := stagedBackups(k.Dir)
	if err != nil {
		return fmt.Errorf("looking for unsent backups: %w", err)
	}
	for _, f := range staged {
		_, isLiving := k.Catalog.Current().Continuing(f.Shard)
		isClean := isLiving && (q.IsDeleted || !f.Log && isAfter(f.Backup, q.Erasure))
		if f.Group != q.Group || isClean {
			continue
		}
		if err := f.Discard(); err != nil {
			return fmt.Errorf("removing an unsent backup: %w", err)
		}
		k.Self.Log.Info("an erasure has removed an unsent backup", "group", q.Group, "file", filepath.Base(f.Path))
	}
	return nil
}
