package site

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/plan"
	"lockstep/router/node/recovery"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// twoSites stands in for the other parts of node n1. It is in the standby west with n2 and n3. n4 to n6 are in east.
type twoSites struct {
	Catalog
	Monitor
	Recovery
	Replicas

	cat     *catalog.Catalog
	reports map[txlog.NodeID]monitor.NodeReport // of the nodes that were heard recently
	killed  map[txlog.NodeID]bool               // these no longer answer
	survey  recovery.Survey
	system  *replica.Replica
	opened  int // counts the calls of System
}

// newKeeper returns the keeper of n1, which has heard of the given nodes.
func newKeeper(t *testing.T, heard ...txlog.NodeID) (*Keeper, *twoSites) {
	t.Helper()
	s := &twoSites{cat: &catalog.Catalog{Sites: catalog.Sites{Active: "east", Standby: "west"}}, reports: map[txlog.NodeID]monitor.NodeReport{}}
	for i, site := range []string{"west", "west", "west", "east", "east", "east"} {
		s.cat.Nodes = append(s.cat.Nodes, catalog.Node{ID: txlog.NodeID(i + 1), Name: fmt.Sprint("n", i+1), Labels: map[string]string{catalog.SiteLabel: site}})
	}
	for _, id := range heard {
		s.reports[id] = monitor.NodeReport{}
	}
	dir, err := datadir.Open(t.TempDir(), "n1")
	must(t, err)
	t.Cleanup(func() { _ = dir.Close() })
	k, err := New(Deps{Self: nodetest.Process(t), Dir: dir, Catalog: s, Replicas: s, Monitor: s, Placer: s, Recovery: s})
	must(t, err)
	return k, s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// send gives a node's message to the keeper.
func (k *Keeper) send(from txlog.NodeID, m message) error {
	raw, err := json.Marshal(m)
	if err == nil {
		_, err = k.AnswerSite(k.Self.Ctx, uint64(from), raw)
	}
	return err
}

// promisedEra returns what the keeper tells its peers.
func (k *Keeper) promisedEra() uint64 {
	var r monitor.NodeReport
	k.AddToReport(&r)
	return r.Promised
}

func (s *twoSites) Current() *catalog.Catalog { return s.cat }
func (s *twoSites) Reload() error             { return nil }
func (s *twoSites) Logs() *txlog.Host         { return new(txlog.Host) }

func (s *twoSites) System() *replica.Replica {
	s.opened++
	return s.system
}

func (s *twoSites) PeerReport(id txlog.NodeID) (monitor.NodeReport, bool) {
	r, ok := s.reports[id]
	return r, ok
}

func (s *twoSites) ReportOf(id txlog.NodeID) (monitor.NodeReport, bool) { return s.PeerReport(id) }

func (s *twoSites) Reachable(id txlog.NodeID) bool {
	_, ok := s.reports[id]
	return ok
}

func (s *twoSites) AskStatus(id txlog.NodeID) bool                   { return s.Reachable(id) && !s.killed[id] }
func (s *twoSites) CatalogHealth(*catalog.Catalog) api.CatalogStatus { return api.CatalogStatus{} }
func (s *twoSites) CatalogVoters() []uint64                          { return nil }

func (s *twoSites) Cluster(*catalog.Catalog) *plan.Cluster {
	return &plan.Cluster{}
}

func (s *twoSites) Survey(context.Context, []catalog.Node) (recovery.Survey, error) {
	return s.survey, nil
}
