package workload

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"

	"lockstep/engine/outcome"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// maxGroupTasks limits a group's application tasks. It is half of the slots in a log, because a
// task can have several holders.
const maxGroupTasks = 512

// PutTask defines a task in the catalog.
func (wl *Runner) PutTask(ctx context.Context, put api.TaskPut) (api.TaskStatus, bool, error) {
	doc, err := put.Definition.Canonical()
	if err != nil {
		return api.TaskStatus{}, false, err
	}
	o, err := wl.changeTask(ctx, put.Name, func(cat *catalog.Catalog) (transaction, error) {
		if err := mayDefine(cat, put, wl.Self.Config.OpenDeploy); err != nil {
			return transaction{}, err
		}
		if err := wl.mirrors.check(ctx, cat, put); err != nil {
			return transaction{}, err
		}
		if err := wl.checkSecrets(ctx, cat, put); err != nil {
			return transaction{}, err
		}
		if put.Definition.Program != nil {
			return wl.planDeployment(ctx, cat, put)
		}
		return wl.planDefinition(cat, put, string(doc))
	})
	if err != nil {
		return api.TaskStatus{}, false, taskRefusal(err, put.Name, put.Definition.Group)
	}
	var done struct {
		Created bool `json:"created"`
	}
	if err := json.Unmarshal(o.Result, &done); err != nil {
		return api.TaskStatus{}, false, err
	}
	wl.Catalog.Refresh()
	s, err := wl.Task(ctx, put.Definition.Group, put.Name, nil)
	if err != nil {
		// The task is stored, but its holder is unknown right now.
		s = taskStatus(wl.Catalog.Current(), put.Definition.Group, put.Name, partition.Tasks{})
		s.Stale = true
	}
	s.Warnings = accessWarnings(wl.Catalog.Current(), put)
	return s, done.Created, nil
}

// planDefinition returns the transaction that stores doc, a definition without a program.
//
// Older clients and files leave out the program, and that would stop all holders at once. So only the
// definition that a rollout is still replacing may take the place of a program.
func (wl *Runner) planDefinition(cat *catalog.Catalog, put api.TaskPut, doc string) (transaction, error) {
	tx := putTask(put.Name, put.Definition.Group, doc, put.Only, nil)
	row, _ := cat.TaskOf(put.Definition.Group, put.Name)
	r := row.Rollout
	if r == nil || doc == r.Shown().Document || !put.Only.Holds(row.Version) {
		return tx, nil
	}
	if row.Definition.Program != nil && doc != r.Current().Document {
		return tx, &api.Problem{Code: "invalid", Group: row.Group, Detail: fmt.Sprintf(
			"the task %s has a program, and this definition has none: add it, or change the task with lockstep task deploy; to do without it, first run lockstep task delete %[1]s", put.Name)}
	}
	wl.auditCancel(&tx, row, put.By, "the task has no program any more")
	return tx, nil
}

// DeleteTask removes a task from the catalog. The group's primary then unassigns it.
func (wl *Runner) DeleteTask(ctx context.Context, name string, only api.Precondition, by api.TaskAuthor) error {
	_, err := wl.changeTask(ctx, name, func(cat *catalog.Catalog) (transaction, error) {
		tx := deleteTask(name, only)
		row, _ := cat.Task(name)
		wl.auditCancel(&tx, row, by, catalog.TaskDeleted)
		return tx, mayReplace(cat, name, by)
	})
	if err != nil {
		return taskRefusal(err, name, "")
	}
	wl.Catalog.Refresh()
	return nil
}

// transaction is a change of a task's row. Its parameter name is the task's name.
type transaction struct {
	Steps  []step         `json:"steps"`
	Params map[string]any `json:"params"`
	Return string         `json:"return,omitempty"`

	committed func() // what changeTask does after the commit, if anything
}

type step map[string]any

// changeTask runs the transaction that plan makes from the current catalog. It plans again if the
// task or the need for tokens has changed in between, so what plan has checked holds at the commit.
func (wl *Runner) changeTask(ctx context.Context, name string, plan func(*catalog.Catalog) (transaction, error)) (outcome.Outcome, error) {
	for {
		if err := wl.Catalog.CatchUp(ctx); err != nil {
			return outcome.Outcome{}, err
		}
		cat := wl.Catalog.Current()
		tx, err := plan(cat)
		if err != nil {
			return outcome.Outcome{}, err
		}
		o, err := wl.executeUnchanged(ctx, cat, name, tx)
		if err == nil && tx.committed != nil {
			tx.committed()
		}
		if p, ok := errors.AsType[*api.Problem](err); !ok || p.Code != catalog.CodeStale {
			return o, err
		}
	}
}

