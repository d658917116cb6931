package reconcile

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/replica"
)

// requireCallersIfExposed turns authentication on when a cluster first has a node that other machines reach.
// Until that is in the catalog, package auth lets this node act as if it were.
func (rc *Reconciler) requireCallersIfExposed(ctx context.Context, sys *replica.Replica) error {
	if !rc.Catalog.Current().AwaitsAccessMode() || !rc.Self.Config.IsExposed() {
		return nil
	}
	type step map[string]any
	doc, err := json.Marshal(step{"steps": []step{
		{"get": step{"table": "counters", "key": []string{"'" + catalog.CallersCounter + "'"}, "as": "chosen", "optional": true}},
		{"if": step{"expr": "chosen == null", "then": []any{setCounter(catalog.CallersCounter, 1)}}}, // an admin may have chosen meanwhile
	}})
	if err != nil {
		return err
	}
	if _, err := sys.Execute(ctx, doc); err != nil {
		return fmt.Errorf("turn authentication on: %w", err)
	}
	rc.Catalog.Refresh()
	if rc.Catalog.Current().Directory().On {
		rc.Self.Log.Info("authentication is on, because other machines reach this node", "first_admin",
			"lockstep token create admin --role admin --token-file "+filepath.Join(rc.Dir.Path, datadir.RecoveryFile))
	}
	return nil
}

// setCounter returns a step that sets one of the catalog's counters. The name is a constant of the program.
func setCounter(name string, value int64) any {
	return map[string]any{"upsert": map[string]any{"table": "counters", "row": map[string]any{"name": "'" + name + "'", "next": fmt.Sprint(value)}}}
}
