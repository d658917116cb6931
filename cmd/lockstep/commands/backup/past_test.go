package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/backups"
)

func TestFilesWithoutTheirSignGetAWarning(t *testing.T) {
	dir := t.TempDir()
	state, sign := filepath.Join(dir, "bank-20260301T120000Z-e1-r1.lockstep"), filepath.Join(dir, backups.SignName("bank"))
	if err := os.WriteFile(sign, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for want, names := range [][]string{{state, sign}, {state, state}} {
		var said strings.Builder
		noteUnnamedPacks(&said, names)
		if strings.Count(said.String(), "in packs") != want {
			t.Errorf("%q: %q", names, &said)
		}
	}

	// Those files end before the newest state, so a restore must be told the point.
	restore := restoreCommand(new(cli.App))
	restore.SetContext(t.Context())
	err := restoreGroup(new(cli.App), restore, new(restoreFlags), []string{state}, "again")
	if cli.ExitCode(err) != cli.ExitUsage || !strings.Contains(err.Error(), "give --at") {
		t.Errorf("got %v", err)
	}
}
