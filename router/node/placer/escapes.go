package placer

import (
	"lockstep/policy"
	"lockstep/router/node/catalog"
)

// Escapes returns a require that binds the data of one group, and would no longer bind it in another. It is nil if
// there is none.
func (pl *Placer) Escapes(cat *catalog.Catalog, from, to policy.Group) *policy.Ban {
	set := pl.PolicySet()
	return set.Lifted(set, from, to, catalogNodes(cat), pl.Self.Clock.Now().UTC())
}
