package trial

import (
	"testing"

	"lockstep/router/api"
	"lockstep/router/client"
)

func TestGatheredPrimariesAreFound(t *testing.T) {
	voter := client.PartitionStatus{Node: "n2", Kind: api.KindData, Votes: true}
	standby := client.PartitionStatus{Node: "n2", Kind: api.KindStandby}
	for name, c := range map[string]struct {
		second client.GroupStatus // n1 leads the first group
		isEven bool
	}{
		"one each":           {client.GroupStatus{Primary: "n2", Partitions: []client.PartitionStatus{voter}}, true},
		"gathered":           {client.GroupStatus{Primary: "n1", Partitions: []client.PartitionStatus{voter}}, false},
		"pinned":             {client.GroupStatus{Primary: "n1", Pinned: "n1", Partitions: []client.PartitionStatus{voter}}, true},
		"beside its standby": {client.GroupStatus{Primary: "n1", Partitions: []client.PartitionStatus{standby}}, true},
		"without a primary":  {client.GroupStatus{}, false},
	} {
		if leads, err := evenLeads([]client.GroupStatus{{Primary: "n1"}, c.second}); (err == nil) != c.isEven {
			t.Errorf("%s: %v, %v", name, leads, err)
		}
	}
}
