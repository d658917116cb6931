package catalog

import (
	"slices"
	"strings"

	"lockstep/engine/value"
	"lockstep/router/node/rollout"
	"lockstep/router/tasks"
)

// Task is an application's task.
type Task struct {
	Name, Group string
	Version     uint64 // the revision that wrote it
	Revision    uint64 // the revision that last changed the row
	Definition  *tasks.Definition
	Unreadable  error // why this version can't read the definition
	// Rollout is nil without a program. While it is under way, Definition is the one that the slots are
	// to get, and VersionOf says what each runs.
	Rollout *rollout.Rollout
}

// TaskVersion is a definition with the revision that wrote it.
type TaskVersion struct {
	Version    uint64
	Definition *tasks.Definition
}

// Versions returns the definitions that holders may run now. During a rollout, the new one is last.
func (t Task) Versions() (all []TaskVersion) {
	if t.Rollout == nil {
		return []TaskVersion{{t.Version, t.Definition}}
	}
	for _, v := range t.Rollout.Versions() {
		all = append(all, TaskVersion{v.Number, v.Definition})
	}
	return all
}

// VersionOf returns what the holder of a slot must run. Its definition is nil if that is nothing,
// because the task's first version has not reached the slot, or has failed.
func (t Task) VersionOf(slot string) (v TaskVersion, onTrial bool) {
	if t.Rollout == nil {
		return TaskVersion{t.Version, t.Definition}, false
	}
	version, onTrial := t.Rollout.VersionOf(slot)
	return TaskVersion{version.Number, version.Definition}, onTrial
}

// TaskDeleted is the reason given for releasing a deleted task.
const TaskDeleted = "the task was deleted"

// Task finds an application's task by name.
func (c *Catalog) Task(name string) (Task, bool) {
	i, ok := slices.BinarySearchFunc(c.Tasks, name, func(t Task, name string) int { return strings.Compare(t.Name, name) })
	if !ok {
		return Task{}, false
	}
	return c.Tasks[i], true
}

// TaskOf finds an application's task in a group.
func (c *Catalog) TaskOf(group, name string) (Task, bool) {
	row, ok := c.Task(name)
	return row, ok && row.Group == group
}

func (c *Catalog) addTask(row value.Value) error {
	t := Task{Name: Text(row, "name"), Group: Text(row, "group"), Version: uint64(Number(row, "version")), Revision: uint64(Number(row, "_revision"))}
	t.Definition, t.Unreadable = tasks.Stored([]byte(Text(row, "definition")))
	if text := Text(row, "rollout"); text != "" && t.Unreadable == nil {
		t.Rollout, t.Unreadable = rollout.Decode(text, uint64(Number(row, "rollout_id")))
	}
	if t.Unreadable != nil {
		t.Definition = &tasks.Definition{} // runs nothing, and keeps the rest of the catalog readable
	}
	c.Tasks = append(c.Tasks, t)
	return nil
}

// Policy is a user's placement policy.
type Policy struct {
	Name     string
	Version  uint64 // the revision that wrote it
	Document string // canonical JSON
}

// Policy finds a user's policy by name.
func (c *Catalog) Policy(name string) (Policy, bool) {
	i, ok := slices.BinarySearchFunc(c.Policies, name, func(p Policy, name string) int { return strings.Compare(p.Name, name) })
	if !ok {
		return Policy{}, false
	}
	return c.Policies[i], true
}

func (c *Catalog) addPolicy(row value.Value) error {
	c.Policies = append(c.Policies, Policy{Name: Text(row, "name"), Version: uint64(Number(row, "version")), Document: Text(row, "document")})
	return nil
}
