package join

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

func TestBootstrapCreatesAClusterOnlyIfNoneCanExist(t *testing.T) {
	cluster := strings.Repeat("ab", len(peer.ClusterID{}))
	for name, c := range map[string]struct {
		answer        *joinAnswer
		member, first bool
	}{
		"no cluster": {&joinAnswer{Alone: true}, true, true},
		"admitted":   {&joinAnswer{Cluster: cluster, Replica: 2}, true, false},
		"refused":    {&joinAnswer{Refused: "no token"}, false, false},
		"silent":     {nil, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			self := nodetest.Process(t, func(cfg *config.Config) { cfg.Bootstrap, cfg.Join = true, []string{"n2"} })
			dir, err := datadir.Open(t.TempDir(), "n1")
			if err != nil {
				t.Fatal(err)
			}
			defer dir.Close()
			ctx, cancel := context.WithCancel(t.Context())
			cancel() // don't wait for another attempt
			err = New(Deps{Self: self, Dir: dir, Peers: onePeer{answer: c.answer}}).Enter(ctx)
			if id := &dir.Identity; (err == nil) != c.member || id.Member != c.member || id.First != c.first {
				t.Errorf("member=%v first=%v (%v), want %v and %v", id.Member, id.First, err, c.member, c.first)
			}
		})
	}
}

func TestAdmission(t *testing.T) {
	jn := New(Deps{Self: nodetest.Process(t), Monitor: onlyN2Answers{}})
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 2, Name: "n2"}, {ID: 3, Name: "n3"}}, Removed: map[txlog.NodeID]string{4: "n4"}}
	for _, c := range []struct {
		id      txlog.NodeID
		name    string
		replace bool
		want    string
	}{
		{9, "n9", false, ""},
		{2, "n2", false, ""},
		{4, "n4", false, "was removed"},
		{9, "n2", true, "which answers"},
		{9, "n3", false, "--replace"},
		{9, "n3", true, ""},
	} {
		got, err := jn.admissionRefusal(cat, c.id, &joinRequest{Name: c.name, Replace: c.replace})
		if err != nil || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %q (%v)", c, got, err)
		}
	}
}

// onePeer always gives the same answer. Without one it is silent.
type onePeer struct {
	Peers
	answer *joinAnswer
}

func (onePeer) Learn(uint64, string)            {}
func (onePeer) Suggest(uint64, string)          {}
func (onePeer) SetCluster(peer.ClusterID) error { return nil }

func (p onePeer) CallAddr(context.Context, string, byte, []byte) ([]byte, uint64, error) {
	if p.answer == nil {
		return nil, 0, context.DeadlineExceeded
	}
	raw, err := json.Marshal(p.answer)
	return raw, 2, err
}

type onlyN2Answers struct{ Monitor }

func (onlyN2Answers) AskStatus(id txlog.NodeID) bool { return id == 2 }
func (onlyN2Answers) Reachable(id txlog.NodeID) bool { return id == 2 }

// removing says that the asking node was removed.
type removing struct{ onePeer }

func (removing) CallAddr(context.Context, string, byte, []byte) ([]byte, uint64, error) {
	raw, err := json.Marshal(monitor.NodeReport{You: monitor.Entitlement{Removed: true}})
	return raw, 2, err
}

// newEra finds each report to be from before a failover.
type newEra struct{ Monitor }

func (newEra) Outdated(txlog.NodeID, *monitor.NodeReport) bool { return true }
func (newEra) NoteEntitlement(monitor.Entitlement)             {}
func (newEra) RemovedError() error                             { return monitor.ErrRemoved }
func (newEra) SuggestAddresses(map[string]string)              {}

func TestTheOldSiteCannotKeepANodeFromStarting(t *testing.T) {
	self := nodetest.Process(t, func(cfg *config.Config) { cfg.Join = []string{"n2"} })
	if err := New(Deps{Self: self, Peers: removing{}, Monitor: newEra{}}).greet(t.Context()); err != nil {
		t.Error(err)
	}
}
