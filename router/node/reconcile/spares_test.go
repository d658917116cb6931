package reconcile

import (
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/former"
	"lockstep/router/node/monitor"
	"lockstep/txlog"
)

// bankAtPeers has each peer report a replica of the rebuilt bank, whose id is that of the node.
type bankAtPeers struct{ catchingUp txlog.NodeID }

func (bankAtPeers) Reachable(txlog.NodeID) bool { return true }

func (b bankAtPeers) PeerReport(id txlog.NodeID) (monitor.NodeReport, bool) {
	r := monitor.ReplicaReport{Replica: uint64(id), Incarnation: 1, CatchingUp: id == b.catchingUp}
	return monitor.NodeReport{Groups: map[string]monitor.ReplicaReport{"bank": r}}, true
}

// The node was leaving the group when its site took over, so it gets no copy of its own to wait for.
func TestASpareStaysWhileTheSourceIsTheOnlyCopy(t *testing.T) {
	source := catalog.Replica{Group: "bank", Node: 2, ID: 2, Kind: catalog.KindData}
	second := catalog.Replica{Group: "bank", Node: 3, ID: 3, Kind: catalog.KindData}
	ownWitness := catalog.Replica{Group: "bank", Node: 1, ID: 4, Kind: catalog.KindWitness}
	for name, test := range map[string]struct {
		replicas []catalog.Replica
		waits    bool
	}{
		"no replica here":   {[]catalog.Replica{source, second}, true},
		"a witness here":    {[]catalog.Replica{ownWitness, source, second}, true},
		"a group of one":    {[]catalog.Replica{source}, false},
		"one and a witness": {[]catalog.Replica{ownWitness, source}, false},
	} {
		t.Run(name, func(t *testing.T) {
			rc := afterFailover(t)
			cat := rc.Catalog.Current()
			cat.Groups[0].Origin.NodeID = source.Node
			cat.AllReplicas = test.replicas
			putState(t, rc.Dir, datadir.AsideDir, "7-2")
			data := rc.asideDir(datadir.ReplicaID{Shard: 7, Replica: 2})

			rc.Peers = bankAtPeers{catchingUp: second.Node}
			tidy(t, rc, primary{})
			if exists(data) != test.waits {
				t.Fatalf("while only the source is current, the spare is there: %t", exists(data))
			}
			rc.Peers = bankAtPeers{}
			tidy(t, rc, primary{})
			if exists(data) || len(rc.ledger().In(former.Spare, former.Lost)) > 0 {
				t.Errorf("when all copies are current, the spare is there: %t, and the ledger is %+v", exists(data), rc.ledger())
			}
		})
	}
}
