package monitor

import (
	"fmt"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/txlog"
)

// Nodes that don't reach each other can each be told to recover the catalog. They then have rival catalogs: these have the
// same incarnation, so neither gives way. Only an operator can choose one, by recovering it once more.

// hasRivalOf reports whether a node follows a rival of a catalog.
func (r *NodeReport) hasRivalOf(cat *catalog.Catalog) bool {
	areRecovered := r.CatalogIncarnation > 0 && r.CatalogIncarnation == cat.Incarnation
	return areRecovered && r.Era == cat.Sites.Era && r.CatalogShard != cat.Shard
}

// Rivals names the nodes that have last reported a rival of a catalog.
func Rivals(cat *catalog.Catalog, reports map[txlog.NodeID]LastReport) (names []string) {
	for _, row := range cat.Nodes {
		if last, ok := reports[row.ID]; ok && last.Report.hasRivalOf(cat) {
			names = append(names, row.Name)
		}
	}
	return names
}

func (mon *Monitor) rivalTroubles(cat *catalog.Catalog) []api.Trouble {
	rivals := Rivals(cat, mon.LastReports())
	if len(rivals) == 0 {
		return nil
	}
	return []api.Trouble{{
		Severity: api.Critical,
		What:     fmt.Sprintf("the catalog was recovered twice: %s has one catalog, and %s another", mon.Self.Config.Name, api.JoinNames(rivals, "and")),
		Affects:  "changes of groups, settings and rights reach only one side, and the sides may disagree on which copies count",
		Do: "choose the side on which you have recovered groups or changed most, and run lockstep group recover system " +
			"with --server set to one of its nodes; the other side then follows, and sets aside what only it has",
	}}
}
