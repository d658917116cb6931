package salvage

import (
	"math"
	"time"
)

// A timeline has only the last primaries. If two catalogs have parted before those, their audit logs often reach further back.

// noAction stands for the revision of an action that doesn't exist.
const noAction uint64 = math.MaxUint64

// lastSharedAction returns the revision of the last action that two audit logs have before their first difference, or 0.
// Later ones prove nothing, because an outvoted catalog may have got them from its group.
func lastSharedAction(former, present *rights) (last uint64) {
	from := max(former.oldestAction(), present.oldestAction())
	firstLost := former.firstOwnAction(present, from)
	if firstLost == noAction {
		return 0 // they may have parted before all that can be compared
	}
	differs := min(firstLost, present.firstOwnAction(former, from))
	for _, d := range former.decisions {
		if from <= d.revision && d.revision < differs {
			last = max(last, d.revision)
		}
	}
	return last
}

// oldestAction returns the revision from which the audit log is known to have forgotten nothing.
func (r *rights) oldestAction() uint64 {
	if r.hasAllActions {
		return 0
	}
	oldest := noAction
	for _, d := range r.decisions {
		oldest = min(oldest, d.revision)
	}
	return oldest
}

// firstOwnAction returns the revision of the first action that another catalog lacks, beginning at from.
func (r *rights) firstOwnAction(other *rights, from uint64) uint64 {
	first := noAction
	for id, d := range r.decisions {
		if d.revision >= from && !other.hasAction(id, d) {
			first = min(first, d.revision)
		}
	}
	return first
}

// hasAction reports whether the audit log has another catalog's action. A node may record a lost action again, at another revision.
func (r *rights) hasAction(id string, d decision) bool {
	return r.decisions[id].revision == d.revision
}

// isLost reports whether the present catalog has never had an action of the former one, as far as anything tells.
func (p parting) isLost(present *rights, id string, d decision) bool {
	return d.revision > p.surelyKept() && !present.hasAction(id, d)
}

// lastLost returns when an action was last asked for that only the former audit log has. found is false if there is none.
func (s *search) lastLost(action string) (asked time.Time, found bool) {
	for id, d := range s.former.decisions {
		if d.action == action && s.isLost(s.present, id, d) && !d.asked.Before(asked) {
			asked, found = d.asked, true
		}
	}
	return asked, found
}

// isRevokedByLostAction reports whether only the former audit log revokes a present token, by its id or by its caller's name.
func (s *search) isRevokedByLostAction(k rowKey) bool {
	switch k.table {
	case "tokens":
		_, byID := s.lastLost("delete token " + k.key)
		return byID
	case "callers":
		token := s.present.rows[k]
		_, byID := s.lastLost("delete auth_token " + k.key)
		asked, byName := s.lastLost("delete auth_token " + token.name)
		isNamesake := token.made.After(asked) || s.followsRecovery(token)
		return byID || byName && !isNamesake
	}
	return false
}

// followsRecovery reports whether a token was made after a recovery that the former catalog doesn't know.
func (s *search) followsRecovery(token right) bool {
	for shard, r := range s.present.recoveries {
		if _, inBoth := s.former.recoveries[shard]; !inBoth && !token.made.Before(r.made) {
			return true
		}
	}
	return false
}
