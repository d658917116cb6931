package policy

import (
	"slices"
	"strings"
)

// Misplaced is a copy that should move. Either its node is forbidden, or it votes in a zone that has the majority.
type Misplaced struct {
	Node string
	Ban  *Ban // nil for a majority in one zone

	Label, Value string // the zone
	To           string // the best node in a zone with fewer votes
}

// Misplaced returns a group's copies that should move, the forbidden ones first. The input is that for the task copy,
// with all nodes; its holders are ignored. The status and the healing both ask here, so they agree.
func (s *Set) Misplaced(in *Input) (list []Misplaced) {
	for _, c := range in.Candidates {
		if c.Partition == nil || c.Partition.Role == RoleWitness {
			continue
		}
		if ban := s.Forbids(in.Group, c.Node, in.Now); ban != nil {
			list = append(list, Misplaced{Node: c.Node.Name, Ban: ban})
		}
	}
	slices.SortFunc(list, func(a, b Misplaced) int { return strings.Compare(a.Node, b.Node) })
	for _, m := range s.crowded(in) {
		if !slices.ContainsFunc(list, func(other Misplaced) bool { return other.Node == m.Node }) {
			list = append(list, m)
		}
	}
	return list
}

// crowded returns the copies in a zone with the majority of votes that could go to a zone with at least two votes
// less. So such moves end. Nothing is known about a node without the label, so it is in no zone.
func (s *Set) crowded(in *Input) (list []Misplaced) {
	type zone struct{ site, value string }
	label := s.SpreadLabel(in.Group)
	zoneOf := func(c *Candidate) zone { return zone{c.Node.Site, c.Node.Labels[label]} }
	votes, all := map[zone]int{}, 0
	for i := range in.Candidates {
		if c := &in.Candidates[i]; c.Partition != nil && c.Partition.Role != RoleStandby {
			votes[zoneOf(c)]++
			all++
		}
	}
	for i := range in.Candidates {
		c := &in.Candidates[i]
		from := zoneOf(c)
		isInMajority := from.value != "" && votes[from] > 1 && 2*votes[from] > all
		if c.Partition == nil || c.Partition.kind() != kindData || !isInMajority {
			continue
		}
		moving := *in
		moving.Task, moving.Holders = Task{Name: TaskCopy}, []Holder{{Node: c.Node.Name}}
		for _, name := range s.Decide(&moving).Best {
			target := in.candidate(name)
			to := zoneOf(target)
			isBetter := to.site == from.site && to.value != "" && votes[to]+1 < votes[from]
			if isBetter && s.Forbids(in.Group, target.Node, in.Now) == nil {
				list = append(list, Misplaced{Node: c.Node.Name, Label: label, Value: from.value, To: name})
				break
			}
		}
	}
	slices.SortFunc(list, func(a, b Misplaced) int { return strings.Compare(a.Node, b.Node) })
	return list
}
