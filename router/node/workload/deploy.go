package workload

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/rollout"
)

// planDeployment stores a definition with a program as a version, and returns the transaction that
// begins its rollout. A request that is bound to fail stores nothing.
func (wl *Runner) planDeployment(ctx context.Context, cat *catalog.Catalog, put api.TaskPut) (transaction, error) {
	group := put.Definition.Group
	row, exists := cat.Task(put.Name)
	switch {
	case cat.Version < catalog.RolloutsVersion:
		return transaction{}, &api.Problem{Code: "unavailable", Group: group, Detail: "the catalog is about to get the schema for rollouts: try again in a moment"}
	case cat.Restore.Pauses():
		return transaction{}, &api.Problem{Code: "invalid", Group: group, Detail: "the cluster was restored and starts no programs yet: deploy after lockstep cluster resume"}
	case !put.Only.Holds(row.Version):
		return transaction{}, &api.Problem{Code: catalog.AbortOtherVersion}
	case exists && row.Group != group:
		return transaction{}, &api.Problem{Code: catalog.AbortOtherGroup, Detail: row.Group}
	}
	to, err := rollout.NewVersion(0, put.Definition)
	if err != nil {
		return transaction{}, err
	}
	stored, err := wl.storeVersion(ctx, group, put.Name, to.Document)
	if err != nil {
		return transaction{}, err
	}
	if row.Rollout != nil && row.Rollout.Delivers(to.ID) {
		return putTask(put.Name, group, to.Document, put.Only, nil), nil
	}
	r, err := beginRollout(row, to, wl.now())
	if err != nil {
		return transaction{}, err
	}
	r.By, r.Token = put.By.Name, put.By.Token
	text, err := r.Encode()
	columns := step{"rollout": "params.rollout", "rollout_id": "tx.revision"}
	if r.To.Number != 0 { // the current version keeps its number, which is the task's ETag
		columns["version"] = fmt.Sprint(r.To.Number)
	}
	tx := putTask(put.Name, group, to.Document, put.Only, columns)
	tx.Params["rollout"] = text
	tx.committed = func() { wl.prune(ctx, group, put.Name, stored) }
	wl.audit(&tx, api.Action{Action: "rollout begun", Status: http.StatusAccepted, Group: group, Caller: r.By, Token: r.Token, Detail: r.Summary()})
	return tx, err
}

// beginRollout returns the rollout from what a task runs now. row is zero for a new task.
func beginRollout(row catalog.Task, to rollout.Version, now time.Time) (r rollout.Rollout, err error) {
	if row.Rollout != nil {
		return row.Rollout.Begin(to, now), nil
	}
	var from rollout.Version
	if row.Definition != nil && row.Unreadable == nil {
		from, err = rollout.NewVersion(row.Version, row.Definition)
	}
	return rollout.First(from, to, now), err
}

// auditCancel records that a transaction ends a task's rollout, if one is under way.
func (wl *Runner) auditCancel(tx *transaction, row catalog.Task, by api.TaskAuthor, why string) {
	if r := row.Rollout; r != nil && r.Underway() {
		wl.audit(tx, api.Action{Action: "rollout cancelled", Status: http.StatusOK, Group: row.Group, Caller: by.Name, Token: by.Token,
			Detail: fmt.Sprintf("version %s: %s", rollout.Short(r.To.ID), why)})
	}
}

// audit makes a transaction write an entry of the audit log, like the procedure record_action. So each
// step of a rollout has exactly one, whichever node dies.
func (wl *Runner) audit(tx *transaction, a api.Action) {
	row := step{"number": "number", "time": "tx.now", "target": "params.name", "from": "''", "request": "''"}
	for column, value := range map[string]any{
		"caller": a.Caller, "token": a.Token, "node": wl.Self.Config.Name, "action": a.Action, "group": a.Group, "status": a.Status, "detail": a.Detail,
	} {
		row[column], tx.Params["audit_"+column] = "params.audit_"+column, value
	}
	tx.Steps = append(tx.Steps,
		step{"get": step{"table": "counters", "key": []string{"'audit'"}, "as": "entries", "optional": true}},
		step{"let": step{"number": "entries == null ? 1 : entries.next"}},
		step{"upsert": step{"table": "counters", "row": step{"name": "'audit'", "next": "number + 1"}}},
		step{"delete": step{"table": "audit", "key": []string{fmt.Sprintf("number - %d", api.MaxActions)}, "optional": true}},
		step{"insert": step{"table": "audit", "row": row}},
	)
}

// now returns the time in the form that a rollout stores.
func (wl *Runner) now() time.Time { return wl.Self.Clock.Now().UTC().Truncate(time.Millisecond) }
