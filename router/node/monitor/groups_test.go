package monitor

import (
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
)

// Joining replicas and those that witnesses replaced don't count towards the majority.
func TestHealthCountsOnlyVoters(t *testing.T) {
	replicaOn := func(node, status string, votes bool) api.PartitionStatus {
		return api.PartitionStatus{Node: node, Status: status, Votes: votes, Kind: catalog.KindData}
	}
	for _, k := range []struct {
		name, want string
		replicas   []api.PartitionStatus
	}{
		{"two are replaced, and one witness is away", api.HealthDegraded, []api.PartitionStatus{
			replicaOn("n1", "unavailable", false), replicaOn("n2", "available", true), replicaOn("n3", "unavailable", false), replicaOn("n4", "unavailable", true), replicaOn("n5", "available", true)}},
		{"two of three are away", api.HealthNoQuorum, []api.PartitionStatus{
			replicaOn("n1", "unavailable", true), replicaOn("n2", "available", true), replicaOn("n3", "unavailable", true)}},
		{"joining replicas don't count", api.HealthNoQuorum, []api.PartitionStatus{
			replicaOn("n1", "unavailable", true), replicaOn("n2", "available", true), replicaOn("n3", "available", false), replicaOn("n4", "available", false)}},
	} {
		s := api.GroupStatus{Primary: "n2", Partitions: k.replicas}
		if (&Monitor{}).addHealth(&catalog.Catalog{}, &s, ReplicaReport{}, 0); s.GroupHealth.Status != k.want {
			t.Errorf("%s: it is %s: %s", k.name, s.GroupHealth.Status, s.Reason)
		}
	}
}

// Each letter is a member: c is a data replica and w is a witness. Capitals are unhealthy members.
func TestWhatAGroupTolerates(t *testing.T) {
	for members, want := range map[string]int{
		"c": 0, "cc": 0, "ccc": 1, "cccc": 1, "ccccc": 2,
		"C": 0, "ccC": 0, "cccC": 0, "ccccC": 1, "cccCC": 0,
		"ccw": 1, "cCw": 0, "ccW": 0, "cww": 0, // witnesses can't make up for the last data replica
		"cccww": 2, "ccwww": 1, "ccCww": 1, "cCCww": 0, "cwwww": 0,
	} {
		var voters []voter
		for _, m := range members {
			voters = append(voters, voter{witness: strings.ContainsRune("wW", m), healthy: strings.ContainsRune("cw", m)})
		}
		if got := spare(voters); got != want {
			t.Errorf("%s tolerates the loss of %d, not %d", members, want, got)
		}
	}
}

// A replica without a vote may be promoted at any moment, so it must run until it is removed.
func TestOnlyAPrimarysNewerMembersProveARemoval(t *testing.T) {
	primary := ReplicaReport{Voters: []uint64{1}, NonVoters: []uint64{2}, VotersAt: 7}
	for replica, want := range map[uint64]bool{1: false, 2: false, 3: true} {
		if got := primary.lacks(replica, 7); got != want {
			t.Errorf("replica %d is removed: %v, want %v", replica, got, want)
		}
	}
	if follower := (ReplicaReport{}); primary.lacks(3, 8) || follower.lacks(3, 0) {
		t.Error("older members, or none, prove a removal")
	}
}
