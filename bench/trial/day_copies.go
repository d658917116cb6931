package trial

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/bench/cluster"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/api"
	"lockstep/router/client"
)

// copies returns the nodes that have a voting copy of a group or are building one, in the order
// of the status.
func (d *day) copies(ctx context.Context, group string) (nodes []string, err error) {
	g, err := harness.Group(ctx, d.cluster, group)
	if err != nil {
		return nil, err
	}
	for _, p := range g.Partitions {
		if !p.Leaving && p.Kind != api.KindWitness && p.Kind != api.KindStandby {
			nodes = append(nodes, p.Node)
		}
	}
	if len(nodes) == 0 {
		return nil, fmt.Errorf("the status contains no copy of group %s", group)
	}
	return nodes, nil
}

// nodeWithoutCopy returns a node that has neither a copy nor a witness of the clients' group. It chooses
// from the given nodes, or from all. The cluster adds and removes witnesses by itself when nodes
// fail and return, so it waits until they are gone.
func (d *day) nodeWithoutCopy(ctx context.Context, some ...string) (name string, err error) {
	goal := "a node has no copy of group " + d.cluster.Group
	err = harness.AwaitGroup(ctx, d.cluster, load.RecoveryTime, goal, func(g client.GroupStatus) error {
		nodes := some
		if len(nodes) == 0 {
			for _, n := range d.cluster.Nodes() {
				nodes = append(nodes, n.Name)
			}
		}
		var have []string
		for _, p := range g.Partitions {
			have = append(have, p.Node)
		}
		at := slices.IndexFunc(nodes, func(n string) bool { return !slices.Contains(have, n) })
		if at < 0 {
			return fmt.Errorf("each of %s has a copy or a witness", strings.Join(nodes, ", "))
		}
		name = nodes[at]
		return nil
	})
	return name, err
}

// moveCopy moves the copy of the clients' group on the primary's node to a node without one.
func moveCopy(ctx context.Context, d *day) (string, error) {
	old, err := d.cluster.Primary(ctx)
	if err != nil {
		return "", err
	}
	to, err := d.nodeWithoutCopy(ctx)
	if err != nil {
		return "", err
	}
	body := map[string]string{"node": to, "replaces": old}
	if _, err := d.cluster.Request(ctx, "POST", cluster.PartitionsPath(d.cluster.Group), body); err != nil {
		return "", err
	}
	now, err := d.copies(ctx, d.cluster.Group)
	return fmt.Sprintf("the copy of %s, the primary, moved to %s: copies on %s", old, to, strings.Join(now, ", ")), err
}

// rededicate moves a node from the second group to the clients' group.
func rededicate(ctx context.Context, d *day) (string, error) {
	second, err := d.copies(ctx, secondGroup)
	if err != nil {
		return "", err
	}
	node, err := d.nodeWithoutCopy(ctx, second...)
	if err != nil {
		return "", err
	}
	body := map[string]string{"node": node, "from": secondGroup}
	if _, err := d.cluster.Request(ctx, "POST", cluster.PartitionsPath(d.cluster.Group), body); err != nil {
		return "", err
	}
	now, err := d.copies(ctx, d.cluster.Group)
	return fmt.Sprintf("%s left group %s for %s: copies on %s", node, secondGroup, d.cluster.Group, strings.Join(now, ", ")), err
}

// removeCopy removes one of four copies, the primary's.
func removeCopy(ctx context.Context, d *day) (string, error) {
	node, err := d.cluster.Primary(ctx)
	if err != nil {
		return "", err
	}
	if _, err := d.cluster.Request(ctx, "DELETE", cluster.PartitionsPath(d.cluster.Group, node), nil); err != nil {
		return "", err
	}
	now, err := d.copies(ctx, d.cluster.Group)
	return fmt.Sprintf("the copy of %s, the primary, removed: copies on %s", node, strings.Join(now, ", ")), err
}

// deleteSecond deletes the second group.
func deleteSecond(ctx context.Context, d *day) (string, error) {
	if _, err := d.cluster.Request(ctx, "DELETE", "/v1/groups/"+secondGroup, nil); err != nil {
		return "", err
	}
	return "group " + secondGroup + " deleted", nil
}

// drainNode drains the primary's node, as for maintenance, and undrains it.
func drainNode(ctx context.Context, d *day) (string, error) {
	node, err := d.cluster.Primary(ctx)
	if err != nil {
		return "", err
	}
	if _, err := d.cluster.Request(ctx, "POST", cluster.NodePath(node, "drain"), map[string]bool{"partitions": false}); err != nil {
		return "", err
	}
	next, err := d.cluster.Primary(ctx)
	if err != nil {
		return "", err
	}
	if next == node {
		return "", fmt.Errorf("%s is drained, but still the primary", node)
	}
	if _, err := d.cluster.Request(ctx, "POST", cluster.NodePath(node, "undrain"), map[string]any{}); err != nil {
		return "", err
	}
	return fmt.Sprintf("%s, the primary, was drained and undrained; %s took over", node, next), nil
}

// replaceNode replaces a node that has a copy with a new one, and stops the old one.
func replaceNode(ctx context.Context, d *day) (string, error) {
	have, err := d.copies(ctx, d.cluster.Group)
	if err != nil {
		return "", err
	}
	old, err := d.cluster.Node(have[0])
	if err != nil {
		return "", err
	}
	fresh, err := d.cluster.Grow(ctx, "")
	if err != nil {
		return "", err
	}
	d.cluster.Withdraw(old)
	if _, err := d.cluster.Request(ctx, "POST", cluster.NodePath(old.Name, "replace"), map[string]string{"with": fresh.Name}); err != nil {
		return "", err
	}
	d.cluster.Retire(old)
	now, err := d.copies(ctx, d.cluster.Group)
	if err != nil {
		return "", err
	}
	if !slices.Contains(now, fresh.Name) || slices.Contains(now, old.Name) {
		return "", fmt.Errorf("%s was replaced with %s, but the copies are on %s", old.Name, fresh.Name, strings.Join(now, ", "))
	}
	return fmt.Sprintf("%s replaced with %s: copies on %s", old.Name, fresh.Name, strings.Join(now, ", ")), nil
}
