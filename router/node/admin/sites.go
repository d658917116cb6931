package admin

import (
	"context"
	"errors"

	"lockstep/router/node/catalog"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// ReconcileSites moves the groups' votes to the active site, and gives the standby site its replicas.
// It runs on the system group's leader. A group that fails doesn't stop the rest.
func (adm *Admin) ReconcileSites(ctx context.Context, sys *replica.Replica) (failed error) {
	cat := adm.Catalog.Current()
	if !cat.Sites.On() {
		return nil
	}
	c := adm.Placer.Cluster(cat)
	for _, g := range cat.Groups {
		var doc map[string]any
		switch a := c.Arrange(g.Name, 0); {
		case a.Changes != nil:
			doc = Arrange(cat, g.Name, a)
			c.Apply(g.Name, a.Changes)
		case a.Witness != 0:
			doc = catalog.Call("leave_partition", map[string]any{"group": g.Name, "node": txlog.NodeID(a.Witness).String()})
		}
		if doc == nil || adm.Self.Halted("arrange "+g.Name) {
			continue
		}
		if failed = errors.Join(failed, adm.Catalog.Apply(ctx, sys, doc)); ctx.Err() != nil {
			break
		}
	}
	return failed
}
