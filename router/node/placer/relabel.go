package placer

import (
	"maps"
	"slices"

	"lockstep/policy"
	"lockstep/router/node/catalog"
)

// LabelsAtRestart returns the labels that a node gets if it restarts with others in its configuration. A label keeps its
// value if the change would admit the node to a group that excludes it, because a typo is no consent. kept names those.
// Other changes apply, because a node that has really moved must not keep data.
func (pl *Placer) LabelsAtRestart(cat *catalog.Catalog, row catalog.Node, configured map[string]string) (labels map[string]string, kept []string) {
	labels = map[string]string{}
	maps.Copy(labels, configured)
	maps.Copy(labels, row.Configured)
	for _, name := range slices.Sorted(maps.Keys(row.Configured)) {
		next := maps.Clone(labels)
		delete(next, name)
		if value, stays := configured[name]; stays {
			next[name] = value
		}
		if pl.admits(cat, row, labels, next) {
			kept = append(kept, name)
		} else {
			labels = next
		}
	}
	return labels, kept
}

// admits reports whether a change of a node's configured labels lets it store a group that it must not store now.
func (pl *Placer) admits(cat *catalog.Catalog, row catalog.Node, from, to map[string]string) bool {
	nodeWith := func(configured map[string]string) policy.Node {
		row.Labels = maps.Clone(configured)
		maps.Copy(row.Labels, row.Overrides)
		return unmeasured(row, policy.Available).Node
	}
	before, after := nodeWith(from), nodeWith(to)
	if maps.Equal(before.Labels, after.Labels) {
		return false
	}
	set, now := pl.PolicySet(), pl.Self.Clock.Now().UTC()
	return pl.Uncompiled() != "" || slices.ContainsFunc(cat.Groups, func(group catalog.Group) bool {
		g := policy.Group{Name: group.Name, Labels: group.Labels}
		return set.Forbids(g, before, now) != nil && set.Forbids(g, after, now) == nil
	})
}
