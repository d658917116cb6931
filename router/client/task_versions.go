package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"time"
)

// TaskDefinition is the document that defines a task. It is a map, so that a client keeps the
// settings that only newer nodes know.
type TaskDefinition map[string]any

// UnmarshalJSON keeps numbers exact, because a payload may have any.
func (d *TaskDefinition) UnmarshalJSON(doc []byte) error {
	in := json.NewDecoder(bytes.NewReader(doc))
	in.UseNumber()
	return in.Decode((*map[string]any)(d))
}

// stateMembers are the members that a node adds to a definition when it describes a task.
var stateMembers = []string{
	"task", "kind", "status", "holder", "epoch", "since", "reason", "why", "holders", "version", "deployed", "rollout",
	"execution", "runs", "schedule", "stale", "history", "truncated", "warnings",
}

// Definition returns the task's document without its state, so that it can be stored again.
func (t *Task) Definition() (d TaskDefinition, err error) {
	if err := json.Unmarshal(t.Raw, &d); err != nil {
		return nil, fmt.Errorf("client: the task's document can't be read: %w", err)
	}
	for _, name := range stateMembers {
		delete(d, name)
	}
	return d, nil
}

// equal reports whether nodes store two definitions alike. They leave out empty settings.
func (d TaskDefinition) equal(other TaskDefinition) bool {
	var plain [2]any
	for i, definition := range []TaskDefinition{d, other} {
		if doc, err := json.Marshal(definition); err != nil || json.Unmarshal(doc, &plain[i]) != nil {
			return false
		}
	}
	return reflect.DeepEqual(withoutEmpty(plain[0]), withoutEmpty(plain[1]))
}

func withoutEmpty(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			if v[name] = withoutEmpty(member); v[name] == nil {
				delete(v, name)
			}
		}
		if len(v) == 0 {
			return nil
		}
	case []any:
		if len(v) == 0 {
			return nil
		}
	case string, float64:
		if v == "" || v == 0.0 {
			return nil
		}
	}
	return v
}

// TaskVersion is a stored version of a deployed task.
type TaskVersion struct {
	ID     string    `json:"id"`
	Stored time.Time `json:"stored"`
	Bytes  int64     `json:"bytes"` // of its program
	// Status is current, former (a rollback returns to it), rolling_out, failed, earlier, or stored
	// if this cluster has never run it.
	Status     string         `json:"status"`
	Definition TaskDefinition `json:"definition"`
}

// TaskVersions lists the versions of a task, newest first.
type TaskVersions struct {
	Task     string        `json:"task"`
	Group    string        `json:"group"`
	Versions []TaskVersion `json:"versions"`

	Raw json.RawMessage `json:"-"`
}

// TaskVersions returns the versions that a group keeps of a task. group is required if the task is
// not defined, as after a restore.
func (c *Client) TaskVersions(ctx context.Context, group, name string) (*TaskVersions, error) {
	a, err := c.do(ctx, &call{method: http.MethodGet, path: taskPath(name, "versions"), query: groupQuery(group)})
	if err != nil {
		return nil, err
	}
	l := &TaskVersions{Raw: a.body}
	return l, a.decode(l)
}

// Find returns the version whose id begins with prefix.
func (l *TaskVersions) Find(prefix string) (found *TaskVersion, err error) {
	if prefix == "" {
		return nil, errors.New("the id of the version is empty")
	}
	for i, v := range l.Versions {
		if !strings.HasPrefix(v.ID, strings.ToLower(prefix)) {
			continue
		}
		if found != nil {
			return nil, fmt.Errorf("several versions of %s begin with %s: give more digits", l.Task, prefix)
		}
		found = &l.Versions[i]
	}
	if found == nil {
		return nil, fmt.Errorf("the group %s has no version %s of %s", l.Group, prefix, l.Task)
	}
	return found, nil
}
