package site

import (
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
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
		if got := standbyOf(cat, &api.GroupStatus{Partitions: []api.PartitionStatus{away}}, nil); got.Lag != c.shown || got.Reason != c.reason {
			t.Errorf("at revision %d with a lag of %d: %+v", c.revision, c.lag, got)
		}
	}
}

// Such a node answers, so its copies look available.
func TestAFencedNodeOfTheStandbyIsNamedAndNotCounted(t *testing.T) {
	k, s := newKeeper(t, 3, 4)
	s.reports[2] = monitor.NodeReport{Unconfirmed: true, UptimeSeconds: 100}
	g := api.GroupStatus{Name: "bank", Partitions: []api.PartitionStatus{{Node: "n2", Status: "available"}, {Node: "n3", Status: "available", Lag: 5}}}
	if got := standbyOf(s.cat, &g, k.fencedStandby(s.cat)); got.Copies != 1 || got.Node != "n3" {
		t.Errorf("got %+v, want only the copy on n3", got)
	}
	troubles, _ := k.SiteTroubles(&api.ClusterStatus{Groups: []api.GroupStatus{g}})
	if len(troubles) != 1 || !strings.HasSuffix(troubles[0].What, "fenced since their start: n2") {
		t.Errorf("the troubles are %+v", troubles)
	}
}
