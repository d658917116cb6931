package placer

import (
	"time"

	"lockstep/policy"
	"lockstep/router/node/catalog"
)

// Escapes returns a require that binds the data of one group, and would no longer bind it in another. It is nil if
// there is none.
func (pl *Placer) Escapes(cat *catalog.Catalog, from, to policy.Group) *policy.Ban {
	return escapes(pl.PolicySet(), from, to, catalogNodes(cat), pl.Self.Clock.Now().UTC())
}

func escapes(set *policy.Set, from, to policy.Group, nodes []policy.Node, now time.Time) *policy.Ban {
	// One policy may bind both groups, and still tell them apart by name. The node without labels may join later.
	for _, n := range append([]policy.Node{{}}, nodes...) {
		if ban := set.Forbids(from, n, now); ban != nil && set.Forbids(to, n, now) == nil {
			return ban
		}
	}
	return set.Lifted(set, from, to, nodes, now)
}
