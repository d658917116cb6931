package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"lockstep/router/backups"
	"lockstep/txlog/sleep"
)

// purgePasses limits how often a purge lists the folder again, because packs were merged meanwhile.
const purgePasses = 5

// Purge removes the past of all groups with a name from this cluster's folders. A living group gets a new
// state first, and keeps that. Somebody else must take the rounds meanwhile. It can be repeated.
func (w *Writer) Purge(ctx context.Context, group string) (folders []string, err error) {
	if err := w.beginRepacking(ctx); err != nil {
		return nil, err
	}
	defer w.endRepacking()
	lossesBefore := w.countLosses()
	if _, err := w.lookAtAll(ctx); err != nil {
		return nil, err
	}
	fresh, err := w.beginAnew(ctx, group)
	if err != nil {
		return nil, err
	}
	all, err := foldersIn(ctx, w.cfg.Place, FolderName(w.cluster, 0))
	for _, f := range all {
		found, failed := w.purgeFolder(ctx, f.store, func(of log) uint64 {
			switch {
			case of.group != group:
				return 0
			case f.Name != w.folder: // its indexes may be those of another history
				return wholeLog
			case of.shard == fresh.Shard:
				return fresh.First
			case w.follows(of):
				return 0 // the group was created or recovered meanwhile
			}
			return wholeLog
		})
		err = errors.Join(err, failed)
		if found {
			folders = append(folders, f.Place)
		}
	}
	if err != nil {
		return folders, err
	}
	return folders, w.judgePurge(group, len(folders) > 0, lossesBefore)
}

// judgePurge doubts a purge that has met a loss of files, or that finds nothing after one. A purge that has
// found the group's files since the last loss ends that doubt, because the place is then the usual one.
func (w *Writer) judgePurge(group string, hasFound bool, lossesBefore int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if hasFound && w.losses > 0 {
		if w.lossesAtPurge == nil {
			w.lossesAtPurge = map[string]int{}
		}
		w.lossesAtPurge[group] = w.losses
	}
	if w.losses > lossesBefore || w.losses > w.lossesAtPurge[group] {
		return ErrMayBeElsewhere
	}
	return nil
}

// ErrMayBeElsewhere means that a purge has removed all that it found, in a place that may not be the usual one.
var ErrMayBeElsewhere = errors.New("files of the cluster's backup have vanished from backup.dir, and the group's may come back with them: " +
	"if they are gone for good, this needs no action; if a share is not mounted, mount it")

func (w *Writer) countLosses() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.losses
}

// follows reports whether a log has a chain, or its files stand in for one.
func (w *Writer) follows(of log) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := w.chains[of.group]
	return c != nil && (c.shard == of.shard || c.inPoint != nil && c.inPoint.Shard == of.shard)
}

// beginAnew returns a group's share of a stored point that needs none of its earlier files. That is zero for
// a deleted group. A new state alone would not do, because the log around it has earlier entries.
func (w *Writer) beginAnew(ctx context.Context, group string) (Group, error) {
	w.mu.Lock()
	if c := w.chains[group]; c != nil {
		c.broken = true
	}
	w.mu.Unlock()
	var share Group
	err := w.awaitPoint(ctx, group, func(c *chain) bool {
		share, _ = w.last.Group(group)
		if c == nil {
			return share.Name == ""
		}
		return !c.broken && c.cut > 0 && c.cutIn <= w.pointRound
	})
	return share, err
}

// expireDeleted purges the logs whose time is over, and finishes the purges that were interrupted.
func (w *Writer) expireDeleted(ctx context.Context, set *Set) error {
	w.mu.Lock()
	now, kept := w.clock(), w.kept()
	w.mu.Unlock()
	floors := map[log]uint64{}
	for of, files := range set.files {
		end := w.cfg.DeletedEnd(of.group, of.shard)
		switch {
		case !end.IsZero() && end.Before(now):
			floors[of] = wholeLog
		case slices.ContainsFunc(files, func(f file) bool { return set.isPurged(f) && !kept.has(f.Name) }):
			floors[of] = set.floors[of.shard]
		}
	}
	if len(floors) == 0 {
		return w.remove(ctx, w.store, set.spentMarks())
	}
	if err := w.beginRepacking(ctx); err != nil {
		return err
	}
	defer w.endRepacking()
	if err := w.awaitPoint(ctx, "", anyPoint); err != nil { // the last one of a schedule may still have the group
		return err
	}
	_, err := w.purgeFolder(ctx, w.store, func(of log) uint64 { return floors[of] })
	return err
}

