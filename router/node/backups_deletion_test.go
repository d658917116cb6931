package node_test

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node"
	"lockstep/router/node/backup"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/config"
	"lockstep/txlog/sleep"
)

func shipsTo(dir string) func(*node.Config) {
	return func(cfg *node.Config) {
		cfg.BackupDir, cfg.BackupCluster, cfg.BackupInterval = dir, config.Continuous, 10*time.Second
	}
}

func hasPoint(s *api.ClusterStatus) bool { return s.Backup != nil && !s.Backup.Point.IsZero() }

func openNumbered(n int) string {
	return fmt.Sprintf(`{"procedure": "open", "params": {"id": "acc-%d-", "owner": "A", "balance": 1}}`, n)
}

func TestADeletedGroupsLastWritesReachTheBackup(t *testing.T) {
	simulate(t, testADeletedGroupsLastWritesReachTheBackup)
}

func testADeletedGroupsLastWritesReachTheBackup(t *testing.T) {
	all := cluster(t, 3, 3, shipsTo(t.TempDir()))
	folder := all[0].untilStatus("the backup has a point", hasPoint).Backup.Folder
	all[0].must("POST", "/v1/groups/bank/transactions", openNumbered(0))
	written := make(chan int)
	go func() {
		n := 0
		for ; sleep.For(t.Context(), 5*time.Millisecond); n++ {
			if status, _ := all[0].as("", "POST", "/v1/groups/bank/transactions?timeout=5s", openNumbered(n+1)); status != 200 {
				break
			}
		}
		written <- n
	}()
	all[2].must("DELETE", "/v1/groups/bank", "")
	last := <-written

	past := orFatal(clusterbackup.FindPast(t.Context(), orFatal(backups.New(backups.Config{Place: folder}))(t), "bank", 0, time.Time{}))(t)
	joined, done := past.Open(t.Context())
	defer done()
	all[0].restore("/v1/groups/back/restore", orFatal(io.ReadAll(joined))(t))
	rows := all[0].must("GET", "/v1/groups/back/tables/accounts/rows?limit=1000", "")
	if last == 0 || !strings.Contains(rows, fmt.Sprintf("acc-%d-", last)) {
		t.Errorf("%d writes were acknowledged, and the backup has %s", last+1, rows)
	}
	all[0].must("POST", "/v1/groups/back/transactions", openNumbered(last+5)) // the barrier is not restored

	saved := orFatal(filepath.Glob(filepath.Join(folder, "bank-*.lockstep")))(t)[0]
	all[1].refuses("DELETE", "/v1/cluster/backup/bank", "", 409, "drops_data", "drops=allow")
	all[1].answers("", "DELETE", "/v1/cluster/backup/bank?drops=allow", "", 200, folder)
	if left, _ := filepath.Glob(filepath.Join(folder, "bank-*")); len(left) > 0 {
		t.Errorf("the purge has left %v", left)
	}
	all[1].answers("", "GET", "/v1/audit", "", 200, "delete backup_of_group")

	copies := []string{saved + ".bak", filepath.Join(folder, "."+filepath.Base(saved)+".Xy12ab")}
	for _, path := range copies {
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	all[1].answers("", "DELETE", "/v1/cluster/backup/bank?drops=allow", "", 200, append(copies, `"failures"`)...)
}

func TestADeletionWithoutItsBackupNeedsConsent(t *testing.T) {
	simulate(t, testADeletionWithoutItsBackupNeedsConsent)
}

func testADeletionWithoutItsBackupNeedsConsent(t *testing.T) {
	m := withBrokenBackup(t)
	if refusal := m.answers("", "DELETE", "/v1/groups/bank", "", 409, "drops_data", "the writes of bank"); strings.Contains(refusal, m.cfg.BackupDir) {
		t.Errorf("a group's admin learns of the place: %s", refusal)
	}
	m.must("POST", "/v1/groups/bank/transactions", openNumbered(2))
	m.answers("", "DELETE", "/v1/groups/bank?drops=allow", "", 200, `"lost"`)
}

func TestNodesWithDifferentPlacesAreATrouble(t *testing.T) {
	simulate(t, testNodesWithDifferentPlacesAreATrouble)
}

func testNodesWithDifferentPlacesAreATrouble(t *testing.T) {
	shared := t.TempDir()
	all := cluster(t, 3, 3, shipsTo(shared))
	all[0].untilStatus("the backup has a point", hasPoint)
	restart := func(dir string) {
		all[2].stop()
		all[2].cfg.BackupDir = dir
		all[2].start()
		all[2].awaitReady()
	}
	apart := func(s *api.ClusterStatus) (nodes []string) {
		for _, t := range s.Troubles {
			if t.Severity == api.Warning && strings.Contains(t.What, "another place") {
				nodes = append(nodes, t.Node)
			}
		}
		return nodes
	}
	restart(t.TempDir())
	all[0].untilStatus("only n3 is named", func(s *api.ClusterStatus) bool { return slices.Equal(apart(s), []string{"n3"}) })
	restart(shared)
	all[0].untilStatus("no node is named", func(s *api.ClusterStatus) bool { return apart(s) == nil })
}

func TestAGroupsOwnBackupGoesAroundDamage(t *testing.T) {
	simulate(t, testAGroupsOwnBackupGoesAroundDamage)
}

func testAGroupsOwnBackupGoesAroundDamage(t *testing.T) {
	dir := t.TempDir()
	m := cluster(t, 1, 1, func(cfg *node.Config) { cfg.BackupDir, cfg.BackupWhole = dir, time.Nanosecond })[0]
	var made struct{ File, Log string }
	for n := range 2 {
		m.must("POST", "/v1/groups/bank/transactions", openNumbered(n))
		decode(t, string(m.run("/v1/tasks/backup/run?group=bank", 200).Result), &made)
	}
	damage := func(name string) ([]*backups.File, []error, error) {
		content := orFatal(os.ReadFile(filepath.Join(dir, name)))(t)
		content[len(content)-5] ^= 0xff
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
		return backup.WithoutDamage(orFatal(backups.Files(t.Context(), backups.Server{}, "", filepath.Join(dir, "bank-*")))(t), backups.OwnerOf, 0, 0)
	}
	if sound, avoided, err := damage(made.File); err != nil || len(sound) != 2 || len(avoided) != 1 {
		t.Errorf("without the last full backup: %d files, %v, %v", len(sound), avoided, err)
	}
	if _, _, err := damage(made.Log); !clusterbackup.IsDamaged(err) {
		t.Errorf("an older state passes for the newest: %v", err)
	}
}

func orFatal[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
		return value
	}
}
