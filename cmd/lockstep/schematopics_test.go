package main

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
)

// The script turns authentication on, so it needs its own cluster.
func TestTopicsInSchemasAndRoles(t *testing.T) {
	t.Parallel()
	info, _ := startImportCluster(t)
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/schematopics.txtar"}, RequireExplicitExec: true,
		Setup: func(e *testscript.Env) error {
			e.Setenv("LOCKSTEP_SERVER", cli.SplitList(addresses(info))[0])
			return nil
		},
	})
}
