package node_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/backups"
	"lockstep/router/node"
	"lockstep/router/node/backup"
)

func TestAGroupsBackupRestoresAfterAccidents(t *testing.T) {
	simulate(t, testAGroupsBackupRestoresAfterAccidents)
}

func testAGroupsBackupRestoresAfterAccidents(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, snapshot, identity := t.TempDir(), t.TempDir(), ""
	n1 := cluster(t, 1, 1, func(cfg *node.Config) { cfg.BackupDir, cfg.BackupWhole = dir, time.Hour })[0]
	restart := func(meanwhile func()) {
		n1.stop()
		meanwhile()
		n1.start()
		n1.awaitReady()
	}
	const task = "/v1/tasks/backup/run?group=bank"
	accounts := 0
	save := func() (made struct{ File, Log, Reason string }) {
		t.Helper()
		accounts++
		n1.must("POST", "/v1/groups/bank/transactions", fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "A", "balance": 1}}`, accounts))
		r := n1.run(task, 200)
		if r.Status != "done" {
			t.Fatalf("%+v", r)
		}
		decode(t, string(r.Result), &made)
		return made
	}
	recovers := func(accident string) {
		t.Helper()
		if made := save(); made.File == "" || made.Reason == "" {
			t.Errorf("%s: got %+v, want a full backup and its reason", accident, made)
			return
		}
		files, err := backups.Files(t.Context(), backups.Server{}, identity, filepath.Join(dir, "bank-*"))
		check(err)
		s, err := backup.Select(files, backups.OwnerOf, 0, 0)
		check(err)
		var parts []io.Reader
		for _, i := range s.Lead {
			defer s.Files[i].Close()
			parts = append(parts, s.Files[i])
		}
		var joined strings.Builder
		check(recording.Join(&joined, parts...))
		n1.restore("/v1/groups/"+accident+"/restore", []byte(joined.String()))
		if got, want := n1.balances(accident), n1.balances("bank"); got != want {
			t.Errorf("%s: restored %s, want %s", accident, got, want)
		}
	}

	save()
	restart(func() { check(os.CopyFS(snapshot, os.DirFS(n1.cfg.Data))) })
	for range 5 {
		if made := save(); made.File != "" {
			t.Errorf("a needless full backup: %+v", made)
		}
	}
	restart(func() {
		check(os.RemoveAll(n1.cfg.Data))
		check(os.CopyFS(n1.cfg.Data, os.DirFS(snapshot)))
	})
	recovers("snapshot")

	middle := save()
	save()
	check(os.Remove(filepath.Join(dir, middle.Log)))
	recovers("lost-log")

	identity = filepath.Join(t.TempDir(), "key")
	for _, accident := range []string{"first-key", "new-key"} {
		secret, public, err := backups.NewKey()
		check(err)
		check(os.WriteFile(identity, []byte(secret), 0o600))
		restart(func() { n1.cfg.BackupRecipients = []string{public} })
		recovers(accident)
	}

	restart(func() { n1.cfg.BackupRecipients = nil })
	if r := n1.run(task, 200); r.Status != "failed" || !strings.Contains(fmt.Sprint(r), "set backup.recipients") {
		t.Errorf("without recipients, the run is %s", r.Status)
	}
	identity = ""
	restart(func() { n1.cfg.BackupRecipients = []string{"none"} })
	recovers("no-key")
}
