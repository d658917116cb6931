package repair

import (
	"testing"

	"lockstep/engine/partition"
	"lockstep/router"
	"lockstep/router/node/replica"
)

// The replica may close between catching up and reading. The client should then try again.
func TestListingAClosedReplicaIsNoInternalError(t *testing.T) {
	_, err := readMissing(&replica.Replica{State: partition.New(partition.Config{})})
	if p := router.ProblemOf(err); p.Status() != 503 {
		t.Errorf("got %d %v", p.Status(), p)
	}
}
