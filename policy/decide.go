package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Cause is why a task changes hands. The new holder is told (patent, paragraph 43). There is a
// fourth cause, shutdown, which no policy decides.
type Cause string

// The causes.
const (
	Normal      Cause = "normal"      // the first holder, or a better one
	Recovery    Cause = "recovery"    // the holder failed
	Maintenance Cause = "maintenance" // the holder is drained
)

// Decision has the nodes that should hold each slot of a task.
type Decision struct {
	Policy string // the policy that decided
	Count  int    // number of holders wanted
	Slots  []Slot
	Best   []string // nodes that may be chosen, the best first, regardless of hold and margin

	// Recheck is the time until hold allows a better candidate; 0 if none is waiting for that.
	Recheck time.Duration

	// Gain says what improves if a copy leaves a node that may keep it.
	Gain Gain

	// Failures counts the expressions that failed: require of candidates that nothing else
	// excluded, and prefer of those that remained.
	Failures int
}

// Slot is one holder of a task. The first slot has the task's name, the second is task#2 and so on.
type Slot struct {
	Node  string // the node that should hold it; empty: none
	Was   string // the current holder
	Cause Cause  // cause of a change; empty if there is none
	Why   string // the reason in words
}

// Changes reports whether the slot must be reassigned.
func (s *Slot) Changes() bool { return s.Node != s.Was }

// Choice returns the node that should hold the first slot; empty: none.
func (d *Decision) Choice() string {
	if len(d.Slots) == 0 {
		return ""
	}
	return d.Slots[0].Node
}

// Changes reports whether any slot must be reassigned.
func (d *Decision) Changes() bool {
	return slices.ContainsFunc(d.Slots, func(s Slot) bool { return s.Changes() })
}

// Reason returns the reason for the first slot.
func (d *Decision) Reason() string {
	if len(d.Slots) == 0 {
		return ""
	}
	return d.Slots[0].Why
}

// Decide chooses the holders of a task. It is a pure function of the set and the input, and doesn't
// depend on the order of the candidates. It takes some microseconds if a policy has expressions,
// and less otherwise, so it can be called several times per second.
func (s *Set) Decide(in *Input) *Decision {
	p := s.decides(in)
	in = in.withoutMovingCopy()
	return p.decide(in, p.judge(in, false))
}

// choosing is a decision in progress.
type choosing struct {
	policy *Policy
	in     *Input
	list   []judged // sorted by name
	ranked []*judged
	*Decision
}

func (p *Policy) decide(in *Input, list []judged) *Decision {
	c := choosing{policy: p, in: in, list: list, ranked: rank(list), Decision: &Decision{Policy: p.Name}}
	c.Best = make([]string, len(c.ranked))
	for i, j := range c.ranked {
		c.Best[i] = j.Node.Name
	}
	for i := range list {
		c.Failures += list[i].failures
	}
	c.Count = p.holders(in, len(c.ranked))
	c.Slots = make([]Slot, max(c.Count, len(in.Holders)))
	for i, h := range in.Holders {
		c.Slots[i].Was = h.Node
	}
	c.keep()
	c.fill()
	if in.Task.Name == TaskCopy {
		c.improveCopy()
	} else {
		c.improve()
	}
	c.release()
	return c.Decision
}

// holders returns how many holders the task should have.
func (p *Policy) holders(in *Input, eligible int) int {
	switch {
	case !manyHolders(in.Task.Name):
		return 1
	case p.builtin && in.Task.Name == TaskReader:
		return max(eligible, 1) // every copy serves reads
	}
	return p.Count
}

// keep leaves slots to their holders if these may keep them, but only one slot per node.
func (c *choosing) keep() {
	for i := range c.Slots[:min(c.Count, len(c.in.Holders))] {
		s := &c.Slots[i]
		if j := find(c.list, s.Was); j != nil && j.eligible() && !c.holds(s.Was) {
			s.Node, s.Why = s.Was, c.policy.isBest(j, c.ranked)
		}
	}
}

func (c *choosing) holds(node string) bool {
	return slices.ContainsFunc(c.Slots, func(s Slot) bool { return s.Node == node })
}

// free returns the best candidate that holds no slot.
func (c *choosing) free() *judged {
	for _, j := range c.ranked {
		if !c.holds(j.Node.Name) {
			return j
		}
	}
	return nil
}

// fill gives vacant slots to the best candidates at once. Neither hold nor margin delays a recovery
// or a drain.
func (c *choosing) fill() {
	for i := range c.Slots[:c.Count] {
		s := &c.Slots[i]
		if s.Node != "" {
			continue
		}
		cause, why := c.lost(s.Was)
		if j := c.free(); j != nil {
			s.Node, s.Cause, s.Why = j.Node.Name, cause, because(why, c.policy.isBest(j, c.ranked))
			continue
		}
		c.vacant(s, cause, why)
	}
}

