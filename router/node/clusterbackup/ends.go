package clusterbackup

import (
	"cmp"
	"time"
)

// DeletedEnd returns when the last backup of a deleted log expires. It is zero for never.
func (c Config) DeletedEnd(group string, shard uint64) time.Time {
	if c.MaxAge == 0 || c.DeletedAt == nil {
		return time.Time{}
	}
	deleted := c.DeletedAt(group, shard)
	if deleted.IsZero() {
		return time.Time{}
	}
	return deleted.Add(c.MaxAge)
}

// LivingEnd returns the time by which a writer has removed a living group's state and the logs up to the next one.
// It is zero for never. states has the times of that state and of all later ones, oldest first. runAfter returns the
// first run of the schedule after a time. The result is that of a quiet group, because a busy one gets new states sooner.
func (c Config) LivingEnd(states []time.Time, runAfter func(time.Time) time.Time) time.Time {
	c.Whole = cmp.Or(c.Whole, defaultWhole)
	if c.lifetime() == 0 {
		return time.Time{}
	}
	replaced := func(by int) time.Time { // when so many later states exist
		known := min(by, len(states)-1)
		at := states[known]
		for range min(by-known, maxForeseenStates) {
			at = runAfter(at.Add(max(c.lifetime()/2, c.Whole)))
		}
		return at
	}
	var end time.Time
	if c.Keep > 0 && c.Keep <= maxForeseenStates {
		end = replaced(c.Keep)
	}
	if byAge := later(states[0].Add(c.MaxAge), replaced(1)); c.MaxAge > 0 && (end.IsZero() || byAge.Before(end)) {
		end = byAge
	}
	if end.IsZero() {
		return end
	}
	// A pack is opened only once it has outlived the backups, and may have been merged after the next state.
	packed := replaced(1).Add(min(mergeAge, c.Whole) + c.lifetime())
	return later(end, packed).Add(c.Whole/repacks + tidyEvery)
}

// maxForeseenStates limits the work for a huge backup.keep, which then counts as no limit.
const maxForeseenStates = 10_000

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
