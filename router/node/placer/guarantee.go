package placer

import (
	"fmt"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
)

// MayStore returns nil if a node may store data of a group, even for a moment. Without labels, those in the
// catalog count. It refuses while a policy doesn't compile, because that one may forbid the node.
func (pl *Placer) MayStore(cat *catalog.Catalog, group string, labels map[string]string, node txlog.NodeID) error {
	if row, ok := cat.Group(group); ok && labels == nil {
		labels = row.Labels
	}
	row, ok := cat.Node(node)
	if !ok {
		return &api.Problem{Code: "unavailable", Detail: fmt.Sprintf("the catalog doesn't list node %d, so no policy can allow it to store data of %s", node, group)}
	}
	if name := pl.Uncompiled(); name != "" {
		return &api.Problem{Code: "unavailable", Detail: fmt.Sprintf("this node can't compile the policy %s, which may forbid %s to store data of %s: "+
			"upgrade this node, or correct the policy", name, row.Name, group)}
	}
	ban := pl.PolicySet().Forbids(policy.Group{Name: group, Labels: labels}, unmeasured(row, policy.Available).Node, pl.Self.Clock.Now().UTC())
	if ban != nil {
		return &api.Problem{Code: "invalid", Detail: fmt.Sprintf("%s must not store data of %s: %s", row.Name, group, ban)}
	}
	return nil
}

// SpreadLabel returns the label of nodes over which a group's policy spreads its votes.
func (pl *Placer) SpreadLabel(g catalog.Group) string {
	return pl.PolicySet().SpreadLabel(policy.Group{Name: g.Name, Labels: g.Labels})
}
