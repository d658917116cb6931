package salvage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/router/node/catalog"
)

// shownActions limits the list of a former catalog's lost actions.
const shownActions = 1000

// revocation is a loss of rights that only a former catalog has.
type revocation struct {
	rowKey
	remedy
	has  uint64 // the revision of the present row, or 0
	with right  // the former row
}

// remedy is what must happen to a row. The zero value means that nothing was lost.
type remedy struct {
	what  string
	steps []step // without steps, what is only reported
}

// search compares the rows of two catalogs.
type search struct {
	former, present *rights
	parting
	// latest has the last revision of each action that only the present catalog knows.
	latest map[string]uint64
	// overruled has those entries of latest that have stopped a revocation.
	overruled map[string]uint64
}

// lostRevocations returns what the former catalog took away, and nobody has decided anew. It never adds a
// token, role or task. Each result ends its own cause, so the search can be repeated after a crash.
// overruled has the revisions of the actions that have decided anew without writing a row.
func lostRevocations(former, present *rights, p parting) (lost []revocation, overruled map[string]uint64) {
	s := search{former: former, present: present, parting: p, latest: newDecisions(former, present, p), overruled: map[string]uint64{}}
	for _, k := range present.revocableRows() {
		r := s.remedyFor(k)
		if r.what != "" {
			lost = append(lost, revocation{rowKey: k, remedy: r, has: present.rows[k].revision, with: former.rows[k]})
		}
	}
	for _, row := range present.Nodes {
		if _, wasRemoved := former.Removed[row.ID]; wasRemoved {
			what := fmt.Sprintf("node %s had been removed, and is a member again: run lockstep node remove %[1]s", row.Name)
			lost = append(lost, revocation{remedy: remedy{what: what}})
		}
	}
	return lost, s.overruled
}

// knew reports whether the former catalog knew a row of the present one, or has revoked it anyway.
func (s *search) knew(k rowKey) bool {
	now := s.present.rows[k]
	was, stays := s.former.rows[k]
	switch {
	case s.hasSeen(k, now):
		return true
	case stays:
		return k.table == "roles" && was.supersedes(now)
	}
	return s.isUnknown && s.isRevokedByLostAction(k)
}

// newDecisions returns the last revision of each action that only the present catalog knows.
func newDecisions(former, present *rights, p parting) map[string]uint64 {
	latest := map[string]uint64{}
	known := map[decision]bool{}
	for id, d := range former.decisions {
		if d.revision <= p.seen { // each has its own later revisions
			known[decision{action: d.action, revision: d.revision}] = true
		}
		if again, inBoth := present.decisions[id]; inBoth { // a repeated record is no new decision
			known[decision{action: again.action, revision: again.revision}] = true
		}
	}
	for action, revision := range present.remembered {
		if revision != former.remembered[action] && !known[decision{action: action, revision: revision}] {
			latest[action] = revision
		}
	}
	for id, d := range present.decisions {
		if _, inBoth := former.decisions[id]; !inBoth {
			latest[d.action] = max(latest[d.action], d.revision)
		}
	}
	return latest
}

// revocableRows returns the keys of all rows, and of the switches that were never set. The callers' tokens come first.
func (r *rights) revocableRows() []rowKey {
	keys := slices.Collect(maps.Keys(r.rows))
	for name := range switches {
		k := rowKey{"counters", name}
		if _, exists := r.rows[k]; !exists {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, func(a, b rowKey) int {
		return cmp.Or(cmp.Compare(a.table, b.table), cmp.Compare(a.key, b.key))
	})
	return keys
}

// remedyFor compares a row. If the former catalog knew the row and lacks it, it has deleted it.
func (s *search) remedyFor(k rowKey) remedy {
	_, stays := s.former.rows[k]
	switch knew := s.knew(k); {
	case !knew && k.table == "roles":
		return s.reportOnRole(k)
	case !knew:
		return remedy{}
	case k.table == "counters":
		return s.remedyForSwitch(k)
	case k.table == "roles":
		return s.remedyForRole(k)
	case stays:
		return remedy{}
	case k.table == "callers":
		return deletion(k, fmt.Sprintf("token %s of %s is revoked again", k.key, s.present.rows[k].name))
	case k.table == "tokens":
		return deletion(k, "join token "+k.key+" is revoked again")
	default:
		return s.remedyForDeletedTask(k)
	}
}

func deletion(k rowKey, what string) remedy {
	return remedy{what: what, steps: []step{{"delete": step{"table": k.table, "key": []string{"params.key"}}}}}
}

func (s *search) remedyForSwitch(k rowKey) remedy {
	isLost := s.former.rows[k].on && !s.present.rows[k].on
	if !isLost {
		return remedy{}
	}
	if s.overrule(switches[k.key].action) {
		return remedy{}
	}
	return remedy{
		what:  switches[k.key].name + " is turned on again",
		steps: []step{{"upsert": step{"table": k.table, "row": step{"name": "params.key", "next": "1"}}}},
	}
}

func (s *search) remedyForDeletedTask(k rowKey) remedy {
	if s.overrule("put task " + k.key) {
		return remedy{}
	}
	r := deletion(k, "task "+k.key+" is deleted again")
	counter := "'" + catalog.CreatedCounter + "' + params.key"
	r.steps = append(r.steps, step{"delete": step{"table": "counters", "key": []string{counter}, "optional": true}})
	return r
}

// overrule notes an action in s.overruled if an operator took it after the catalogs parted, and reports whether one did.
func (s *search) overrule(action string) bool {
	// An earlier action only seems new, because the former catalog's full audit log has forgotten it.
	if s.latest[action] <= s.lastOldAction() {
		return false
	}
	s.overruled[action] = s.latest[action]
	return true
}

// lastOldAction returns the revision up to which an action may be from before the catalogs parted, although the former one lacks it.
func (s *search) lastOldAction() uint64 {
	if s.isUnknown {
		return min(s.kept, s.former.oldestAction())
	}
	return s.kept
}

// lostActions describes the first successful actions that only the former catalog's audit log has.
func lostActions(former, present *rights, p parting) (notes []string) {
	var lost []decision
	for id, d := range former.decisions {
		if p.isLost(present, id, d) {
			lost = append(lost, d)
		}
	}
	slices.SortFunc(lost, func(a, b decision) int { return cmp.Compare(a.revision, b.revision) })
	for i, d := range lost {
		if i == shownActions {
			return append(notes, fmt.Sprintf("%d later actions are lost too", len(lost)-i))
		}
		what := strings.TrimSpace(d.action)
		if d.group != "" {
			what += " of group " + d.group
		}
		notes = append(notes, fmt.Sprintf("the cluster has lost the action at revision %d: %s", d.revision, what))
	}
	return notes
}
