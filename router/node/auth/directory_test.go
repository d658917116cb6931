package auth

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/callers"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/nodetest"
)

func TestTheRecoveryTokenLastsForOneRun(t *testing.T) {
	dir := openDir(t)
	cat := &catalog.Catalog{Nodes: []catalog.Node{{ID: 1}}}
	cat.SetDirectory(callers.NewDirectory(true, nil, nil))
	start := func() (*Authority, string) {
		au, err := New(Deps{Self: nodetest.Process(t), Dir: dir, Catalog: fixedCatalog{current: cat}})
		if err != nil {
			t.Fatal(err)
		}
		secret, err := os.ReadFile(filepath.Join(dir.Path, datadir.RecoveryFile))
		if err != nil {
			t.Fatal(err)
		}
		return au, strings.TrimSpace(string(secret))
	}
	au, secret := start()
	owner, err := au.Identify(secret)
	if err != nil || !owner.May(callers.Administer, "") {
		t.Fatalf("got %+v, %v, want an admin", owner, err)
	}
	if _, err := au.RequireCallers(t.Context(), true, owner); err == nil {
		t.Error("a token that ends with the process turned authentication on")
	}
	au, _ = start()
	if _, err := au.Identify(secret); !errors.Is(err, callers.ErrUnknown) {
		t.Errorf("after a restart: got %v, want ErrUnknown", err)
	}
}

func openDir(t *testing.T) *datadir.Dir {
	t.Helper()
	dir, err := datadir.Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	return dir
}
