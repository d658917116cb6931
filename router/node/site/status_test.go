package site

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

func TestAStandbyThatIsAwayShowsOnlyALagThatMeansSomething(t *testing.T) {
	cat := &catalog.Catalog{Nodes: []catalog.Node{{Name: "n1", Labels: map[string]string{"site": "east"}}}}
	cat.Sites.Standby = "east"
	for _, c := range []struct {
		revision, lag, shown uint64
		reason               string
	}{
		{0, 9, 0, "its copies are away, and have not said how far they are"},
		{4, 5, 5, "its copies are away, and this is how far they were"},
		{4, catalog.EraGap + 5, 0, "its copies have been away since the failover"},
	} {
		away := api.PartitionStatus{Node: "n1", Status: "unavailable", Revision: c.revision, Lag: c.lag}
		if got := standbyOf(cat, &api.GroupStatus{Partitions: []api.PartitionStatus{away}}); got.Lag != c.shown || got.Reason != c.reason {
			t.Errorf("at revision %d with a lag of %d: %+v", c.revision, c.lag, got)
		}
	}
}
