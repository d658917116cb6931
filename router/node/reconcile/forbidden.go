package reconcile

import (
	"errors"
	"slices"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// holdsBack reports whether a joining replica must not be created, because its policy has come to forbid this node since
// it was added. It opens once that ends or is overruled. Earlier formats don't record what an operator has overruled.
func (rc *Reconciler) holdsBack(cat *catalog.Catalog, p catalog.Replica) bool {
	joins := p.ID != p.FirstID && p.Kind != catalog.KindWitness
	if !joins || cat.Format < engine.FormatSafety || cat.IsOverruled(p) {
		return false
	}
	refusal, refused := errors.AsType[*api.Problem](rc.Placer.MayStore(cat, p.Group, nil, rc.Self.ID))
	isForbidden := refused && refusal.Code != "unavailable" // that is only doubt
	g, _ := cat.Group(p.Group)
	return isForbidden && !rc.hasDataOf(g, p)
}

// hasDataOf is true in doubt. A copy that exists may be rebuilt, because the guarantee never blocks a rescue.
func (rc *Reconciler) hasDataOf(g catalog.Group, p catalog.Replica) bool {
	if rc.Replicas.Logs().HasData(g.Shard, p.ID) || rc.Replicas.Rebuilding(g.Name) != nil {
		return true
	}
	inPlace, err := rc.Dir.Replicas()
	if err != nil {
		return true
	}
	aside, err := rc.Dir.AllAside()
	if err != nil {
		return true
	}
	return slices.ContainsFunc(g.Logs(), func(shard uint64) bool {
		return len(aside[shard]) > 0 || slices.ContainsFunc(inPlace, func(r datadir.ReplicaID) bool { return r.Shard == shard })
	})
}
