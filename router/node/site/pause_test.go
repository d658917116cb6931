package site

import (
	"context"
	"errors"
	"testing"

	"lockstep/router/node/datadir"
	"lockstep/txlog"
)

var errDown = errors.New("the node is down")

// deadPeers reaches no other node.
type deadPeers struct{}

func (deadPeers) Call(context.Context, uint64, byte, []byte) ([]byte, error) { return nil, errDown }

// takeWakeUp reports whether Run would skip its next pause.
func (k *Keeper) takeWakeUp() bool {
	select {
	case <-k.wake:
		return true
	default:
		return false
	}
}

// The coordinator tells itself too in each attempt.
func TestACoordinatorPausesWhileANodeOfItsSiteIsDown(t *testing.T) {
	k, _ := newKeeper(t, 2)
	k.Peers = deadPeers{}
	must(t, k.store(datadir.Failover{Era: 1, Shard: 7, Nodes: []txlog.NodeID{1, 2}}, &order{}))
	for range 2 {
		k.takeWakeUp()
		if err := k.coordinate(); !errors.Is(err, errDown) {
			t.Fatalf("got %v", err)
		}
	}
	if k.takeWakeUp() {
		t.Error("an attempt that changed nothing has ended the pause before the next one")
	}
}

// Otherwise two coordinators that tell each other would never pause.
func TestOnlyAMessageWithNewsEndsThePause(t *testing.T) {
	for name, m := range map[string]message{
		"a promise":   {Promise: promise{Era: 1, Shard: 7, Coordinator: 2}},
		"a failover":  {Failover: datadir.Failover{Era: 1, Shard: 7}},
		"an override": {},
	} {
		k, _ := newKeeper(t, 2)
		must(t, k.send(2, m))
		if !k.takeWakeUp() {
			t.Errorf("%s doesn't end the pause", name)
		}
		must(t, k.send(2, m))
		if k.takeWakeUp() {
			t.Errorf("%s ends the pause again when it is repeated", name)
		}
	}
}
