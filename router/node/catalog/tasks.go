package catalog

import (
	"slices"
	"strings"

	"lockstep/engine/value"
	"lockstep/router/tasks"
)

// Policy is a user's policy, as the catalog has it.
type Policy struct {
	Name     string
	Version  uint64 // the revision that wrote it
	Document string // canonical JSON
}

func (c *Catalog) addPolicy(row value.Value) error {
	c.Policies = append(c.Policies, Policy{Name: Text(row, "name"), Version: uint64(Number(row, "version")), Document: Text(row, "document")})
	return nil
}

// Policy finds a user's policy; the policies are in the order of their names.
func (c *Catalog) Policy(name string) (Policy, bool) {
	i, ok := slices.BinarySearchFunc(c.Policies, name, func(p Policy, name string) int { return strings.Compare(p.Name, name) })
	if !ok {
		return Policy{}, false
	}
	return c.Policies[i], true
}

// TaskOf finds an application's task in a group.
func (c *Catalog) TaskOf(group, name string) (Task, bool) {
	row, ok := c.Task(name)
	return row, ok && row.Group == group
}

// TaskDeleted is why a task is taken back that is none any more.
const TaskDeleted = "the task was deleted"

// Task is an application's task, as the catalog has it.
type Task struct {
	Name, Group string
	Version     uint64 // the revision that wrote it
	Definition  *tasks.Definition
	Unreadable  error // why this program can't tell what the definition says
}

func (c *Catalog) addTask(row value.Value) error {
	t := Task{Name: Text(row, "name"), Group: Text(row, "group"), Version: uint64(Number(row, "version"))}
	if t.Definition, t.Unreadable = tasks.Stored([]byte(Text(row, "definition"))); t.Unreadable != nil {
		t.Definition = &tasks.Definition{} // nothing to run, and nothing else of the catalog is lost for it
	}
	c.Tasks = append(c.Tasks, t)
	return nil
}

// Task finds an application's task; the tasks are in the order of their names.
func (c *Catalog) Task(name string) (Task, bool) {
	i, ok := slices.BinarySearchFunc(c.Tasks, name, func(t Task, name string) int { return strings.Compare(t.Name, name) })
	if !ok {
		return Task{}, false
	}
	return c.Tasks[i], true
}
