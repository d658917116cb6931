package policy

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// judged is a candidate with a policy's result.
type judged struct {
	*Candidate
	excluded string // why it can't be chosen
	score    float64
	spared   bool // it is the primary, and loses ties for backup and verify
	failures int  // failed expressions before it was excluded
	crowd    crowd

	require, prefer []evaluated // only for an explanation
}

func (j *judged) eligible() bool { return j.excluded == "" }

// evaluated is the result of one expression.
type evaluated struct {
	value value.Value
	fault *lang.Fault
	share float64 // for prefer: the value limited to [0, 1]
}

// judge evaluates all candidates and sorts them by name. Without explain it evaluates only what the
// choice needs.
func (p *Policy) judge(in *Input, explain bool) []judged {
	list := make([]judged, len(in.Candidates))
	for i := range in.Candidates {
		list[i].Candidate = &in.Candidates[i]
	}
	slices.SortStableFunc(list, func(a, b judged) int { return strings.Compare(a.Node.Name, b.Node.Name) })
	f := lang.Frame{Meter: &lang.Meter{}}
	if p.reads != [slots]bool{} {
		f.Slots = make([]value.Value, slots)
		f.Slots[slotNow] = instant(in.Now)
		if p.reads[slotGroup] {
			f.Slots[slotGroup] = p.scopes.group(&in.Group)
		}
	}
	for i := range list {
		j := &list[i]
		j.excluded = p.exclusion(in, j.Candidate)
		j.spared = (in.Task.Name == TaskBackup || in.Task.Name == TaskVerify) && j.Partition != nil && j.Partition.Role == RolePrimary
		if in.Task.Name == TaskCopy {
			j.crowd = in.crowdOf(&j.Node, p.spreadLabel())
		}
		if j.eligible() || explain {
			p.evaluate(in, j, &f, explain)
		}
	}
	p.avoidFailing(in, list)
	return list
}

// exclusion returns why a candidate can't be chosen regardless of the expressions, or an empty
// string.
func (p *Policy) exclusion(in *Input, c *Candidate) string {
	switch n := &c.Node; {
	case n.Status == Draining:
		return "the node is being drained"
	case n.Status == Drained:
		return "the node is drained"
	case n.Status == Unavailable && !p.seesStatus:
		return "the node is unavailable"
	}
	if in.Task.Name == TaskCopy {
		switch {
		case c.Partition != nil:
			return "it has a copy already"
		case c.Node.Dedicated != "" && c.Node.Dedicated != in.Group.Name:
			return "the node is dedicated to the group " + c.Node.Dedicated
		}
		return c.Node.Failures.Barred
	}
	switch part := c.Partition; {
	case part == nil:
		return "it has no copy of the group"
	case part.Role == RoleWitness:
		return "it is a witness, without data"
	case part.Role == RoleJoining:
		return "its copy has no vote yet"
	case part.Role == RoleStandby && in.Task.Name == TaskPrimary:
		return "its copy is a standby, without a vote"
	case part.Role == RoleStandby && in.Task.Name != TaskReader && !p.seesKind:
		return "its copy is a standby, and the policy doesn't mention partition.kind"
	case part.Diverged:
		return "its copy has diverged"
	case part.Status == Unavailable && !p.seesPartStatus && !p.seesStatus:
		return "its copy is unavailable"
	}
	return c.Node.Failures.Barred
}

