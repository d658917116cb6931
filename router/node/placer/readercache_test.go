package placer

import (
	"testing"

	"lockstep/policy/supervision"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
)

// countingMonitor reports a revision for the group bank, and counts how often it is asked.
type countingMonitor struct {
	Monitor
	revision uint64
	asked    int
}

func (m *countingMonitor) CachedReport(txlog.NodeID) (monitor.NodeReport, bool) {
	m.asked++
	return monitor.NodeReport{Groups: map[string]monitor.ReplicaReport{"bank": {Revision: m.revision}}}, true
}

func (m *countingMonitor) States(string) map[string]supervision.Status { return nil }

func TestReadersAreComputedOnlyForGroupsThatAreRead(t *testing.T) {
	m := &countingMonitor{}
	pl, err := New(Deps{Self: nodetest.Process(t), Monitor: m, Catalog: fixedCatalog{current: &catalog.Catalog{
		Nodes: []catalog.Node{{ID: 1, Name: "n1"}}, Groups: []catalog.Group{{Name: "bank"}},
		AllReplicas: []catalog.Replica{{Group: "bank", Node: 1, Kind: catalog.KindData}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	if pl.Readers("none") != nil {
		t.Error("an unknown group has readers")
	}
	for _, c := range []struct{ rounds, asked int }{{5, 1}, {1, 1}, {100, readersRounds + 1}} {
		m.revision, m.asked = m.revision+1, 0
		for range c.rounds {
			pl.refreshReaders()
		}
		if got := pl.Readers("bank").Own.Revision; got != m.revision || m.asked != c.asked {
			t.Errorf("a read after %d rounds: revision %d, want %d; computed %d times, want %d", c.rounds, got, m.revision, m.asked, c.asked)
		}
	}
}
