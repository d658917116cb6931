package outvote

import (
	"slices"

	"lockstep/engine/partition"
	"lockstep/policy"
)

// Timeline has the last primaries of a state, oldest first, and its revision.
type Timeline struct {
	Reigns   []Reign `json:"reigns"`
	Revision uint64  `json:"revision"`
}

// Reign is the time of one primary. First is its first revision, or 0 before format 8.
type Reign struct {
	Epoch       uint64 `json:"epoch"`
	SinceMillis int64  `json:"since_ms"`
	First       uint64 `json:"first"`
}

// TimelineOf returns a state's timeline. It is empty for a state that has halted, and so postpones entries.
func TimelineOf(p *partition.Partition) (t Timeline) {
	if p.Fault() != nil {
		return t
	}
	t.Revision = p.Position().Revision // first, so that no reign before it is missing
	tasks := p.Tasks()
	if primary, ok := tasks.Find(policy.TaskPrimary); ok {
		for _, a := range append(slices.Clip(primary.History), primary.Assignment) {
			t.Reigns = append(t.Reigns, Reign{a.Epoch, a.SinceMillis, a.NextRevision})
		}
	}
	return t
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

// Shares returns the last revision that two timelines have in common, or 0 if they don't tell.
func (t Timeline) Shares(other Timeline) uint64 {
	end := func(t Timeline, i int) uint64 {
		if i+1 == len(t.Reigns) {
			return t.Revision
		}
		return max(t.Reigns[i+1].First, 1) - 1
	}
	for i, r := range slices.Backward(t.Reigns) {
		if j := slices.Index(other.Reigns, r); j >= 0 {
			return min(end(t, i), end(other, j))
		}
	}
	return 0
}
