package node_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
	if err := json.Unmarshal([]byte(b.must("GET", "/v1/backups?group=bank", "")), &list); err != nil {
		t.Fatal(err)
	}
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
