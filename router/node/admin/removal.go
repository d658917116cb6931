package admin

import (
	"context"
	"slices"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/settings"
	"lockstep/txlog"
)

// RemoveNode removes a node from the cluster permanently. Without force, its copies of groups that heal move first.
func (adm *Admin) RemoveNode(ctx context.Context, node string, force, wait bool) (api.NodeDetail, error) {
	return adm.depart(ctx, node, wait, func(cat *catalog.Catalog) (map[string]any, error) {
		c := adm.Placer.Cluster(cat)
		if err := orNil(c.RemoveNode(node, force)); err != nil {
			return nil, err
		}
		row, _ := cat.NodeNamed(node)
		dropsMore := force && hasStayingReplica(cat, row.ID)
		if isBeingRemoved(row) && !dropsMore {
			return nil, nil
		}
		// The checks above pass a node that is leaving already, but its groups may have lost others since.
		if err := orNil(c.Abandon(node)); err != nil {
			return nil, err
		}
		if !force {
			moved, dropped, err := adm.movedAndDropped(cat, row)
			if err != nil {
				return nil, err
			}
			if len(moved) > 0 {
				return catalog.Call("move_and_remove_node", map[string]any{"id": row.ID.String(), "dropped": dropped}), nil
			}
		}
		return catalog.Call("remove_node", map[string]any{"id": row.ID.String(), "successor": "", "abandon": true}), nil
	})
}

// isBeingRemoved reports whether a node leaves without a successor.
func isBeingRemoved(row catalog.Node) bool { return row.Leaving && row.Successor == 0 }

func hasStayingReplica(cat *catalog.Catalog, node txlog.NodeID) bool {
	return slices.ContainsFunc(cat.AllReplicas, func(p catalog.Replica) bool { return p.Node == node && !p.Leaving })
}

// movedAndDropped returns the groups whose replicas move before a node is removed, and the groups that lose theirs.
// Healing couldn't replace a replica after the removal, because nothing would tell that its group had one more.
func (adm *Admin) movedAndDropped(cat *catalog.Catalog, row catalog.Node) (moved, dropped []string, err error) {
	c := adm.Placer.Cluster(cat)
	dropped = []string{} // the procedure takes no null
	for _, g := range cat.Groups {
		p, has := cat.Replica(g.Name, row.ID)
		if !has {
			continue
		}
		heals := cat.Version >= catalog.MovesVersion && g.Settings().Moves != settings.MovesManual
		returnsByItself := p.Kind == catalog.KindWitness || p.Kind == catalog.KindStandby && cat.Passive(row)
		shouldMove := heals && !p.Leaving && !returnsByItself
		if shouldMove && c.CouldPlace(g.Name, uint64(row.ID)) {
			moved = append(moved, g.Name)
			continue
		}
		if shouldMove {
			if refused := c.CheckShrinking(g.Name, uint64(row.ID)); refused != nil {
				return nil, nil, refused
			}
		}
		dropped = append(dropped, g.Name)
	}
	return moved, dropped, nil
}

// ReplaceNode moves all replicas of a node to another one, then removes the node.
func (adm *Admin) ReplaceNode(ctx context.Context, node, with string, wait bool) (api.NodeDetail, error) {
	return adm.depart(ctx, node, wait, func(cat *catalog.Catalog) (map[string]any, error) {
		if err := orNil(adm.Placer.Cluster(cat).ReplaceNode(node, with)); err != nil {
			return nil, err
		}
		row, _ := cat.NodeNamed(node)
		next, _ := cat.NodeNamed(with)
		if row.Leaving && row.Successor == next.ID {
			return nil, nil
		}
		return catalog.Call("remove_node", map[string]any{"id": row.ID.String(), "successor": next.ID.String(), "abandon": false}), nil
	})
}

// depart starts the removal of a node, unless decide returns no transaction. If wait is set, it waits until the node has left.
func (adm *Admin) depart(ctx context.Context, node string, wait bool, decide func(cat *catalog.Catalog) (map[string]any, error)) (api.NodeDetail, error) {
	var id txlog.NodeID
	var replica uint64
	_, err := adm.changeWhenFree(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		row, _ := cat.NodeNamed(node)
		id, replica = row.ID, row.Replica
		return decide(cat)
	})
	if err != nil || !wait {
		return adm.Monitor.NodeDetail(node), err
	}
	// Compare ids, because a new node may take the name. Also wait for the catalog vote to go:
	// until then the cluster may not survive another failure.
	return adm.awaitNode(ctx, node, func(row catalog.Node, ok bool) bool {
		voters := adm.Monitor.CatalogVoters()
		return (!ok || row.ID != id) && voters != nil && !slices.Contains(voters, replica)
	})
}
