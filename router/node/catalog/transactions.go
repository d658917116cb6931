package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/txlog"
)

// CodeStale aborts a catalog procedure whose plan is based on outdated rows. The caller plans
// again.
const CodeStale = "stale"

// Abort codes of transactions on tasks.
const (
	AbortNoGroup      = "no_such_group"
	AbortNoTask       = "no_such_task"
	AbortOtherVersion = "other_version"
	AbortOtherGroup   = "other_group"
	AbortManyTasks    = "many_tasks"
)

// Call returns a transaction that calls a procedure of the catalog.
func Call(procedure string, params map[string]any) map[string]any {
	return map[string]any{"procedure": procedure, "params": params}
}

// Execute runs a transaction on the catalog and waits until this node has applied it. It fails
// early if the catalog is known to have no majority.
//
// basis is the catalog that the transaction was planned with. Execute refuses if a failover has replaced
// it since: the plan may rest on something that is lost, and the new era uses the same replica ids again.
func (cs *Store) Execute(ctx context.Context, basis *Catalog, doc []byte) (outcome.Outcome, error) {
	if cs.lacksMajority() {
		if err := cs.awaitMajority(ctx); err != nil {
			return outcome.Outcome{}, cs.Unavailable()
		}
	}
	sys, sites := cs.source.Load(), cs.Current().Sites // the shard changes first, and the era last
	if (basis.Sites.On() || sites.On()) && basis.Shard != sys.Shard || basis.Sites.Era != sites.Era {
		return outcome.Outcome{}, &api.Problem{Code: "unavailable", Detail: "the cluster has failed over or recovered its catalog meanwhile, and nothing was changed: try again"}
	}
	o, err := sys.Execute(ctx, doc)
	if errors.Is(err, order.ErrNoPrimary) && cs.lacksMajority() {
		return o, cs.Unavailable()
	}
	return o, err
}

// Apply runs a transaction on one replica of the catalog and refreshes Current. A failover closes that
// replica, so work that keeps it stays in its era.
func (cs *Store) Apply(ctx context.Context, sys Executor, doc map[string]any) error {
	raw, err := json.Marshal(doc)
	if err != nil {
		return err
	}
	_, err = sys.Execute(ctx, raw)
	cs.Refresh()
	if name, ok := doc["procedure"]; ok && err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return err
}

// ReplaceReplica replaces an old replica id in the catalog and returns the new one. If it was
// replaced already, it returns the current one.
func (cs *Store) ReplaceReplica(ctx context.Context, basis *Catalog, group string, at txlog.NodeID, old uint64) (uint64, error) {
	doc, err := json.Marshal(map[string]any{"procedure": "replace_partition", "params": map[string]any{
		"group": group, "node": at.String(), "replica": old,
	}})
	if err != nil {
		return 0, err
	}
	o, err := cs.Execute(ctx, basis, doc)
	if err != nil {
		return 0, fmt.Errorf("name a new replica in the catalog: %w", err)
	}
	var replica uint64
	if err := json.Unmarshal(o.Result, &replica); err != nil {
		return 0, fmt.Errorf("name a new replica in the catalog: unexpected result %s", o.Result)
	}
	cs.Refresh()
	return replica, nil
}

// Precondition returns an expression that checks the row t, and the value for params.match.
func Precondition(only api.Precondition) (string, int64) {
	switch {
	case only.Any:
		return "t != null", 0
	case only.None:
		return "t == null", 0
	}
	matches := "t.version == params.match"
	for _, version := range only.Others {
		matches += fmt.Sprintf(" || t.version == %d", version)
	}
	if len(only.Others) > 0 {
		matches = "(" + matches + ")"
	}
	return "params.match == 0 || (t != null && " + matches + ")", int64(only.Version)
}

// InvalidDocument returns the error for a rejected document, with the position of each problem.
func InvalidDocument(what string, problems []policy.Problem) *api.Problem {
	p := &api.Problem{Code: "invalid"}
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
