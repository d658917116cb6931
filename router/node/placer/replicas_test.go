package placer

import (
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
)

type noVoters struct{ Monitor }

func (noVoters) CatalogVoters() []uint64                           { return nil }
func (noVoters) VotersOf(*catalog.Catalog, catalog.Group) []uint64 { return nil }

// Package plan counts each node in Away as a vote, and would give the next site one too many.
func TestADemotedVoterThatIsAwayIsAStandby(t *testing.T) {
	pl := &Placer{Deps: Deps{Self: nodetest.Process(t), Monitor: noVoters{}}}
	g := pl.plannedGroups(&catalog.Catalog{Groups: []catalog.Group{{Name: "bank"}}, AllReplicas: []catalog.Replica{
		{Group: "bank", Node: 2, Kind: catalog.KindData, Away: true}, {Group: "bank", Node: 3, Kind: catalog.KindStandby, Away: true},
	}}, nil)[0]
	if len(g.Away) != 1 || len(g.Replicas) != 1 || !g.Replicas[0].Standby {
		t.Errorf("the group is %+v", g)
	}
}
