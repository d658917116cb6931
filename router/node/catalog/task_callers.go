package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine/value"
	"lockstep/router/callers"
	"lockstep/router/tasks"
	"lockstep/txlog"
)

const (
	// CreatedCounter and a task's name form the name of a counter with the revision that created the task.
	CreatedCounter = "task_created/"
	// taskKeyPrefix marks the rows of session_keys that have a node's key for task tokens.
	taskKeyPrefix = "node-"
)

// TaskKeyID returns the id of a node's key for task tokens.
func TaskKeyID(node txlog.NodeID) string { return fmt.Sprintf("%s%d", taskKeyPrefix, uint64(node)) }

// TaskCaller returns a task in a role.
func (c *Catalog) TaskCaller(t Task, role string) callers.Task {
	return callers.Task{Name: t.Name, Group: t.Group, Role: role, Created: c.callers.created[t.Name]}
}

// LockedOut says why a definition gives no access while authentication is on, with the remedy. One that
// runs nothing needs none.
func (c *Catalog) LockedOut(t Task, d *tasks.Definition) string {
	switch {
	case d.Role != "":
		if err := c.Directory().CheckRole(c.TaskCaller(t, d.Role)); err != nil {
			return err.Error()
		}
	case d.Run != nil:
		return "its command gets no token: give the task a role"
	case d.Webhook != "":
		return "its webhook gets no token: give the receiver one from lockstep token create"
	}
	return ""
}

func (c *Catalog) addCreated(counter value.Value) {
	if task, ok := strings.CutPrefix(Text(counter, "name"), CreatedCounter); ok {
		if c.callers.created == nil {
			c.callers.created = map[string]uint64{}
		}
		c.callers.created[task] = uint64(Number(counter, "next"))
	}
}

// addTaskCallers adds the roles of tasks to the directory, with the keys of the present nodes.
func (c *Catalog) addTaskCallers() {
	var list []callers.Task
	for _, t := range c.Tasks {
		for _, v := range t.Versions() {
			if v.Definition.Role != "" {
				list = append(list, c.TaskCaller(t, v.Definition.Role))
			}
		}
	}
	keys := callers.Keys{}
	for _, n := range c.Nodes {
		if id := TaskKeyID(n.ID); c.callers.taskKeys[id] != nil {
			keys[id] = c.callers.taskKeys[id]
		}
	}
	c.callers.directory.SetTasks(list, keys)
}

// PutTaskKey builds the transaction that stores a node's key for task tokens, and deletes those of
// removed nodes. The key expires so late that add_session_key never deletes it.
func (c *Catalog) PutTaskKey(key *callers.Signer) ([]byte, error) {
	type step map[string]any
	steps := []step{{"upsert": step{"table": "session_keys", "row": step{
		"id": "params.id", "key": "fromBase64(params.key)", "expires": "timestamp('9999-01-01T00:00:00Z')",
	}}}}
	for _, node := range slices.Sorted(maps.Keys(c.Removed)) {
		if id := TaskKeyID(node); c.callers.taskKeys[id] != nil {
			steps = append(steps, step{"delete": step{"table": "session_keys", "key": []string{"'" + id + "'"}, "optional": true}})
		}
	}
	return json.Marshal(map[string]any{"steps": steps, "params": map[string]any{"id": key.ID, "key": []byte(key.Public)}})
}
