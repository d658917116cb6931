package salvage

import "math"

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
		isShared := other.decisions[id].revision == d.revision
		if d.revision >= from && !isShared {
			first = min(first, d.revision)
		}
	}
	return first
}

// isRevokedByLostAction reports whether only the former audit log revokes a present token, by its id or by its caller's name.
func isRevokedByLostAction(former, present *rights, k rowKey) bool {
	token := present.rows[k]
	var byID, byName string
	switch k.table {
	case "callers":
		byID, byName = "delete auth_token "+k.key, "delete auth_token "+token.name
	case "tokens":
		byID = "delete token " + k.key
	default:
		return false
	}
	for id, d := range former.decisions {
		isLaterNamesake := token.made.After(d.asked)
		namesToken := d.action == byID || d.action == byName && !isLaterNamesake
		if _, inBoth := present.decisions[id]; namesToken && !inBoth {
			return true
		}
	}
	return false
}
