package replica

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/node/nodetest"
)

func TestSetAsideDataThatFailsYieldsAnError(t *testing.T) {
	rs := &Set{Deps: Deps{Self: nodetest.Process(t)}}
	part, err := rs.OpenOffline(t.Context(), "bank", t.TempDir(), nil)
	must(t, err)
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

func TestAMissingStateIsNotCreatedOffline(t *testing.T) {
	rs, dir := &Set{Deps: Deps{Self: nodetest.Process(t)}}, filepath.Join(t.TempDir(), "7-1")
	if _, err := rs.OpenOffline(t.Context(), "bank", dir, nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want that the folder is missing", err)
	}
}
