package former

import (
	"testing"

	"lockstep/router/node/datadir"
)

func TestACopyThatHasPartedIsNotRedundant(t *testing.T) {
	c := Copy{State: Lost, Cause: Redundant, Group: "bank", Of: datadir.ReplicaID{Shard: 2, Replica: 1}, Equal: 45}
	for parting, equal := range map[uint64]uint64{30: 30, 48: 45} {
		got, _ := Ledger{}.With(c).WithParting(c.ID(), parting).Listed(c.ID())
		if got.Equal != equal || got.IsNeedless(Contents{Whole: true, Last: 50}) {
			t.Errorf("after a parting at %d: got %+v", parting, got)
		}
	}
}
