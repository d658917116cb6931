package placer

import (
	"fmt"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/target"
	"lockstep/router/node/monitor"
)

// misplacement is what is wrong with the places of one group's copies.
type misplacement struct {
	forbidden []policy.Misplaced
	crowded   *policy.Misplaced // one of the votes that could leave the zone with the majority
}

// misplacements has an element for each of the catalog's groups.
func (pl *Placer) misplacements(cat *catalog.Catalog) []misplacement {
	set, nodes, now := pl.PolicySet(), pl.NodesForCopies(cat), pl.Self.Clock.Now().UTC()
	reports := make([]monitor.NodeReport, len(nodes))
	for i, row := range cat.Nodes {
		reports[i], _ = pl.Monitor.CachedReport(row.ID)
	}
	all := make([]misplacement, len(cat.Groups))
	for i, g := range cat.Groups {
		q := target.Question{Now: now, Policies: set, Group: g.Name, Labels: g.Labels, MayStay: true, Zones: target.AnyZone}
		replicas := cat.Replicas(g.Name)
		for j, n := range nodes {
			q.Bytes = max(q.Bytes, reports[j].Groups[g.Name].SizeBytes)
			c := target.Candidate{Node: n}
			if p, has := cat.Replica(g.Name, cat.Nodes[j].ID); has {
				c.Has = lastingKind(p, replicas)
			}
			q.Nodes = append(q.Nodes, c)
		}
		for _, m := range set.Misplaced(q.Input()) {
			if m.Ban != nil {
				all[i].forbidden = append(all[i].forbidden, m)
			} else if all[i].crowded == nil {
				all[i].crowded = &m
			}
		}
	}
	return all
}

// lastingKind returns a replica's kind. One that is on its way out still has data, but its vote doesn't count.
func lastingKind(p catalog.Replica, all []catalog.Replica) string {
	if p.Kind == catalog.KindData && (p.Away || isOnItsWayOut(p, all)) {
		return catalog.KindStandby
	}
	return p.Kind
}

func isOnItsWayOut(p catalog.Replica, all []catalog.Replica) bool {
	return p.Leaving || slices.ContainsFunc(all, func(other catalog.Replica) bool { return other.Replaces == p.Node })
}

// lacksItsCopy reports whether a node answers, and hasn't opened a replica that joins.
func (pl *Placer) lacksItsCopy(p catalog.Replica) bool {
	r, answers := pl.Monitor.CachedReport(p.Node)
	_, isOpen := r.Groups[p.Group]
	return answers && !isOpen && p.ID != p.FirstID
}

func heldBack(group string, m policy.Misplaced) api.Trouble {
	return api.Trouble{
		Severity: api.Warning, Node: m.Node, Group: group,
		What:    fmt.Sprintf("%s is to get a copy of %s, but %s", m.Node, group, m.Ban),
		Affects: "the copy doesn't join",
		Do:      fmt.Sprintf("lockstep partition remove %s %s cancels it; lockstep partition add %[1]s %[2]s --overrule-policy lets it join", group, m.Node),
	}
}

// Troubles names the copies that should move, and the policies that need an edit.
func (pl *Placer) Troubles(cat *catalog.Catalog) (troubles []api.Trouble) {
	const heals = "; with moves=heal this happens by itself, and lockstep partition moves says what it waits for"
	for i, found := range pl.misplacements(cat) {
		group := cat.Groups[i].Name
		for _, m := range found.forbidden {
			do := fmt.Sprintf("lockstep partition move %s --from %s --to NODE moves it", group, m.Node)
			row, _ := cat.NodeNamed(m.Node)
			switch p, _ := cat.Replica(group, row.ID); {
			case isOnItsWayOut(p, cat.Replicas(group)):
				do = "wait, because the copy is on its way out; lockstep partition list " + group + " shows that"
			case cat.IsOverruled(p):
				do += "; it stays until then, because an operator has overruled the policy"
			case pl.lacksItsCopy(p):
				troubles = append(troubles, heldBack(group, m))
				continue
			default:
				do += heals
			}
			troubles = append(troubles, api.Trouble{
				Severity: api.Warning, Node: m.Node, Group: group,
				What:    fmt.Sprintf("%s has a copy of %s, but %s", m.Node, group, m.Ban),
				Affects: "the group's data is stored where its policy forbids that",
				Do:      do,
			})
		}
		if m := found.crowded; m != nil {
			troubles = append(troubles, api.Trouble{
				Severity: api.Warning, Group: group,
				What:    fmt.Sprintf("the majority of the votes of %s is in the %s %s, although %s could take one", group, m.Label, m.Value, m.To),
				Affects: fmt.Sprintf("the group stops if that %s fails", m.Label),
				Do:      fmt.Sprintf("lockstep partition move %s --from %s --to %s moves a copy", group, m.Node, m.To) + heals,
			})
		}
	}
	return slices.Concat(troubles, pl.hiddenLabels(cat), pl.NeededEdits())
}

// misplacedMetrics exports the same findings at each scrape.
type misplacedMetrics struct {
	placer             *Placer
	forbidden, crowded *prometheus.Desc
}

func newMisplacedMetrics(pl *Placer) *misplacedMetrics {
	return &misplacedMetrics{
		placer:    pl,
		forbidden: prometheus.NewDesc("lockstep_group_copies_forbidden", "Copies on nodes that the require of the group's policy excludes.", []string{"group"}, nil),
		crowded: prometheus.NewDesc("lockstep_group_majority_in_one_zone",
			"1 if one zone has the majority of the votes, although the nodes allow better.", []string{"group"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *misplacedMetrics) Describe(ch chan<- *prometheus.Desc) {
	ch <- m.forbidden
	ch <- m.crowded
}

// Collect implements prometheus.Collector.
func (m *misplacedMetrics) Collect(ch chan<- prometheus.Metric) {
	cat := m.placer.Catalog.Current()
	for i, found := range m.placer.misplacements(cat) {
		crowded := 0.0
		if found.crowded != nil {
			crowded = 1
		}
		ch <- prometheus.MustNewConstMetric(m.forbidden, prometheus.GaugeValue, float64(len(found.forbidden)), cat.Groups[i].Name)
		ch <- prometheus.MustNewConstMetric(m.crowded, prometheus.GaugeValue, crowded, cat.Groups[i].Name)
	}
}
