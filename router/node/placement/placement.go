package placement

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/policy"
)

// Task is a task that nodes should hold.
type Task struct {
	Name     string
	Labels   map[string]string
	Failures map[string]policy.Failures // by node
}

// Into makes this the task that an input asks about. It leaves the former candidates unchanged.
func (t Task) Into(in *policy.Input) {
	in.Task = policy.Task{Name: t.Name, Labels: t.Labels}
	if len(t.Failures) == 0 {
		return
	}
	in.Candidates = slices.Clone(in.Candidates)
	for i := range in.Candidates {
		n := &in.Candidates[i].Node
		n.Failures = t.Failures[n.Name]
	}
}

// Held is a slot of a task, as the group's log has it.
type Held struct {
	Slot   string
	Holder string // name of a node; empty: nobody
	Since  time.Time
}

// Assign is an assignment to propose.
type Assign struct {
	Slot   string
	Holder string // empty: the slot becomes vacant
	Cause  policy.Cause
	Why    string
}

// Wish names the node that should be primary instead of the current one.
type Wish struct {
	Node  string
	Cause policy.Cause
	Why   string
}

// Vacant is a slot that no node holds and that no node can get.
type Vacant struct{ Slot, Why string }

// Plan is the result of Make.
type Plan struct {
	Assign  []Assign
	Vacant  []Vacant
	Primary *Wish  // nil: the primary stays
	Why     string // why the primary stays
	Failed  []Failed
}

// Failed counts the expressions of a policy that failed for a task.
type Failed struct {
	Policy, Task string
	Expressions  int
}

// Make compares the current assignments with what the policies choose. in has the time, the group
// and its candidates. leader is the current leader. held has the slots of all tasks.
func Make(set *policy.Set, in *policy.Input, leader Held, tasks []Task, held []Held) Plan {
	var p Plan
	ask := *in
	ask.Task = policy.Task{Name: policy.TaskPrimary}
	ask.Holders = []policy.Holder{{Node: leader.Holder, Held: heldFor(in.Now, leader)}}
	d := set.Decide(&ask)
	p.note(&ask, d)
	p.Why = d.Reason()
	if len(d.Slots) > 0 && d.Slots[0].Changes() && d.Slots[0].Node != "" {
		p.Primary = &Wish{Node: d.Slots[0].Node, Cause: d.Slots[0].Cause, Why: d.Slots[0].Why}
	}
	for _, t := range tasks {
		p.place(set, in, t, held)
	}
	return p
}

func (p *Plan) note(in *policy.Input, d *policy.Decision) {
	if d.Failures > 0 {
		p.Failed = append(p.Failed, Failed{d.Policy, in.Task.Name, d.Failures})
	}
}

// place adds the changes for one task.
func (p *Plan) place(set *policy.Set, in *policy.Input, t Task, held []Held) {
	ask := *in
	t.Into(&ask)
	ask.Holders = Holders(in.Now, t.Name, held)
	d := set.Decide(&ask)
	p.note(&ask, d)
	for i, s := range d.Slots {
		if !s.Changes() {
			if s.Node == "" && i < d.Count {
				p.Vacant = append(p.Vacant, Vacant{SlotName(t.Name, i), s.Why})
			}
			continue
		}
		cause := cmp.Or(s.Cause, policy.Normal)
		p.Assign = append(p.Assign, Assign{Slot: SlotName(t.Name, i), Holder: s.Node, Cause: cause, Why: s.Why})
	}
}

// Holders returns the holders of a task, indexed by slot, for package policy.
func Holders(now time.Time, task string, held []Held) (out []policy.Holder) {
	for _, h := range held {
		name, i := TaskOf(h.Slot)
		if name != task || i < 0 || i >= policy.MaxCount {
			continue
		}
		for len(out) <= i {
			out = append(out, policy.Holder{})
		}
		out[i] = policy.Holder{Node: h.Holder, Held: heldFor(now, h)}
	}
	return out
}

func heldFor(now time.Time, h Held) time.Duration { return max(now.Sub(h.Since), 0) }

// SlotName returns the name of a task's slot in the log. Slots are counted from 0.
func SlotName(task string, slot int) string {
	if slot == 0 {
		return task
	}
	return task + "#" + strconv.Itoa(slot+1)
}

// TaskOf returns the task and number of a slot from its name. The number is -1 if the name is
// invalid.
func TaskOf(name string) (task string, slot int) {
	task, number, several := strings.Cut(name, "#")
	if !several {
		return task, 0
	}
	n, err := strconv.Atoi(number)
	if err != nil || n < 2 || SlotName(task, n-1) != name {
		return task, -1
	}
	return task, n - 1
}
