package replica

import (
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/node/nodetest"
)

func TestSetAsideDataThatFailsYieldsAnError(t *testing.T) {
	rs := &Set{Deps: Deps{Self: nodetest.Process(t)}}
	part := rs.OfflineState("bank", t.TempDir(), nil)
	if _, err := part.Open(nil); err != nil {
		t.Fatal(err)
	}
	defer part.Close()
	applied := make(chan error, 1)
	go func() { applied <- part.Apply([]entry.Raw{{Index: 1, Cmd: []byte("damaged")}}) }()
	select {
	case err := <-applied:
		if err == nil || len(rs.Self.Failed()) > 0 {
			t.Errorf("got %v, want an error and a running node", err)
		}
	case <-rs.Self.Failed():
		t.Error("the node stops")
	}
}
