package admin

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/process"
)

// maxLabels is how many labels an operator can set on a node.
const maxLabels = 64

// DrainNode takes a node out of service.
func (adm *Admin) DrainNode(ctx context.Context, node string, partitions, wait bool) (api.NodeDetail, error) {
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		if err := orNil(adm.Placer.Cluster(cat).Drain(node, partitions)); err != nil {
			return nil, err
		}
		row, _ := cat.NodeNamed(node)
		if row.State != "" && (row.Evacuate || !partitions) {
			return nil, nil
		}
		return catalog.Call("drain_node", map[string]any{"id": row.ID.String(), "evacuate": partitions}), nil
	})
	if err != nil || !wait {
		return adm.Monitor.NodeDetail(node), err
	}
	return adm.awaitNode(ctx, node, func(row catalog.Node, ok bool) bool { return !ok || row.State != catalog.StateDraining })
}

// awaitNode waits until done accepts the node's catalog row.
func (adm *Admin) awaitNode(ctx context.Context, node string, done func(row catalog.Node, ok bool) bool) (api.NodeDetail, error) {
	d, err := process.Await(ctx, adm.Self, func() (api.NodeDetail, bool) {
		row, ok := adm.Catalog.Current().NodeNamed(node)
		return adm.Monitor.NodeDetail(node), done(row, ok)
	})
	if err == nil {
		return d, nil
	}
	detail := fmt.Sprintf("node %s is still primary of %d groups and has copies of %d", node, len(d.Primaries), len(d.Partitions))
	if len(d.Blocked) > 0 {
		detail += "; " + strings.Join(d.Blocked, "; ")
	}
	return d, &api.Problem{Code: "outcome_unknown", Detail: detail + "; the change continues: repeat the request to wait for it"}
}

// UndrainNode puts a node in service again.
func (adm *Admin) UndrainNode(ctx context.Context, node string) (api.NodeDetail, error) {
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		row, ok := cat.NodeNamed(node)
		switch {
		case !ok:
			return nil, unknownNode(node)
		case row.State == "":
			return nil, nil
		}
		return catalog.Call("undrain_node", map[string]any{"id": row.ID.String()}), nil
	})
	return adm.Monitor.NodeDetail(node), err
}

func unknownNode(node string) *api.Problem {
	return &api.Problem{Code: "not_found", Detail: fmt.Sprintf("the cluster has no node %q", node)}
}

// SetNode changes a node's labels or the group that it is dedicated to.
func (adm *Admin) SetNode(ctx context.Context, node string, change api.NodeChange) (api.NodeDetail, error) {
	var before catalog.Node
	_, err := adm.Change(ctx, func(cat *catalog.Catalog) (map[string]any, error) {
		row, ok := cat.NodeNamed(node)
		if !ok {
			return nil, unknownNode(node)
		}
		before = row
		dedicated := row.Dedicated
		if change.Dedicated != nil {
			if dedicated = *change.Dedicated; dedicated != "" && (!config.ValidName(dedicated) || dedicated == catalog.SystemGroup) {
				return nil, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("%q can't be the name of a group", dedicated)}
			}
			if err := orNil(adm.Placer.Cluster(cat).Dedicate(node, dedicated)); err != nil {
				return nil, err
			}
		}
		overrides := row.Overridden(change.Labels)
		if len(overrides) > max(maxLabels, len(row.Overrides)) { // a node above the limit can still lose labels
			return nil, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("a node has at most %d labels, and %s would have %d: remove some", maxLabels, node, len(overrides))}
		}
		site := cmp.Or(overrides[catalog.SiteLabel], row.Configured[catalog.SiteLabel])
		if was := row.Site(); cat.Sites.On() && site != was && (was == cat.Sites.Active || was == cat.Sites.Standby) {
			return nil, &api.Problem{Code: "invalid", Detail: fmt.Sprintf("node %s is in site %s, and votes and failovers depend on that: first end the standby (lockstep site standby %s --off)", node, was, cat.Sites.Standby)}
		}
		if dedicated == row.Dedicated && maps.Equal(overrides, row.Overrides) {
			return nil, nil
		}
		return catalog.Call("set_node", map[string]any{"id": row.ID.String(), "dedicated": dedicated, "labels": overrides}), nil
	})
	detail := adm.Monitor.NodeDetail(node)
	if err == nil && len(change.Labels) > 0 {
		detail.Misplaced = adm.Placer.MisplacedOn(adm.Catalog.Current(), node)
		detail.Admitted = adm.Placer.Admitted(adm.Catalog.Current(), before)
	}
	return detail, err
}
