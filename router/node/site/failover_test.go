package site

import (
	"context"
	"slices"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/plan"
	"lockstep/router/node/recovery"
	"lockstep/txlog"
)

func TestTheLastHeartbeatsOfALostSiteDoNotPreventAFailover(t *testing.T) {
	k, s := newKeeper(t, 2, 3, 4, 5, 6)
	s.killed = map[txlog.NodeID]bool{4: true, 5: true, 6: true}
	if _, err := k.FailoverPlan(t.Context(), "west"); err != nil {
		t.Error(err)
	}
}

func TestAPlanCountsTheEntriesThatAreNotAppliedYet(t *testing.T) {
	k, s := newKeeper(t, 2, 3)
	s.survey.Sources = []recovery.Source{{RecoveryPlan: api.RecoveryPlan{Group: "bank", Revision: 7, Unapplied: 2}}}
	if p, err := k.FailoverPlan(t.Context(), "west"); err != nil || p.Groups[0].Unapplied != 2 {
		t.Errorf("got %+v, %v", p.Groups, err)
	}
}

func TestASecondTryHasANewEraAndTheSameToken(t *testing.T) {
	k, s := newKeeper(t, 2, 3)
	first, _, err := k.propose(s.cat, "west")
	must(t, err)
	s.reports[2] = monitor.NodeReport{Promised: first.Era}
	second, _, err := k.propose(s.cat, "west")
	if err != nil || second.Era <= first.Era || second.Token != first.Token {
		t.Errorf("got %+v, %v after %+v", second, err, first)
	}
}

func TestAFailoverToTheActiveSiteIsRefused(t *testing.T) {
	k, s := newKeeper(t, 2, 3)
	if _, err := k.FailoverPlan(t.Context(), "east"); err == nil || !strings.Contains(err.Error(), "name the site that should take over, west") {
		t.Errorf("while it is lost: %v", err)
	}
	s.reports[4] = monitor.NodeReport{}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := k.Failover(ended, "east", api.FailoverOrder{}); err == nil || !strings.Contains(err.Error(), "is the active site already") {
		t.Errorf("while it answers: %v", err)
	}
}

// A spare's shard is not the group's, so only the token tells whether a crash came after the rebuild.
func TestAGroupIsRebuiltFromASpareOnce(t *testing.T) {
	k, s := newKeeper(t)
	var order takeover
	for group, token := range map[string]string{"waiting": "former", "rebuilt": "this"} {
		s.cat.Groups = append(s.cat.Groups, catalog.Group{Name: group, Shard: 8, Origin: &catalog.Origin{Token: token}})
		s.cat.AllReplicas = append(s.cat.AllReplicas, catalog.Replica{Group: group, Node: 1, Kind: catalog.KindData})
		order.Groups = append(order.Groups, recovery.Source{RecoveryPlan: api.RecoveryPlan{Group: group, Token: "this"}, Shard: 7, At: 1, Spare: true})
	}
	var got []string
	must(t, k.eachSource(t.Context(), nil, &order, func(g catalog.Group, _ recovery.Source) ([]byte, error) {
		got = append(got, g.Name)
		return nil, nil
	}))
	if !slices.Equal(got, []string{"waiting"}) {
		t.Errorf("%v are rebuilt", got)
	}
}

func TestASwitchNamesTheNodeThatItWaitsFor(t *testing.T) {
	k, s := newKeeper(t, 4)
	s.cat.AllReplicas = []catalog.Replica{{Group: "bank", Node: 1, Kind: catalog.KindStandby}, {Group: "bank", Node: 5, Kind: catalog.KindData}}
	g := api.GroupStatus{Name: "bank", Primary: "n1", Partitions: []api.PartitionStatus{{Node: "n1", Votes: true}, {Node: "n5"}}}
	if got := k.pendingIn(s.cat, &g, plan.Arrangement{}); !strings.Contains(got, "until n5 is back") {
		t.Errorf("the step is %q", got)
	}
}

func TestAStandbyThatWasNeverHeardHasNoLag(t *testing.T) {
	_, s := newKeeper(t)
	g := api.GroupStatus{Name: "bank", Revision: 9, Partitions: []api.PartitionStatus{{Node: "n2", Kind: api.KindStandby, Status: "unavailable", Lag: 9}}}
	if got := standbyOf(s.cat, &g, nil); got.Node != "" || got.Lag != 0 || got.Reason == "" {
		t.Errorf("got %+v, want only a reason", got)
	}
}
