package node_test

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/node"
	"lockstep/txlog/testkit/ports"
)

// An address in use is an error, unless this node may be the one using it.
func TestCheckingAConfigurationDisturbsNobody(t *testing.T) {
	c := node.Defaults()
	c.Name, c.Data, c.Bootstrap = "n1", filepath.Join(t.TempDir(), "data"), true
	for _, address := range []*string{&c.HTTP, &c.Raft} {
		taken, err := ports.TakeAddress()
		if err != nil {
			t.Fatal(err)
		}
		*address = taken
	}
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong)+len(f.Notes) > 0 {
		t.Fatalf("before the node runs: %+v", f)
	}
	other, err := net.Listen("tcp", c.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong) != 1 || !strings.Contains(f.Wrong[0].Error(), "another program listens") {
		t.Errorf("while another program has the address: %+v", f)
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	n, err := node.Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = n.Stop(context.Background()) }()
	c.Bootstrap = false
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong) > 0 || len(f.Notes) != 2 || !strings.Contains(f.Notes[0], "this node, if it runs") {
		t.Errorf("while the node runs: %+v", f)
	}
	c.Name = "n2"
	if f := node.CheckConfig(t.Context(), &c); len(f.Wrong) != 1 || !strings.Contains(f.Wrong[0].Error(), "belongs to node n1") {
		t.Errorf("as another node: %+v", f)
	}
}
