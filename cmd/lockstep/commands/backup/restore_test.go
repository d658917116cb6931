package backup

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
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

func TestAForkSaysThatItUsesTheOldSitesBackups(t *testing.T) {
	for restored, want := range map[uint64]bool{7: true, entry.EraGap + 7: false} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"restored_revision": %d, "revision": %d}`, restored, entry.EraGap+1_000_000)
		}))
		defer node.Close()
		var said strings.Builder
		cmd := GroupFork(&cli.App{Out: io.Discard, Err: &said})
		cmd.SetArgs([]string{"bank@7", "then", "--with-history", "--server", node.URL})
		if err := cmd.ExecuteContext(t.Context()); err != nil || strings.Contains(said.String(), oldSiteWarning) != want {
			t.Errorf("of revision %d: %s%v", restored, &said, err)
		}
	}
}
