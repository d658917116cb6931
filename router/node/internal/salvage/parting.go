package salvage

import (
	"time"

	"lockstep/router/node/internal/outvote"
)

// parting says where the history of a former catalog parts from the present one's.
type parting struct {
	// The present catalog has at least the former one's revisions up to kept, unless isUnknown is set.
	kept uint64
	// continued means that the present catalog was rebuilt from the former one's history.
	continued bool
	// The former catalog has seen the present one's rows that were written up to the revision seen,
	// or made before the time before. A zero time proves nothing.
	seen   uint64
	before time.Time
	// isUnknown means that they have parted at a place that their timelines don't show. The other fields are then estimates.
	isUnknown bool
}

// partingOf begins with all that the former catalog has, and cuts that at each break between the two.
func partingOf(former, present *rights, outvoted bool) parting {
	p := parting{kept: former.Revision, seen: former.Revision, before: former.now}

	// The present catalog was recovered without the former one. All its later rows lie beyond the revisions that it skipped.
	for shard, r := range present.recoveries {
		if _, inBoth := former.recoveries[shard]; inBoth {
			continue
		}
		p.continued = true
		p.kept = min(p.kept, r.revision)
		p.seen = min(p.seen, r.revision+longestTail)
		if r.made.Before(p.before) {
			p.before = r.made
		}
	}

	// The former catalog was recovered without the present one.
	formerWasRecovered := false
	for shard, r := range former.recoveries {
		if _, inBoth := present.recoveries[shard]; inBoth {
			continue
		}
		formerWasRecovered = true
		p.continued = false
		p.cutAt(r.revision)
	}

	// Both have used the same revisions for different transactions.
	shared := former.timeline.Shares(present.timeline)
	switch {
	case outvoted && shared == 0:
		// It cuts at 0 too, or else all later tokens would be revoked, even the admins'.
		p.cutAt(lastSharedAction(former, present))
	case shared != 0 && (outvoted || shared < p.kept):
		p.cutAt(shared)
	}

	// Two catalogs that were both recovered use the same epochs again, so their primaries prove nothing.
	hadRivals := !formerWasRecovered && former.timeline.PartsAtUnknownPlace(present.timeline)
	p.isUnknown = hadRivals || outvoted && mayHideParting(former.timeline, present.timeline)

	// What was made before a primary's time has a revision before that primary's first one.
	for _, reign := range present.timeline.Reigns {
		hasSeenAllBefore := reign.First != 0 && reign.First <= p.seen+1
		since := time.UnixMilli(reign.SinceMillis)
		if hasSeenAllBefore && since.After(p.before) {
			p.before = since
		}
	}
	return p
}

// mayHideParting reports whether the timelines of an outvoted catalog and of the present one may not show where they part.
func mayHideParting(former, present outvote.Timeline) bool {
	if former.Shares(present) == 0 {
		return true
	}
	// Without lineages, they may have forgotten the very difference.
	hasForgotten := former.HasForgotten(0) || present.HasForgotten(0)
	return hasForgotten && !former.Contradicts(present) && !former.HasLineage()
}

// cutAt notes that the former catalog went its own way after a revision. Its time then says nothing of what it has seen.
func (p *parting) cutAt(revision uint64) {
	p.kept = min(p.kept, revision)
	p.seen = min(p.seen, revision)
	p.before = time.Time{}
}

// surelyKept returns the last revision of the former catalog that the present one is known to have.
func (p parting) surelyKept() uint64 {
	if p.isUnknown {
		return 0
	}
	return p.kept
}

// hasSeen reports whether the former catalog knew the last decision about a row of the present one.
func (p parting) hasSeen(k rowKey, row right) bool {
	// A token's id is never used again, so new limits are no decision to keep it.
	isOldToken := k.table == "callers" && row.made.Before(p.before)
	return row.written <= p.seen || isOldToken
}
