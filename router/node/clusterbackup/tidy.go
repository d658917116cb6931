package clusterbackup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

const (
	// tidyEvery is the longest time between two listings of the files.
	tidyEvery = time.Hour
	// finePoints is how long a point of each minute stays. Later, one of each hour does.
	finePoints = 24 * time.Hour
)

// tidy removes the files that have expired. It begins a chain anew if somebody has removed one of its files.
func (w *Writer) tidy(ctx context.Context) error {
	w.mu.Lock()
	now, needed, chains := w.now, map[log]uint64{}, map[*chain]uint64{}
	for _, c := range w.chains {
		if c.stored > 0 {
			needed[log{c.group, c.shard}], chains[c] = c.stored, c.stored
		} else {
			needed[log{c.group, 0}] = 0 // its former chain is still in use
		}
	}
	w.mu.Unlock()
	set := &Set{store: w.store}
	if err := cmp.Or(set.listPoints(ctx), set.listFiles(ctx)); err != nil {
		return err
	}
	for c, index := range chains {
		if _, err := set.lead(log{c.group, c.shard}, index); err != nil { // as in find
			if err := set.listFiles(ctx); err != nil {
				return err
			}
		}
		if _, err := set.lead(log{c.group, c.shard}, index); err != nil {
			w.mu.Lock()
			if c.broken, w.reached = true, (time.Time{}); w.chains[c.group] != nil && w.chains[c.group].inPoint == c.inPoint {
				w.chains[c.group].inPoint = nil // its successor may have inherited it
			}
			w.mu.Unlock()
			needed[log{c.group, 0}] = 0
		}
	}
	recordings := set.dropExpired(needed, w.cfg.Keep, w.cfg.MaxAge, now)
	for _, name := range append(set.expiredPoints(ctx, now), recordings...) {
		if err := w.store.Remove(ctx, name); err != nil {
			return fmt.Errorf("remove an old backup: %w", err)
		}
	}
	return nil
}

// dropExpired forgets the recordings that may go, and returns their names. needed has the index of each
// log in the newest point. A group with shard 0 in there keeps all its files.
func (s *Set) dropExpired(needed map[log]uint64, keep int, maxAge time.Duration, now time.Time) (names []string) {
	states := map[string][]file{}
	for of, files := range s.files {
		states[of.group] = append(states[of.group], slices.DeleteFunc(slices.Clone(files), func(f file) bool { return f.Log })...)
	}
	first := map[log]uint64{}
	for group, files := range states {
		slices.SortFunc(files, func(a, b file) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(b.to, a.to)) })
		_, all := needed[log{group, 0}]
		for i, f := range files {
			of := log{group, f.Shard}
			index, current := needed[of]
			from, has := first[of]
			if i == 0 || all || current && (!has || from > index) || (keep == 0 || i < keep) && (maxAge == 0 || now.Sub(f.Time) <= maxAge) {
				first[of] = min(f.to, cmp.Or(from, f.to))
			} else {
				names = append(names, f.Name)
				s.files[of] = slices.DeleteFunc(s.files[of], func(other file) bool { return other == f })
			}
		}
	}
	for of, files := range s.files {
		_, all := needed[log{of.group, 0}]
		from, has := first[of]
		// Sorted like this, a log comes before those that it has replaced.
		files = slices.SortedFunc(slices.Values(files), func(a, b file) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(b.to, a.to)) })
		for _, f := range files {
			// Logs without a state may belong to one that is still being saved.
			if f.Log && !all && (has && f.to <= from || !has && now.Sub(f.Time) > stateWait) {
				names = append(names, f.Name)
			} else if f.Log {
				from = max(from, f.to)
			}
		}
	}
	return names
}

// expiredPoints returns the names of the oldest points, as long as they lack files, and of those that are too fine.
func (s *Set) expiredPoints(ctx context.Context, now time.Time) (names []string) {
	lacking := true
	for i, f := range s.points[:max(len(s.points)-1, 0)] {
		if lacking {
			text, err := s.readPoint(ctx, f)
			p, _ := DecodePoint(text)
			lacking = err == nil && (p == nil || slices.ContainsFunc(p.Groups, func(g Group) bool {
				_, err := s.lead(log{g.Name, g.Shard}, g.Index)
				return err != nil
			}))
		}
		if lacking || i > 0 && now.Sub(f.time) > finePoints && s.points[i-1].time.Truncate(time.Hour).Equal(f.time.Truncate(time.Hour)) {
			names = append(names, f.name())
		}
	}
	return names
}