// executeUnchanged aborts as stale unless the task and the need for tokens are still as in cat.
func (wl *Runner) executeUnchanged(ctx context.Context, cat *catalog.Catalog, name string, tx transaction) (outcome.Outcome, error) {
	row, _ := cat.Task(name)
	tx.Params["seen"], tx.Params["tokens"] = row.Revision, cat.Directory().On
	tx.Steps = append([]step{
		{"get": step{"table": "tasks", "key": []string{"params.name"}, "as": "seen", "optional": true}},
		{"get": step{"table": "counters", "key": []string{"'" + catalog.CallersCounter + "'"}, "as": "tokens", "optional": true}},
		{"require": step{"expr": "(seen == null ? 0 : seen._revision) == params.seen", "code": catalog.CodeStale}},
		{"require": step{"expr": "(tokens != null && tokens.next != 0) == params.tokens", "code": catalog.CodeStale}},
	}, tx.Steps...)
	doc, err := json.Marshal(tx)
	if err != nil {
		return outcome.Outcome{}, err
	}
	return wl.Catalog.Execute(ctx, cat, doc)
}

// taskRefusal translates an aborted task transaction into an API error.
func taskRefusal(err error, name, group string) error {
	var p *api.Problem
	if !errors.As(err, &p) {
		return err
	}
	problem := func(code, format string, args ...any) error {
		return &api.Problem{Code: code, Group: group, Detail: fmt.Sprintf(format, args...)}
	}
	switch p.Code {
	case catalog.AbortNoGroup:
		return problem("unknown_group", "there is no group %q", group)
	case catalog.AbortNoTask:
		return problem("not_found", "there is no task %q", name)
	case catalog.AbortOtherVersion:
		return problem("changed", "the task %s does not satisfy If-Match or If-None-Match: read it again", name)
	case catalog.AbortOtherGroup:
		return problem("already_exists", "%s is a task of the group %s: names are unique in the cluster; choose another, or delete that one first", name, p.Detail)
	case catalog.AbortManyTasks:
		return problem("invalid", "the group has %d tasks already, which is the maximum", maxGroupTasks)
	}
	return err
}

// putTask builds the transaction that defines a task. rollout has the columns of a rollout that
// begins. Without one, the same definition changes nothing, and another ends the task's rollout.
func putTask(name, group, definition string, only api.Precondition, rollout step) transaction {
	row := step{"name": "params.name", "group": "params.group", "definition": "params.definition", "version": "tx.revision"}
	changes := "t == null || t.definition != params.definition"
	if rollout != nil {
		maps.Copy(row, rollout)
		changes = "true"
	}
	expr, version := catalog.Precondition(only)
	steps := []step{
		{"get": step{"table": "groups", "key": []string{"params.group"}, "as": "g", "optional": true}},
		{"require": step{"expr": "g != null", "code": catalog.AbortNoGroup}},
		{"get": step{"table": "tasks", "key": []string{"params.name"}, "as": "t", "optional": true}},
		{"require": step{"expr": expr, "code": catalog.AbortOtherVersion}},
		{"require": step{"expr": "t == null || t.group == params.group", "code": catalog.AbortOtherGroup, "message": "t.group"}},
		{"scan": step{"table": "tasks", "index": "by_group", "prefix": []string{"params.group"}, "count": true, "as": "tasks_of_group", "limit": maxGroupTasks + 1}},
		{"require": step{"expr": fmt.Sprintf("t != null || tasks_of_group < %d", maxGroupTasks), "code": catalog.AbortManyTasks}},
		{"if": step{"expr": "t == null", "then": []step{{"upsert": step{"table": "counters", "row": step{"name": createdCounter, "next": "tx.revision"}}}}}},
		{"if": step{"expr": changes, "then": []step{{"upsert": step{"table": "tasks", "row": row}}}}},
	}
	return transaction{
		Steps:  steps,
		Params: map[string]any{"name": name, "group": group, "definition": definition, "match": version},
		Return: "{'created': t == null}",
	}
}

// deleteTask builds the transaction that deletes a task.
func deleteTask(name string, only api.Precondition) transaction {
	expr, version := catalog.Precondition(only)
	return transaction{
		Steps: []step{
			{"get": step{"table": "tasks", "key": []string{"params.name"}, "as": "t", "optional": true}},
			{"require": step{"expr": "t != null", "code": catalog.AbortNoTask}},
			{"require": step{"expr": expr, "code": catalog.AbortOtherVersion}},
			{"delete": step{"table": "counters", "key": []string{createdCounter}, "optional": true}},
			{"delete": step{"table": "tasks", "key": []string{"params.name"}}},
		},
		Params: map[string]any{"name": name, "match": version},
	}
}