// beginRepacking waits until nothing else rewrites old packs, which might bring purged logs back.
func (w *Writer) beginRepacking(ctx context.Context) error {
	select {
	case w.repacking <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (w *Writer) endRepacking() { <-w.repacking }

// wholeLog is the floor of a log of which nothing stays.
const wholeLog = math.MaxInt64

// floorOf returns the index from which the files of a log stay.
type floorOf func(log) uint64

func (floor floorOf) purges(f file) bool { return f.from < floor(f.log()) }

// purgeFolder removes the files below their floors, and reports whether there were any. The marks come first, so that
// no point needs those files. Full backups go last, because they tell the next writer that work is left.
func (w *Writer) purgeFolder(ctx context.Context, folder *backups.Store, floor floorOf) (found bool, err error) {
	isOwn := folder.Place() == w.store.Place()
	if isOwn {
		if err := w.forgetSmallLogs(ctx, floor); err != nil {
			return false, err
		}
	}
	set := &Set{store: folder}
	for range purgePasses {
		if err := set.listFiles(ctx); err != nil {
			return found, err
		}
		if err := set.readPacks(ctx, anyFile); err != nil {
			return found, err
		}
		var logs, states []string
		packs := map[string]bool{}
		for of, files := range set.files {
			files = slices.DeleteFunc(slices.Clone(files), func(f file) bool { return !floor.purges(f) && !w.isSpareState(f, floor(of)) })
			if len(files) == 0 {
				continue
			}
			found = true
			if err := set.markPurged(ctx, of.shard, floor(of), w.time()); err != nil {
				return found, err
			}
			for _, f := range files {
				switch {
				case f.Pack != "":
					packs[f.Pack] = true
				case f.Log:
					logs = append(logs, f.Name)
				default:
					states = append(states, f.Name)
				}
			}
		}
		if len(packs) > 0 {
			if err := w.purgePacks(ctx, set, packs, floor, isOwn); err != nil {
				return found, err
			}
		}
		if len(packs) > 0 || slices.ContainsFunc(slices.Collect(maps.Values(set.packErrors)), backups.IsMissing) {
			continue
		}
		if err := w.remove(ctx, folder, append(logs, set.signsOfPurged(floor)...)); err != nil {
			return found, err
		}
		return found, cmp.Or(w.remove(ctx, folder, states), set.unreadPack())
	}
	return found, fmt.Errorf("purged logs keep coming back to %s: stop any other writer of that folder, and try again", folder.Place())
}

// isSpareState reports whether a file is an earlier state at the floor. An idle group's fresh one has the same index.
func (w *Writer) isSpareState(f file, floor uint64) bool {
	if f.Log || f.to != floor {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return !w.kept().has(f.Name)
}

func (w *Writer) time() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.clock()
}

// forgetSmallLogs keeps merges from storing purged logs again.
func (w *Writer) forgetSmallLogs(ctx context.Context, floor floorOf) error {
	for {
		w.mu.Lock()
		floors := map[log]uint64{}
		for _, m := range w.mergers {
			for _, small := range slices.Concat(m.levels[0].logs, m.levels[1].logs) {
				floors[small.log()] = 0
			}
		}
		w.mu.Unlock()
		for of := range floors {
			floors[of] = floor(of) // it may take the lock
		}
		if w.dropSmallLogs(floors) {
			return nil
		}
		if !sleep.For(ctx, pointPoll) {
			return context.Cause(ctx)
		}
	}
}

// dropSmallLogs reports whether it has seen all small logs. Those of a merge that is under way may come back.
func (w *Writer) dropSmallLogs(floors map[log]uint64) (complete bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	complete = true
	for _, m := range w.mergers {
		complete = complete && !m.merging
		for i := range m.levels {
			m.levels[i].logs = slices.DeleteFunc(m.levels[i].logs, func(small smallLog) bool {
				floor, known := floors[small.log()]
				complete = complete && known
				return small.from < floor
			})
			if len(m.levels[i].logs) == 0 {
				m.levels[i] = level{}
			}
		}
	}
	return complete
}

func (l smallLog) log() log { return log{l.chain.group, l.chain.shard} }

// purgePacks replaces packs by ones without the purged logs. The old ones go once a point names the new ones.
func (w *Writer) purgePacks(ctx context.Context, set *Set, names map[string]bool, floor floorOf, isOwn bool) error {
	rest := map[string][]backups.Member{}
	for _, files := range set.files {
		for _, f := range files {
			if names[f.Pack] && !floor.purges(f) {
				rest[f.Pack] = append(rest[f.Pack], f.Member)
			}
		}
	}
	for _, pack := range set.packs {
		members := rest[pack.Name]
		if len(members) == 0 {
			continue
		}
		slices.SortFunc(members, func(a, b backups.Member) int { return cmp.Compare(a.Name, b.Name) }) // a repeat gets the same name
		stored, err := packAgain(ctx, set.store, pack, members)
		if backups.IsMissing(err) { // it was merged meanwhile
			continue
		} else if err != nil {
			return err
		}
		if isOwn {
			w.replacePack(pack.Name, *stored)
		}
	}
	if isOwn {
		if err := w.awaitPoint(ctx, "", anyPoint); err != nil {
			return err
		}
	}
	return w.remove(ctx, set.store, slices.Sorted(maps.Keys(names)))
}

// replacePack changes the links in place, because the mergers share them.
func (w *Writer) replacePack(name string, by StoredFile) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.chains {
		for _, l := range slices.Concat(c.links, c.former) {
			if l.file.Name == name {
				*l.file = by
			}
		}
	}
}

// signsOfPurged returns the signs of the groups of which no file stays.
func (s *Set) signsOfPurged(floor floorOf) (names []string) {
	stays := map[string]bool{}
	for of := range s.files {
		stays[of.group] = stays[of.group] || floor(of) != wholeLog
	}
	for group := range stays {
		if !stays[group] {
			names = append(names, backups.SignName(group))
		}
	}
	return names
}

func (s *Set) unreadPack() error {
	for _, pack := range s.packs {
		if err := s.packErrors[pack.Name]; err != nil {
			return fmt.Errorf("purged logs may be left in %s/%w: put that file back from a copy or remove it, and purge again", s.Place(), err)
		}
	}
	return nil
}