// vacant leaves a slot without a holder. The primary keeps its task, because it is always the Raft
// leader.
func (c *choosing) vacant(s *Slot, cause Cause, why string) {
	none := "no other node may hold it"
	if len(c.ranked) == 0 {
		none = "no node may hold it (" + nobody(c.list) + ")"
	}
	if c.in.Task.Name == TaskPrimary && s.Was != "" {
		s.Node, s.Why = s.Was, "the leader stays: "+none
		return
	}
	s.Why = because(why, "unassigned: "+none)
	if s.Was != "" {
		s.Cause = cause
	}
}

// lost returns why a slot's holder may not keep it.
func (c *choosing) lost(holder string) (Cause, string) {
	if holder == "" {
		return Normal, ""
	}
	j := find(c.list, holder)
	switch {
	case j == nil:
		return Recovery, holder + " is no longer there"
	case j.Node.Status == Draining || j.Node.Status == Drained:
		return Maintenance, holder + ": " + j.excluded
	case j.eligible():
		return Normal, holder + " holds another slot"
	case c.in.Task.Name == TaskCopy && j.Node.Status == Available:
		return Normal, holder + ": " + j.excluded
	case j.Node.Failures != Failures{Unready: j.Node.Failures.Unready}, j.Node.Status != Available || j.Partition == nil || j.Partition.Diverged || j.Partition.Status == Unavailable:
		return Recovery, holder + ": " + j.excluded
	}
	return Normal, holder + ": " + j.excluded
}

// improve gives slots to better candidates if hold and margin allow it, beginning with the worst
// holder.
func (c *choosing) improve() {
	kept := make([]int, 0, c.Count)
	for i := range c.Slots[:c.Count] {
		s := &c.Slots[i]
		if j := find(c.list, s.Was); s.Node == s.Was && j != nil && j.eligible() {
			kept = append(kept, i)
		}
	}
	holder := func(i int) *judged { return find(c.list, c.Slots[i].Was) }
	slices.SortStableFunc(kept, func(a, b int) int {
		return cmp.Or(byMerit(holder(b), holder(a)), strings.Compare(c.Slots[b].Was, c.Slots[a].Was))
	})
	for _, i := range kept {
		s, better := &c.Slots[i], c.free()
		if better == nil || byMerit(better, holder(i)) >= 0 {
			return
		}
		if holder(i).spared && better.Node.Status == Suspect {
			return // after a failover this is the former primary, which is probably dead
		}
		scores := fmt.Sprintf("%s scores %s, %s %s", better.Node.Name, points(better.score), s.Was, points(holder(i).score))
		if better.score == holder(i).score {
			scores += " and is the primary"
		}
		margin, left := c.policy.Margin, c.policy.Hold-c.in.Holders[i].Held
		switch {
		case rounded(better.score-holder(i).score) < margin:
			s.Why = fmt.Sprintf("%s, which is less than the margin of %s better", scores, points(margin))
		case left > 0:
			s.Why = fmt.Sprintf("%s, but it is held for %s of %s", scores, c.in.Holders[i].Held, c.policy.Hold)
			if c.Recheck == 0 || left < c.Recheck {
				c.Recheck = left
			}
		default:
			s.Node, s.Cause, s.Why = better.Node.Name, Normal, scores
		}
	}
}

// release removes the holders of surplus slots.
func (c *choosing) release() {
	for i := c.Count; i < len(c.Slots); i++ {
		if s := &c.Slots[i]; s.Was != "" {
			s.Cause, s.Why = Normal, fmt.Sprintf("%d holders are wanted", c.Count)
		}
	}
}

// isBest describes why a candidate was chosen.
func (p *Policy) isBest(j *judged, ranked []*judged) string {
	switch {
	case p.failing(j.Node.Failures) != "":
		return "it fails on " + j.Node.Name + ", but no other node is better"
	case len(ranked) == 1:
		return j.Node.Name + " alone may hold it"
	case ranked[0] == j && j.winsTie(ranked[1], p.spreadLabel()) != "":
		return j.winsTie(ranked[1], p.spreadLabel())
	case len(p.prefer) == 0:
		return j.Node.Name + " may hold it, and nothing is preferred"
	case ranked[0] == j && ranked[1].score < j.score:
		return fmt.Sprintf("%s scores highest, %s", j.Node.Name, points(j.score))
	}
	return fmt.Sprintf("%s scores %s", j.Node.Name, points(j.score))
}

func because(why, then string) string {
	if why == "" {
		return then
	}
	return why + "; " + then
}

// points formats a score.
func points(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }
