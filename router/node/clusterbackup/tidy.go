package clusterbackup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/router/backups"
)

const (
	// tidyEvery is the longest time between two removals of what has expired.
	tidyEvery = time.Hour
	// finePoints is how long a point of each minute stays. Later, one of each hour does. Programs that
	// know packs also find the moments between two points, so they need fewer.
	finePoints       = 24 * time.Hour
	finePackedPoints = time.Hour
	// repacks is how often old packs are opened between two full backups.
	repacks = 4
)

// retention decides which files of a folder stay.
type retention struct {
	cfg  *Config
	now  time.Time
	kept inventory // what the newest point and the next one need
	// living has the first shard of each group that exists. Lower shards are former lives of its name.
	living map[string]uint64
	// unsaved has the groups that the newest point lacks. All their files stay.
	unsaved map[string]bool
	// oldest has the first state that stays of each log.
	oldest map[log]file
	// shortened has the logs that lose a state now.
	shortened map[log]bool
}

// tidy removes those of a set's files that have expired.
func (w *Writer) tidy(ctx context.Context, set *Set) error {
	ctx, cancel := context.WithTimeout(ctx, tidyEvery)
	defer cancel()
	w.mu.Lock()
	r := &retention{cfg: &w.cfg, now: w.clock(), kept: w.kept(), living: map[string]uint64{}, unsaved: map[string]bool{}, oldest: map[log]file{}}
	for name, c := range w.chains {
		r.living[name], r.unsaved[name] = c.firstShard, c.inPoint == nil
	}
	// Until this writer's point is the newest, another one's files are in use.
	waits := w.worked.IsZero() || w.overtaken || w.leaves != ""
	repack := !waits && r.now.Sub(w.repacked).Abs() >= w.cfg.Whole/repacks
	w.untidy = waits
	w.mu.Unlock()
	if waits {
		return nil
	}
	files := r.expiredStates(set)
	files = append(files, r.expiredOthers(set)...)
	points, err := r.expiredPoints(ctx, set)
	if err != nil {
		return err
	}
	err = w.remove(ctx, w.store, append(points, files...))
	if repack {
		select {
		case w.repacking <- struct{}{}:
			err = cmp.Or(err, w.repack(ctx, set, r))
			w.endRepacking()
		default: // a purge may be waiting for this goroutine's next round
		}
	}
	return cmp.Or(err, w.store.SweepAbandoned(ctx, r.now))
}

// remove goes on past files that are locked.
func (w *Writer) remove(ctx context.Context, folder *backups.Store, names []string) error {
	refusals := make([]error, len(names))
	removing, ctx := errgroup.WithContext(ctx)
	removing.SetLimit(maxLogs)
	for i := 0; i < len(names) && ctx.Err() == nil; i++ {
		w.removed.Add(1)
		removing.Go(func() error {
			err := folder.Remove(ctx, names[i])
			if backups.IsRefused(err) {
				refusals[i], err = err, nil
			}
			return err
		})
	}
	failed := removing.Wait()
	if err := cmp.Or(failed, cmp.Or(refusals...)); err != nil {
		return fmt.Errorf("remove an old backup: %w", err)
	}
	return nil
}

// life returns the same for all logs of a living group. Every other log counts by itself, and so keeps its last state.
func (r *retention) life(of log) log {
	if first, ok := r.living[of.group]; ok && of.shard >= first {
		return log{of.group, first}
	}
	return of
}

// expiredStates also notes the oldest ones that stay.
func (r *retention) expiredStates(set *Set) (names []string) {
	later := map[log]int{}
	r.shortened = map[log]bool{}
	for _, f := range set.states(func(log) bool { return true }) {
		life := r.life(f.log())
		tooMany := r.cfg.Keep > 0 && later[life] >= r.cfg.Keep
		tooOld := r.cfg.MaxAge > 0 && later[life] > 0 && r.now.Sub(f.Time) > r.cfg.MaxAge
		later[life]++
		if (tooMany || tooOld) && !r.kept.has(f.Name) && !r.unsaved[f.Group] {
			r.shortened[f.log()] = true
			names = append(names, f.Name)
		} else {
			r.oldest[f.log()] = f
		}
	}
	return names
}

func (r *retention) logHasExpired(f file) bool {
	if r.unsaved[f.Group] || r.kept.has(f.storedIn()) {
		return false
	}
	if state, ok := r.oldest[f.log()]; ok {
		return f.to <= state.to
	}
	return r.now.Sub(f.Time) > stateWait // until then, its state may be under way
}

// expiredOthers returns the expired logs, the lists of former writers, and the marks of files that are gone.
func (r *retention) expiredOthers(set *Set) (names []string) {
	for _, files := range set.files {
		for _, f := range files {
			if f.Log && r.logHasExpired(f) {
				names = append(names, f.Name)
			}
		}
	}
	for name := range set.sizes {
		at, isList := listTime(name)
		marked, isMark := strings.CutPrefix(strings.TrimSuffix(name, ".txt"), damagePrefix)
		if isList && r.outlived(name, at) || isMark && set.sizes[marked] == 0 {
			names = append(names, name)
		}
	}
	return names
}

func (r *retention) outlived(name string, written time.Time) bool {
	return r.cfg.lifetime() > 0 && r.now.Sub(written) > r.cfg.lifetime() && !r.kept.has(name)
}

// expiredPoints returns the oldest points, as long as they lack a state, and those that are too fine.
func (r *retention) expiredPoints(ctx context.Context, set *Set) (names []string, err error) {
	read := map[int]*Point{} // nil for one that is gone or damaged
	point := func(i int) *Point {
		if _, ok := read[i]; !ok && err == nil {
			delete(read, i-3)
			read[i], _, err = set.readPoint(ctx, set.points[i])
			if isGone(err) || errors.Is(err, errDamagedPoint) {
				err = nil
			}
		}
		return read[i]
	}
	fine := finePoints
	if r.cfg.Packs {
		fine = finePackedPoints
	}
	first := 0
	for i, f := range set.points[:max(len(set.points)-1, 0)] {
		switch {
		case r.kept.has(f.name()):
		case i == first && r.pointHasExpired(f, point(i)):
			names = append(names, f.name())
			first++
		case i > first && r.now.Sub(f.time) > fine && set.points[i-1].time.Truncate(time.Hour).Equal(f.time.Truncate(time.Hour)):
			if point(i-1).sameChains(point(i)) && point(i).sameChains(point(i+1)) {
				names = append(names, f.name())
			}
		}
	}
	return names, err
}

// pointHasExpired reports whether a point's states have. One that is merely lost may be put back from a
// copy, so its points stay for their usual time. p is nil if it can't be read.
func (r *retention) pointHasExpired(f pointFile, p *Point) bool {
	outlived := r.outlived(f.name(), f.time)
	if p == nil {
		return outlived
	}
	renewed := true // later states lead to the points of a quiet cluster for ever
	for _, g := range p.Groups {
		of := log{g.Name, g.Shard}
		state, ok := r.oldest[of]
		if lacks := !ok || state.to > g.Index; lacks && (outlived || r.shortened[of]) {
			return true
		}
		renewed = renewed && state.Time.After(p.Time)
	}
	return renewed && outlived
}

// mayServeADeletedGroup reports whether a pack is from the time of such a group's last backups.
func (r *retention) mayServeADeletedGroup(pack backups.Backup) bool {
	for of, state := range r.oldest {
		first, lives := r.living[of.group]
		since := pack.Time.Sub(state.Time)
		if deleted := !lives || of.shard < first; deleted && since >= 0 && since <= r.cfg.lifetime()+r.cfg.Whole {
			return true
		}
	}
	return false
}

// repack removes the expired logs from old packs. So the last logs of a deleted group don't keep those of others.
func (w *Writer) repack(ctx context.Context, set *Set, r *retention) (failed error) {
	old := slices.DeleteFunc(slices.Clone(set.packs), func(b backups.Backup) bool { return !r.outlived(b.Name, b.Time) })
	for packs := range slices.Chunk(old, maxLogs) {
		members, errs := w.store.Members(ctx, packs)
		var replaced []string
		for i, pack := range packs {
			if errs[i] != nil && !backups.IsMissing(errs[i]) && !errors.Is(errs[i], backups.ErrDamagedPack) {
				failed = cmp.Or(failed, fmt.Errorf("look for expired logs in %w", errs[i]))
				continue
			}
			if errs[i] != nil && r.mayServeADeletedGroup(pack) { // its members may still be saved by hand
				continue
			}
			rest := slices.DeleteFunc(slices.Clone(members[i]), func(m backups.Member) bool { return r.logHasExpired(fileOf(m)) })
			if len(rest) > 0 && len(rest) == len(members[i]) {
				continue
			}
			if _, err := packAgain(ctx, w.store, pack, rest); err != nil {
				return err
			}
			replaced = append(replaced, pack.Name)
		}
		if err := w.remove(ctx, w.store, replaced); err != nil {
			return err
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if failed == nil {
		w.repacked = r.now
	}
	return failed
}

// packAgain stores some members of a pack in a new one. Without members it returns nil.
func packAgain(ctx context.Context, folder *backups.Store, pack backups.Backup, members []backups.Member) (*StoredFile, error) {
	if len(members) == 0 {
		return nil, nil
	}
	members, err := folder.Load(ctx, members)
	if err != nil {
		return nil, err
	}
	content, err := backups.Pack(members)
	if err != nil {
		return nil, err
	}
	// The name follows from the content, so that a removal that keeps failing causes no further copies.
	name := backups.PackName(pack.Time, content)
	return new(storedFile(name, content)), folder.Put(ctx, name, content, false)
}
