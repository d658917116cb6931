package monitor

import (
	"strings"
	"testing"

	"lockstep/router"
	"lockstep/router/node/catalog"
)

// "no_quorum: no majority of its copies answers": those that were replaced by witnesses,
// or have not joined, are no part of that majority.
func TestAGroupIsAsThoseAreThatVote(t *testing.T) {
	copyOn := func(node, status string, votes bool) router.PartitionStatus {
		return router.PartitionStatus{Node: node, Status: status, Votes: votes, Kind: catalog.KindData}
	}
	for _, k := range []struct {
		name, want string
		copies     []router.PartitionStatus
	}{
		{"two are replaced, and one witness is away", router.HealthDegraded, []router.PartitionStatus{
			copyOn("n1", "unavailable", false), copyOn("n2", "available", true), copyOn("n3", "unavailable", false), copyOn("n4", "unavailable", true), copyOn("n5", "available", true)}},
		{"two of three are away", router.HealthNoQuorum, []router.PartitionStatus{
			copyOn("n1", "unavailable", true), copyOn("n2", "available", true), copyOn("n3", "unavailable", true)}},
		{"newcomers make up for nobody", router.HealthNoQuorum, []router.PartitionStatus{
			copyOn("n1", "unavailable", true), copyOn("n2", "available", true), copyOn("n3", "available", false), copyOn("n4", "available", false)}},
	} {
		s := router.GroupStatus{Primary: "n2", Partitions: k.copies}
		if (&Monitor{}).addHealth(&catalog.Catalog{}, &s, ReplicaReport{}); s.GroupHealth.Status != k.want {
			t.Errorf("%s: it is %s: %s", k.name, s.GroupHealth.Status, s.Reason)
		}
	}
}

// "How many members, whichever they are, can fail right now while updates go on": by hand for
// each kind of group. A letter is a member: c a copy, w a witness, capitals are not sound.
func TestWhatAGroupTolerates(t *testing.T) {
	for members, want := range map[string]int{
		"c": 0, "cc": 0, "ccc": 1, "cccc": 1, "ccccc": 2,
		"C": 0, "ccC": 0, "cccC": 0, "ccccC": 1, "cccCC": 0,
		"ccw": 1, "cCw": 0, "ccW": 0, "cww": 0, // the last copy is needed, whatever votes
		"cccww": 2, "ccwww": 1, "ccCww": 1, "cCCww": 0, "cwwww": 0,
	} {
		var voters []voter
		for _, m := range members {
			voters = append(voters, voter{witness: strings.ContainsRune("wW", m), sound: strings.ContainsRune("cw", m)})
		}
		if got := spare(voters); got != want {
			t.Errorf("%s tolerates the loss of %d, not %d", members, want, got)
		}
	}
}
