package placer

import (
	"lockstep/policy"
	"lockstep/router/node/catalog"
)

// Escapes returns a require that binds the data of one group, and would no longer bind it in another. It is nil if
// there is none.
func (pl *Placer) Escapes(cat *catalog.Catalog, from, to policy.Group) *policy.Ban {
	set, now := pl.PolicySet(), pl.Self.Clock.Now().UTC()
	nodes := append([]policy.Node{{}}, catalogNodes(cat)...) // the one without name and labels stands for those that join later
	for _, n := range nodes {
		if ban := set.Forbids(from, n, now); ban != nil && set.Forbids(to, n, now) == nil {
			return ban
		}
	}
	return nil
}
