package membership

import (
	"testing"
	"time"

	"lockstep/engine/partition"
	"lockstep/router/node/catalog"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// bankReports has the same report of the bank from each node.
type bankReports struct {
	Monitor
	bank monitor.ReplicaReport
}

func (m bankReports) PeerReport(txlog.NodeID) (monitor.NodeReport, bool) {
	return monitor.NodeReport{Groups: map[string]monitor.ReplicaReport{"bank": m.bank}}, true
}

func (m bankReports) ReportOf(id txlog.NodeID) (monitor.NodeReport, bool) { return m.PeerReport(id) }

// An earlier joiner may have left without a vote. Its target is long out of date.
func TestAJoinerGetsATargetOfItsOwn(t *testing.T) {
	mem, cat, members := threeVoters(t)
	members.Members[1].Voting, mem.Monitor = false, bankReports{bank: monitor.ReplicaReport{Replica: 2}}
	promoted := false
	mem.Self.Config.Overrides.Halt = func(string) bool { promoted = true; return true }
	c, g := &replica.Replica{Group: "bank", State: partition.New(partition.Config{})}, &ledGroup{marked: time.Now().Add(-time.Hour)}
	g.endRound(7)
	for _, hasTarget := range []bool{false, true} {
		if err := mem.promote(t.Context(), c, g, cat, members); err != nil || promoted != hasTarget {
			t.Errorf("it has a target: %t, promoted: %t, error: %v", hasTarget, promoted, err)
		}
	}
}

// A replica that is leaving would keep the group from getting a witness.
func TestADemotedVoterLeavesOnlyWhenItsHeirVotes(t *testing.T) {
	mem, cat, members := threeVoters(t)
	cat.AllReplicas[0].Kind = catalog.KindStandby
	for _, heirVotes := range []bool{false, true} {
		g := &ledGroup{roster: roster{members: *members, voters: []uint64{1, 3}}}
		if members.Members[1].Voting = heirVotes; heirVotes {
			g.voters = []uint64{1, 2, 3}
		}
		if got := mem.lastCopyInput(cat, catalog.Group{Name: "bank"}, g).Replicas[0]; got.Leaving != heirVotes {
			t.Errorf("the heir votes: %t, and the demoted voter is %+v", heirVotes, got)
		}
	}
}

// Without it, its witness would seem to stand in for nobody.
func TestADemotedVoterThatAWitnessReplacedIsStillAway(t *testing.T) {
	mem, cat, members := threeVoters(t)
	cat.AllReplicas[2].Kind, cat.AllReplicas[2].Away, members.Members = catalog.KindStandby, true, members.Members[:2]
	got := mem.lastCopyInput(cat, catalog.Group{Name: "bank"}, &ledGroup{roster: roster{members: *members}}).Replicas
	if len(got) != 3 || !got[2].Away || got[2].Leaving {
		t.Errorf("the replicas are %+v", got)
	}
}

func TestADemotedVoterStaysUntilItHasAnsweredItsRequests(t *testing.T) {
	for _, retired := range []bool{false, true} {
		mem, _, members := threeVoters(t)
		mem.Monitor = bankReports{bank: monitor.ReplicaReport{Retiring: true, Retired: retired}}
		removed := false
		mem.Self.Config.Overrides.Halt = func(string) bool { removed = true; return true }
		c := &replica.Replica{Group: "bank", State: partition.New(partition.Config{})}
		g := &ledGroup{demoting: time.Now().Add(time.Hour)} // the wait doesn't end on a slow machine
		if err := mem.demote(t.Context(), c, g, members, members.Members[1:2]); err != nil || removed != retired {
			t.Errorf("retired: %t, removed: %t, error: %v", retired, removed, err)
		}
	}
}
