package policy

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// These are the states of a node, as detected by supervision or requested by an operator.
const (
	Available   = "available"
	Suspect     = "suspect"
	Unavailable = "unavailable"
	Draining    = "draining"
	Drained     = "drained"
)

// These are the roles of a partition.
const (
	RolePrimary    = "primary"    // copy of the Raft leader
	RoleSubscriber = "subscriber" // voting copy that follows
	RoleJoining    = "joining"    // copy without a vote that is catching up
	RoleWitness    = "witness"    // vote without data
	RoleStandby    = "standby"    // copy that follows and never votes
)

// kindData is the kind of a partition with data and a vote. The other kinds have the names of their roles.
const kindData = "data"

// These tasks are built in. Any other name is an application's task.
const (
	TaskPrimary = "primary"
	TaskReader  = "reader"
	TaskBackup  = "backup"
	TaskVerify  = "verify"
	TaskCopy    = "copy" // the node that gets a new copy of the group
)

// KindApplication is the kind of all tasks that aren't built in. The kind of a built-in task is its
// name.
const KindApplication = "application"

// KindPush is the kind of the tasks named push:TOPIC:CONSUMER, which post messages to a webhook.
const KindPush = "push"

// KindOf returns the kind of a task.
func KindOf(task string) string {
	switch task {
	case TaskPrimary, TaskReader, TaskBackup, TaskVerify, TaskCopy:
		return task
	}
	if strings.HasPrefix(task, KindPush+":") {
		return KindPush
	}
	return KindApplication
}

// Node is the state of a node. Shares are between 0 and 1.
type Node struct {
	Name   string
	Status string
	Labels map[string]string

	Version, OS, Arch string

	CPU, MemoryFree, DiskFree float64
	HeartbeatAge, Uptime      time.Duration

	Tasks, Primaries, Partitions int64 // of all groups

	Dedicated string // the only group that may have copies here; empty: any group

	// Site is set if the cluster has a standby site, because two sites may use the same names for their zones.
	Site string

	Failures Failures // of the task to decide on
}

// Partition is the state of a group's copy on a node.
type Partition struct {
	Role      string
	Status    string
	Revision  int64
	Lag       int64 // revisions behind the primary
	LagTime   time.Duration
	ApplyRate float64 // revisions per second
	SizeBytes int64
	Diverged  bool
}

func (p *Partition) kind() string {
	if p.Role == RoleStandby || p.Role == RoleWitness {
		return p.Role
	}
	return kindData
}

// Group is the state of a group.
type Group struct {
	Name      string
	Labels    map[string]string
	Size      int64            // data copies, without standbys
	Available int64            // data copies on available nodes
	Zones     map[string]int64 // number of data copies by label zone
}

// Task is the task to decide on.
type Task struct {
	Name   string
	Labels map[string]string
}

// Holder is the holder of one slot of a task.
type Holder struct {
	Node string        // empty: the slot is vacant
	Held time.Duration // how long it has held the slot
}

// Candidate is a node that may get the task, or a current holder that may no longer keep it.
type Candidate struct {
	Node      Node
	Partition *Partition // nil: the node has no copy of the group
}

// Input has everything that a decision depends on. It is never changed.
type Input struct {
	Now        time.Time
	Group      Group
	Task       Task
	Holders    []Holder // by slot; for primary, the leader; for copy, the node that the copy leaves
	Candidates []Candidate

	moving *Partition // see withoutMovingCopy
}

// Clone returns a deep copy.
func (in *Input) Clone() *Input {
	out := *in
	out.Holders = slices.Clone(in.Holders)
	out.Candidates = slices.Clone(in.Candidates)
	out.Group.Labels, out.Group.Zones = maps.Clone(in.Group.Labels), maps.Clone(in.Group.Zones)
	out.Task.Labels = maps.Clone(in.Task.Labels)
	for i := range out.Candidates {
		c := &out.Candidates[i]
		c.Node.Labels = maps.Clone(c.Node.Labels)
		if c.Partition != nil {
			p := *c.Partition
			c.Partition = &p
		}
	}
	return &out
}

// After returns the input after some time in which nothing else changed.
func (in *Input) After(d time.Duration) *Input {
	out := in.Clone()
	out.Now = in.Now.Add(d)
	for i := range out.Holders {
		out.Holders[i].Held += d
	}
	return out
}

// Do returns the input after a decision was carried out. It has the new holders, and for the task
// primary the new roles of the copies.
func (in *Input) Do(d *Decision) *Input {
	out := in.Clone()
	for len(out.Holders) < len(d.Slots) {
		out.Holders = append(out.Holders, Holder{})
	}
	for i := range d.Slots {
		if s := &d.Slots[i]; s.Changes() {
			out.Holders[i] = Holder{Node: s.Node}
		}
	}
	out.Holders = out.Holders[:min(d.Count, len(out.Holders))]
	if in.Task.Name == TaskPrimary {
		out.lead(d.Choice())
	}
	if in.Task.Name == TaskCopy && len(d.Slots) > 0 {
		out.moveCopy(d.Slots[0])
	}
	return out
}

// lead gives the primary's role to the leader's copy.
func (in *Input) lead(node string) {
	for i := range in.Candidates {
		c := &in.Candidates[i]
		switch p := c.Partition; {
		case p == nil:
		case c.Node.Name == node && p.Role == RoleSubscriber:
			p.Role = RolePrimary
		case c.Node.Name != node && p.Role == RolePrimary:
			p.Role = RoleSubscriber
		}
	}
}
