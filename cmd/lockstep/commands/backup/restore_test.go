package backup

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/entry"
	"lockstep/engine/recording"
	"lockstep/router/backups"
)

func TestRestoreSaysThatItUsesTheOldSitesBackups(t *testing.T) {
	var names []string
	for era := range uint64(2) {
		var file bytes.Buffer
		w, err := recording.NewWriter(&file, recording.Begin{Group: "bank", Snapshot: true, From: recording.Position{Index: 1, Revision: 1 + era*entry.EraGap}})
		if err != nil || w.Close(1) != nil {
			t.Fatal(err)
		}
		name := backups.FileName(backups.Owner{Cluster: "0123456789abcdef", Shard: 2 + era}, "bank", time.Now(), 1, 1+era*entry.EraGap)
		names = append(names, filepath.Join(t.TempDir(), name))
		// The file is cut off, so the command ends before it needs a node.
		if err := os.WriteFile(names[era], file.Bytes()[:file.Len()-1], 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for at, want := range map[string]bool{"5": true, "": false} {
		var said strings.Builder
		cmd, f := &cobra.Command{}, &restoreFlags{}
		cmd.SetContext(t.Context())
		cmd.SetErr(&said)
		f.At = at
		err := restoreGroup(&cli.App{Err: &said}, cmd, f, names, "bank")
		if err == nil || strings.Contains(said.String(), "before a failover") != want {
			t.Errorf("at %q: %s%v", at, &said, err)
		}
	}
}
