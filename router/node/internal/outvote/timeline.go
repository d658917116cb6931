package outvote

import (
	"slices"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/policy"
)

// recoveryGap is less than the epochs that a recovery skips, and more than one primary uses.
const recoveryGap = 999_000

// leastCompared is how many of a copy's last reigns its group must confirm, if it can't confirm all. An outvoted copy
// can follow its group's primaries until it is found, so a few equal reigns prove nothing. Demanding all would keep
// each healthy copy that has missed one election.
const leastCompared = engine.AssignmentsKept / 2

// Timeline has the last primaries of a state, oldest first, and its revision.
type Timeline struct {
	Reigns   []Reign `json:"reigns"`
	Revision uint64  `json:"revision"`
	// Early means that the state is from before format 8. Its primary may be of a version that never answers.
	Early bool `json:"early,omitempty"`
	// Halted means that the state has entries that it has not executed, so that nothing else is known.
	Halted bool `json:"halted,omitempty"`
}

// Reign is the time of one primary. First is its first revision. It is 0 before format 8, and if a recovery began the reign.
type Reign struct {
	Epoch       uint64 `json:"epoch"`
	SinceMillis int64  `json:"since_ms"`
	First       uint64 `json:"first"`
	// Lineage makes two reigns differ if earlier ones did. It is 0 before format 9, and if a recovery began the reign.
	Lineage uint64 `json:"lineage,omitempty"`
}

// TimelineOf returns a state's timeline.
func TimelineOf(p *partition.Partition) (t Timeline) {
	if p.Fault() != nil {
		return Timeline{Halted: true}
	}
	at := p.Position() // first, so that no reign before it is missing
	t.Revision, t.Early = at.Revision, at.Format < engine.FormatUpkeep
	tasks := p.Tasks()
	if primary, ok := tasks.Find(policy.TaskPrimary); ok {
		for _, a := range append(slices.Clip(primary.History), primary.Assignment) {
			t.Reigns = append(t.Reigns, Reign{Epoch: a.Epoch, SinceMillis: a.SinceMillis, First: a.NextRevision, Lineage: a.Lineage})
		}
	}
	return t
}

// Verdict says whether a group has all that a copy has committed.
type Verdict int

// Verdicts. Keep is also for a copy that is so old that the group's timeline no longer tells.
const (
	Undecided Verdict = iota
	Spare
	Keep
)

// Judge compares a copy's timeline with that of its group, which is empty if the primary didn't answer.
func (t Timeline) Judge(group Timeline) Verdict {
	if t.Halted {
		return Keep
	}
	if len(t.Reigns) == 0 || len(group.Reigns) == 0 && t.Early {
		return Spare
	}
	switch last := t.Reigns[len(t.Reigns)-1]; {
	case t.Contradicts(group) || len(group.Reigns) > 0 && last.Epoch < group.Reigns[0].Epoch:
		return Keep
	case t.isBarelyRemembered(group):
		return Keep
	case slices.Contains(group.Reigns, last) && group.Revision >= t.Revision:
		return Spare
	}
	return Undecided
}

// isBarelyRemembered reports whether a group has forgotten so many of the timeline's reigns that the others prove nothing.
func (t Timeline) isBarelyRemembered(group Timeline) bool {
	if !group.HasForgotten(0) {
		return false
	}
	oldest := slices.Index(t.Reigns, group.Reigns[0])
	for oldest > 0 && t.Reigns[oldest].Lineage != 0 {
		oldest-- // an equal lineage confirms the reign before it
	}
	return oldest > 0 && len(t.Reigns)-oldest < leastCompared
}

// Contradicts reports whether neither state can have come from the other.
func (t Timeline) Contradicts(other Timeline) bool {
	return slices.ContainsFunc(t.Reigns, other.missed) || slices.ContainsFunc(other.Reigns, t.missed)
}

// missed reports whether the timeline went past a reign without having it.
func (t Timeline) missed(r Reign) bool {
	n := len(t.Reigns)
	return n > 0 && r.Epoch >= t.Reigns[0].Epoch && !slices.Contains(t.Reigns, r) && (t.Reigns[n-1].Epoch >= r.Epoch || r.First != 0 && t.Revision >= r.First)
}

// PartsAtUnknownPlace reports whether two timelines show that their histories differ, but not from where.
// Shares returns 0 then, as it does if they show nothing. A difference that a recovery explains doesn't count.
func (t Timeline) PartsAtUnknownPlace(other Timeline) bool {
	areRivals := slices.ContainsFunc(t.Reigns, other.hadRivalOf) || slices.ContainsFunc(other.Reigns, t.hadRivalOf)
	return areRivals && t.Shares(other) == 0
}

// hadRivalOf reports whether the timeline had another primary in the epoch of a reign, or went past that epoch without a recovery.
func (t Timeline) hadRivalOf(r Reign) bool {
	i := slices.IndexFunc(t.Reigns, func(own Reign) bool { return own.Epoch >= r.Epoch })
	switch {
	case i < 0:
		return false // it ends before that epoch
	case t.Reigns[i].Epoch == r.Epoch:
		return t.Reigns[i] != r
	case i == 0:
		return false // it has forgotten that epoch
	}
	return !endsWithRecovery(t.Reigns[i-1], t.Reigns[i])
}

func endsWithRecovery(r, next Reign) bool { return next.Epoch > r.Epoch+recoveryGap }

// HasForgotten reports whether the timeline has dropped reigns that may have begun after a revision.
func (t Timeline) HasForgotten(revision uint64) bool {
	if len(t.Reigns) < engine.AssignmentsKept {
		return false
	}
	first := t.Reigns[0].First
	return first == 0 || revision+1 < first
}

// HasLineage reports whether the timeline's last reign covers the earlier ones.
func (t Timeline) HasLineage() bool {
	return len(t.Reigns) > 0 && t.Reigns[len(t.Reigns)-1].Lineage != 0
}

// Shares returns the last revision that two timelines have in common, or 0 if they don't tell.
// Without lineages, it can't see a difference that lies before many equal reigns, and that one of them has forgotten.
func (t Timeline) Shares(other Timeline) uint64 {
	if t.isBarelyRemembered(other) && !t.Contradicts(other) {
		return 0
	}
	end := func(t Timeline, i int) uint64 {
		if i+1 == len(t.Reigns) {
			return t.Revision
		}
		next := t.Reigns[i+1]
		if next.First == 0 && endsWithRecovery(t.Reigns[i], next) {
			return t.Revision // the reign lasted until a recovery, whose plan tells the rest
		}
		return max(next.First, 1) - 1
	}
	i := slices.IndexFunc(t.Reigns, func(r Reign) bool { return slices.Contains(other.Reigns, r) })
	if i < 0 {
		return 0
	}
	j := slices.Index(other.Reigns, t.Reigns[i])
	if i > 0 && j > 0 {
		return 0 // they had parted before the first reign that both remember
	}
	// The first difference counts. An outvoted copy may have got later entries of its group, and so a later reign.
	for i+1 < len(t.Reigns) && j+1 < len(other.Reigns) && t.Reigns[i+1] == other.Reigns[j+1] {
		i, j = i+1, j+1
	}
	return min(end(t, i), end(other, j))
}