// evaluate evaluates a candidate's expressions: all of them for an explanation, otherwise up to the
// first require that fails.
func (p *Policy) evaluate(in *Input, j *judged, f *lang.Frame, explain bool) {
	see := func(n *Node) {
		if p.reads[slotNode] {
			f.Slots[slotNode] = p.scopes.node(n)
		}
	}
	see(&j.Node)
	isBalancing := in.isBalancing()
	mayBeBusy := isBalancing && j.Node.Name == in.Holders[0].Node // it keeps its copy if only its load fails require
	if p.reads[slotPartition] {
		f.Slots[slotPartition] = p.scopes.partition(j.Partition)
	}
	if p.reads[slotTask] {
		f.Slots[slotTask] = p.scopes.task(&in.Task, holderAs(in.Holders, j.Node.Name), j.Node.Failures.Count)
	}
	f.Meter.Used, f.Meter.Limit = 0, MaxCandidateCost
	for i, x := range p.require {
		v, fault := x.Eval(f)
		if mayBeBusy && !isTrue(v, fault) {
			see(j.Node.withoutLoad())
			v, fault = x.Eval(f)
			see(&j.Node)
		}
		if explain {
			j.require = append(j.require, evaluated{value: v, fault: fault})
		}
		if j.eligible() && (fault != nil || v.Kind() != value.Bool) {
			j.failures++
		}
		if !isTrue(v, fault) && j.eligible() {
			j.excluded = "require fails: " + p.Require[i]
			if fault != nil {
				j.excluded += " (" + fault.Message() + ")"
			}
		}
		if !explain && !j.eligible() {
			return
		}
	}
	if isBalancing && len(p.prefer) > 0 {
		see(j.Node.forBalancing())
	}
	for i, x := range p.prefer {
		v, fault := x.Eval(f)
		if j.eligible() && (fault != nil || v.Kind() != value.Bool && !v.IsNumber()) {
			j.failures++
		}
		share := 0.0
		if fault == nil {
			share = shareOf(v)
		}
		j.score = rounded(j.score + share*p.Prefer[i].Weight)
		if explain {
			j.prefer = append(j.prefer, evaluated{value: v, fault: fault, share: share})
		}
	}
}

func isTrue(v value.Value, fault *lang.Fault) bool {
	return fault == nil && v.Kind() == value.Bool && v.Bool()
}

// holderAs returns the holder that expressions see. If there are several, it is the candidate
// itself if it is one, otherwise the first.
func holderAs(holders []Holder, candidate string) Holder {
	var first Holder
	for _, h := range holders {
		switch {
		case h.Node == "":
		case h.Node == candidate:
			return h
		case first.Node == "":
			first = h
		}
	}
	return first
}

// shareOf returns the share that a value of prefer counts: 0 or 1 for a boolean, a number limited
// to [0, 1].
func shareOf(v value.Value) float64 {
	switch v.Kind() {
	case value.Bool:
		if v.Bool() {
			return 1
		}
	case value.Int:
		return float64(min(max(v.Int(), 0), 1))
	case value.Uint:
		return float64(min(v.Uint(), 1))
	case value.Double:
		return min(max(v.Double(), 0), 1)
	}
	return 0
}

// rounded removes the error of binary fractions, so that 100 × 0.2 is 20 and reaches a margin of
// 20.
func rounded(score float64) float64 { return math.Round(score*1e9) / 1e9 }

// rank returns the candidates that may be chosen, the best first. Ties are sorted by name.
func rank(list []judged) []*judged {
	best := make([]*judged, 0, len(list))
	for i := range list {
		if list[i].eligible() {
			best = append(best, &list[i])
		}
	}
	slices.SortStableFunc(best, byMerit) // list is sorted by name
	return best
}

// byMerit sorts the better candidate first.
func byMerit(a, b *judged) int {
	return cmp.Or(
		cmp.Compare(b.score, a.score),
		order(!a.spared, !b.spared),
		cmp.Compare(a.crowd.inZone, b.crowd.inZone),
		cmp.Compare(a.crowd.onNode, b.crowd.onNode),
	)
}

func find(list []judged, node string) *judged {
	i, ok := slices.BinarySearchFunc(list, node, func(j judged, name string) int { return strings.Compare(j.Node.Name, name) })
	if !ok {
		return nil
	}
	return &list[i]
}

// nobody describes why there is no candidate.
func nobody(list []judged) string {
	if len(list) == 0 {
		return "there is no node that could"
	}
	why := make([]string, 0, len(list))
	for i := range list {
		if i == maxReasons {
			why = append(why, fmt.Sprintf("and %d more", len(list)-i))
			break
		}
		why = append(why, list[i].Node.Name+": "+list[i].excluded)
	}
	return strings.Join(why, "; ")
}

// maxReasons limits the nodes that such a sentence names.
const maxReasons = 8
