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
		isBeingRemoved := row.Leaving && row.Successor == 0
		switch {
		case isBeingRemoved && force && hasStayingReplica(cat, row.ID):
			if err := orNil(c.Abandon(node)); err != nil {
				return nil, err
			}
		case isBeingRemoved:
			return nil, nil
		case !force:
			if moved := adm.groupsToMove(cat, row.ID); moved != nil {
				return catalog.Call("move_and_remove_node", map[string]any{"id": row.ID.String(), "moved": moved}), nil
			}
		}
		return catalog.Call("remove_node", map[string]any{"id": row.ID.String(), "successor": "", "abandon": true}), nil
	})
}

func hasStayingReplica(cat *catalog.Catalog, node txlog.NodeID) bool {
	return slices.ContainsFunc(cat.AllReplicas, func(p catalog.Replica) bool { return p.Node == node && !p.Leaving })
}

// groupsToMove returns the groups that heal, have a vote on a node, and have another node for it. Healing
// couldn't replace these copies after the removal, because nothing would tell that a group had one more.
func (adm *Admin) groupsToMove(cat *catalog.Catalog, node txlog.NodeID) (names []string) {
	if cat.Version < catalog.MovesVersion {
		return nil
	}
	c := adm.Placer.RankedCluster(cat, nil)
	for _, g := range cat.Groups {
		p, has := cat.Replica(g.Name, node)
		if !has || p.Leaving || p.Kind != catalog.KindData || g.Settings().Moves == settings.MovesManual {
			continue
		}
		if _, refused := c.Place(g.Name, uint64(node)); refused == nil {
			names = append(names, g.Name)
		}
	}
	return names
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
