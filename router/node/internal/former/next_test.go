package former

import (
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
)

// Package replica quarantines an outvoted state only when that has executed its log. Until then the log may be the only
// place that has an acknowledged entry.
func TestAnOutvotedCopyKeepsItsLogUntilItIsQuarantined(t *testing.T) {
	view := View{Self: self, Catalog: &catalog.Catalog{
		Nodes:       []catalog.Node{{ID: self}},
		Groups:      []catalog.Group{{Name: "bank", Shard: 7}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: self, ID: 3, Kind: catalog.KindData}},
	}}
	ledger := Ledger{}.WithDiverged(&datadir.Evidence{Group: "bank", Shard: 7, Replica: 2, Outvoted: true})
	for name, test := range map[string]struct {
		place     Folder
		successor uint64
		want      Action
	}{
		"its state is in its place":    {Filled, 3, wait},
		"its successor has no entries": {Missing, 0, wait},
		"it is quarantined":            {Missing, 3, RemoveLog},
	} {
		r := Replica{ID: datadir.ReplicaID{Shard: 7, Replica: 2}, HasLog: true, Unwiped: true, Diverged: true}
		r.Place = test.place
		r.Quarantined = test.place == Missing
		f := Facts{View: view, CaughtUp: true, Cleared: true, Shard: 7, Replicas: []Replica{r}, Successor: test.successor}
		for f.Stage = Stopping; f.Stage < Pruning; f.Stage++ {
			if step, ok := Next(ledger, f); ok {
				t.Errorf("%s: stage %d wants to %s", name, f.Stage, step)
			}
		}
		if step, _ := Next(ledger, f); step.Do != test.want {
			t.Errorf("%s: the next step is to %s", name, step)
		}
	}
}
