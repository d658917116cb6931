package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/node"
)

// Two clusters back up their groups named bank to one folder, and one recreates its group. Each
// cluster prunes and extends only its own backups.
func TestClustersShareAPlaceForBackups(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	share := func(cfg *node.Config) { cfg.BackupDir, cfg.BackupKeep = dir, 1 }
	a, b := cluster(t, 1, 1, share)[0], cluster(t, 1, 1, share)[0]
	backup := func(m *member) (made struct {
		File    string
		Removed []string
		Unknown int
	}) {
		r := m.run("/v1/tasks/backup/run?group=bank", 200)
		if err := json.Unmarshal(r.Result, &made); err != nil || r.Status != "done" {
			t.Fatalf("%+v %v", r, err)
		}
		return made
	}
	// An older version made these: one in a's cluster, one elsewhere.
	stray := "bank-20260102T030405Z-e1-r3.lockstep"
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, stray), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	firstA, firstB := backup(a), backup(b)
	secondA := backup(a)
	if len(firstB.Removed) != 0 || fmt.Sprint(secondA.Removed) != fmt.Sprint([]string{firstA.File}) || secondA.Unknown != 1 {
		t.Errorf("removed %v and %v; %d are unknown", firstB.Removed, secondA.Removed, secondA.Unknown)
	}
	a.must("DELETE", "/v1/groups/bank", "")
	a.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	if third := backup(a); len(third.Removed) != 0 {
		t.Errorf("backups of the deleted group were removed: %v", third.Removed)
	}
	var list api.BackupList
	decode(t, b.must("GET", "/v1/backups?group=bank", ""), &list)
	var whose []string
	for _, f := range list.Backups {
		switch f.Cluster {
		case list.Cluster:
			whose = append(whose, "own")
		case "":
			whose = append(whose, "unknown")
		default:
			whose = append(whose, "other")
		}
	}
	if got := strings.Join(whose, " "); strings.Count(got, "unknown") != 1 || strings.Count(" "+got, " own") != 1 || strings.Count(got, "other") != 3 {
		t.Errorf("there are %s: %+v", got, list.Backups)
	}
}

// Until the format is raised, backups keep names that an older version can find, and the cluster
// recognizes its own by their runs. It still prunes them afterwards.
func TestBackupsFromBeforeTheFormatWasRaised(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	var clock wrongClock
	n1 := cluster(t, 1, 1, func(cfg *node.Config) {
		node.KnowFormat(cfg, 1)
		node.SetClock(cfg, clock.now)
		cfg.BackupDir, cfg.BackupKeep, cfg.BackupWhole = dir, 1, time.Hour
	})[0]
	type result struct {
		File, Log string
		Removed   []string
		Unknown   int
	}
	backup := func() (made result) {
		r := n1.run("/v1/tasks/backup/run?group=bank", 200)
		if err := json.Unmarshal(r.Result, &made); err != nil || r.Status != "done" {
			t.Fatalf("%+v %v", r, err)
		}
		return made
	}
	old := []result{backup(), backup()}
	if old[0].File == "" || old[1].File != "" || old[1].Log == "" || strings.Contains(old[0].File+old[1].Log, "-c") {
		t.Fatalf("backups in format 1: %+v", old)
	}
	n1.stop()
	clock.off.Store(int64(time.Second)) // a log is kept if its name has the same second as the next full backup
	node.KnowFormat(&n1.cfg, 0)
	n1.start()
	<-n1.Ready()
	if r := backup(); r.File != "" || strings.Contains(r.Log, "-c") {
		t.Errorf("after the upgrade, before the format is raised: %+v", r)
	}
	n1.must("PUT", "/v1/format", `{"version": 2}`)
	first := backup()
	if !strings.Contains(first.File, "-c") || first.Unknown != 0 || len(first.Removed) == 0 {
		t.Errorf("the first backup that names its cluster is %+v", first)
	}
	if next := backup(); next.File != "" || !strings.Contains(next.Log, "-c") {
		t.Errorf("the next one is %+v", next)
	}
	for _, name := range []string{old[0].File, old[1].Log} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			t.Errorf("%s still exists, want only one full backup", name)
		}
	}
}

func (m *member) run(path string, status int) (r api.TaskRun) {
	m.t.Helper()
	got, _, text := m.ask("POST", path, "application/json", nil)
	if got != status {
		m.t.Fatalf("POST %s at %s: %d %s", path, m.cfg.Name, got, text)
	}
	decode(m.t, text, &r)
	return r
}

// Any node can start verify and backup and report their results. They run on the task's holder.
func TestSlowVerifyAndBackupRunOnRequest(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	n1, n2, n3 := nodes[0], nodes[1], nodes[2]
	n1.must("POST", "/v1/groups/bank/transactions", `{"procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}`)
	// The holder is not the primary, which has enough to do.
	var s api.TaskStatus
	eventually(t, func() error {
		if s = n2.task("/v1/tasks/verify?group=bank"); s.Holder == "" || s.Holder == n2.task("/v1/tasks/primary?group=bank").Holder {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	run := n3.run("/v1/tasks/verify/run?group=bank", http.StatusOK)
	var report api.VerifyReport
	if err := json.Unmarshal(run.Result, &report); err != nil || !report.Equal || len(report.Partitions) != 3 || run.Status != "done" || run.Node != s.Holder || run.Epoch != s.Epoch {
		t.Errorf("%+v %v", run, err)
	}
	for _, m := range nodes {
		eventually(t, func() error {
			if s := m.task("/v1/tasks/verify?group=bank"); len(s.Runs) != 1 || s.Runs[0].ID != run.ID || s.Runs[0].By != "request" || s.Runs[0].Status != "done" {
				return fmt.Errorf("%s: %+v", m.cfg.Name, s.Runs)
			}
			return nil
		})
	}
	// No node has a backup folder, so the error says what to do.
	n1.refuses("POST", "/v1/tasks/backup/run?group=bank", "", 422, "invalid", "backup.dir")
	n1.refuses("POST", "/v1/tasks/primary/run?group=bank", "", 422, "invalid", "only verify and backup")
	n1.refuses("POST", "/v1/tasks/verify/run", "", 400, "ambiguous", "?group=")

	// The only node with a folder makes the backup, even if another holds the task.
	n1.stop()
	n1.cfg.BackupDir = filepath.Join(t.TempDir(), "backups")
	n1.start()
	n1.awaitReady()
	run = n2.run("/v1/tasks/backup/run?group=bank", http.StatusOK)
	var made struct{ File, Digest string }
	if err := json.Unmarshal(run.Result, &made); err != nil || run.Status != "done" || run.Node != "n1" {
		t.Fatalf("%+v %v", run, err)
	}
	file, err := os.Open(filepath.Join(n1.cfg.BackupDir, made.File))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	sum, err := recording.Summarize(file)
	if err != nil || sum.Begin.Group != "bank" || !sum.Begin.Snapshot || fmt.Sprintf("%x", sum.To.Running) != made.Digest {
		t.Errorf("the backup is %+v: %v", sum, err)
	}
}
