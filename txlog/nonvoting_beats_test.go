package txlog

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestARemovedReplicaGetsNoHeartbeats(t *testing.T) {
	r := withVoters(1)
	r.Remove(1, 2)
	r.Add(1, 2, NodeID(2).target()) // a late message
	r.setVoters(r.voters)
	if got := r.others(1); len(got) != 3 || got[2] != 0 {
		t.Errorf("heartbeats go to %v", got)
	}
}

// One goroutine sends the heartbeats to all nodes.
func TestAHeartbeatDoesNotWaitForADial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := &link{hasty: true, dialing: make(chan struct{})}, time.Now()
		if l.connection(); time.Since(began) > 0 {
			t.Errorf("it waits %v", time.Since(began))
		}
	})
}
