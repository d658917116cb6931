package node

import (
	"testing"

	"lockstep/txlog/peer"
)

// A node that replays its catalog reads addresses that are out of date. A connected peer doesn't
// introduce itself again, so such an address would never be corrected.
func TestTheCatalogDoesNotOverruleAConnectedNode(t *testing.T) {
	t.Parallel()
	const greeting, former = 1, "127.0.0.1:1"
	open := func(id uint64) *peer.Network {
		n, err := peer.Open(peer.Config{Self: id, Listen: "127.0.0.1:0", Cluster: peer.ClusterID{1}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(n.Close)
		return n
	}
	here, moved := open(1), open(2)
	here.Handle(greeting, func(_ uint64, c *peer.Conn) {
		_ = c.Send(nil)
		_, _ = c.ReadFrame() // keeps the connection open
	})
	c, err := moved.DialAddr(t.Context(), here.Addr(), greeting)
	if err == nil {
		_, err = c.ReadFrame()
	}
	if err != nil {
		t.Fatal(err)
	}
	h := hooks{&Node{peers: here}}
	h.NodeMoved(2, former)
	if at, _ := here.Address(2); at != moved.Addr() {
		t.Errorf("the connected node is looked for at %s, not at %s", at, moved.Addr())
	}
	h.NodeMoved(3, former)
	if at, _ := here.Address(3); at != former {
		t.Errorf("a node without a connection is looked for at %q", at)
	}
}
