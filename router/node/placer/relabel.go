package placer

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/settings"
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
		if pl.admits(cat, configuredAs(row, labels), configuredAs(row, next)) {
			kept = append(kept, name)
		} else {
			labels = next
		}
	}
	return labels, kept
}

// configuredAs describes a node with other labels in its configuration.
func configuredAs(row catalog.Node, configured map[string]string) policy.Node {
	row.Labels = maps.Clone(configured)
	maps.Copy(row.Labels, row.Overrides)
	return unmeasured(row, policy.Available).Node
}

// admits reports whether a change of a node's labels lets it store a group that it must not store before.
func (pl *Placer) admits(cat *catalog.Catalog, before, after policy.Node) bool {
	if maps.Equal(before.Labels, after.Labels) {
		return false
	}
	return pl.Uncompiled() != "" || pl.admitted(cat, before, after) != nil
}

func (pl *Placer) admitted(cat *catalog.Catalog, before, after policy.Node) (groups []string) {
	set, now := pl.PolicySet(), pl.Self.Clock.Now().UTC()
	for _, row := range cat.Groups {
		g := policy.Group{Name: row.Name, Labels: row.Labels}
		if set.Forbids(g, before, now) != nil && set.Forbids(g, after, now) == nil {
			groups = append(groups, g.Name)
		}
	}
	return groups
}

// Admitted returns the groups that excluded a node as it was, and don't exclude it now.
func (pl *Placer) Admitted(cat *catalog.Catalog, was catalog.Node) []string {
	row, isListed := cat.Node(was.ID)
	if !isListed {
		return nil
	}
	return pl.admitted(cat, unmeasured(was, policy.Available).Node, unmeasured(row, policy.Available).Node)
}

// hiddenLabels names the nodes that may store a group only because an operator's label hides a configured one.
// The node may have moved since. It is a notice, because the operator may also have corrected the configuration.
func (pl *Placer) hiddenLabels(cat *catalog.Catalog) (troubles []api.Trouble) {
	for _, row := range cat.Nodes {
		for _, name := range slices.Sorted(maps.Keys(row.Overrides)) {
			configured, isConfigured := row.Configured[name]
			if !isConfigured {
				continue
			}
			actual := unmeasured(row, policy.Available).Node
			unhidden := actual
			unhidden.Labels = maps.Clone(row.Labels)
			unhidden.Labels[name] = configured
			if pl.admits(cat, unhidden, actual) {
				troubles = append(troubles, api.Trouble{
					Severity: api.Notice, Node: row.Name,
					What: fmt.Sprintf("%s is configured with %s=%s, but lockstep node set has overridden that with %[2]s=%[4]s",
						row.Name, name, configured, row.Labels[name]),
					Affects: "it may store data that a policy would keep from it",
					Do:      fmt.Sprintf("correct its configuration and restart it, or end the override: lockstep node set %s --label %s-", row.Name, name),
				})
			}
		}
	}
	return troubles
}

// MisplacedOn says which of a node's copies its labels forbid, and what becomes of them.
func (pl *Placer) MisplacedOn(cat *catalog.Catalog, node string) (lines []string) {
	const most = 20
	row, _ := cat.NodeNamed(node)
	for _, g := range cat.Groups {
		lines = append(lines, pl.misplacedCopies(cat, g, []catalog.Node{row})...)
	}
	if len(lines) > most {
		return append(lines[:most], fmt.Sprintf("and %d more, which lockstep status names", len(lines)-most))
	}
	return lines
}

// misplacedCopies does the same for one group's copies on some nodes.
func (pl *Placer) misplacedCopies(cat *catalog.Catalog, g catalog.Group, nodes []catalog.Node) (lines []string) {
	set, now := pl.PolicySet(), pl.Self.Clock.Now().UTC()
	for _, row := range nodes {
		replica, has := cat.Replica(g.Name, row.ID)
		if !has || replica.Kind == catalog.KindWitness {
			continue
		}
		ban := set.Forbids(policy.Group{Name: g.Name, Labels: g.Labels}, unmeasured(row, policy.Available).Node, now)
		if ban == nil {
			continue
		}
		fate := "it moves as soon as an allowed node can take it"
		switch own := g.Settings(); {
		case own.Moves == settings.MovesManual || cat.IsOverruled(replica):
			fate = "it stays until you run lockstep partition move"
		case own.Moves == settings.MovesHeal:
			fate = fmt.Sprintf("healing moves it after heal_after (%v), if an allowed node can take it", own.HealAfter)
		}
		lines = append(lines, fmt.Sprintf("%s has a copy of %s, but %s; %s", row.Name, g.Name, ban, fate))
	}
	return lines
}
