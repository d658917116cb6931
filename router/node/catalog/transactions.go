package catalog

import (
	"context"
	"encoding/json"
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/policy"
	"lockstep/router"
	"lockstep/txlog"
)

// Apply makes a change of the catalog.
func (cs *Store) Apply(ctx context.Context, sys Executor, doc map[string]any) error {
	raw, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	_, err = sys.Execute(ctx, raw)
	cs.Refresh()
	if err != nil {
		return fmt.Errorf("%s: %w", doc["procedure"], err)
	}
	return nil
}

// CodeStale is how procedures of the catalog end that were judged by what has
// changed meanwhile: it is judged anew.
const CodeStale = "stale"

// Call is a transaction that calls a procedure of the catalog.
func Call(procedure string, params map[string]any) map[string]any {
	return map[string]any{"procedure": procedure, "params": params}
}

// InvalidDocument is the refusal of a document, with every problem's place.
func InvalidDocument(what string, problems []policy.Problem) *router.Problem {
	p := &router.Problem{Code: "invalid"}
	if tree.Worst(problems) == tree.Malformed {
		p.Code = "malformed"
	}
	for i := range problems {
		x := &problems[i]
		detail := x.Detail
		if x.Line > 0 {
			detail = fmt.Sprintf("line %d: %s", x.Line, detail)
		}
		p.Errors = append(p.Errors, program.PointerDetail{Pointer: x.JSONPointer, Detail: detail, Snippet: x.Snippet})
	}
	p.Detail = fmt.Sprintf("%s has a problem: %s", what, problems[0])
	if len(problems) > 1 {
		p.Detail = fmt.Sprintf("%s has %d problems, of which the first is: %s", what, len(problems), problems[0])
	}
	return p
}

// ReplaceReplica has the catalog name a new replica in place of an old one, and
// returns the present one: the same where another was named before.
func (cs *Store) ReplaceReplica(ctx context.Context, sys Executor, group string, at txlog.NodeID, old uint64) (uint64, error) {
	doc, err := json.Marshal(map[string]any{"procedure": "replace_partition", "params": map[string]any{
		"group": group, "node": at.String(), "replica": old,
	}})
	if err != nil {
		return 0, err
	}
	o, err := sys.Execute(ctx, doc)
	if err != nil {
		return 0, fmt.Errorf("name a new replica in the catalog: %w", err)
	}
	var replica uint64
	if err := json.Unmarshal(o.Result, &replica); err != nil {
		return 0, fmt.Errorf("name a new replica in the catalog: it gave %s", o.Result)
	}
	cs.Refresh()
	return replica, nil
}

// Why a transaction on tasks is aborted; taskRefusal has the words for it.
const (
	AbortNoGroup      = "no_such_group"
	AbortNoTask       = "no_such_task"
	AbortOtherVersion = "other_version"
	AbortOtherGroup   = "other_group"
	AbortManyTasks    = "many_tasks"
)

// Precondition is the step that checks a precondition against the row t.
func Precondition(only router.Precondition) (string, int64) {
	switch {
	case only.Any:
		return "t != null", 0
	case only.None:
		return "t == null", 0
	}
	return "params.match == 0 || (t != null && t.version == params.match)", int64(only.Version)
}
