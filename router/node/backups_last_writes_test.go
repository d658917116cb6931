package node_test

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/router/node/internal/subject"
	"lockstep/txlog/sleep"
)

const yearlyBackup = `{"policy": "yearly", "task": "backup", "schedule": "0 0 1 7 *"}`

func TestADeletedGroupsLastWritesReachItsOwnBackup(t *testing.T) {
	simulate(t, testADeletedGroupsLastWritesReachItsOwnBackup)
}

func testADeletedGroupsLastWritesReachItsOwnBackup(t *testing.T) {
	dir := t.TempDir()
	all := cluster(t, 3, 2, func(cfg *node.Config) { cfg.BackupDir, cfg.BackupCluster = dir, config.Never })
	all[0].must("PUT", "/v1/policies/yearly", yearlyBackup)
	all[0].must("POST", "/v1/groups/bank/transactions", openNumbered(0))
	all[0].run("/v1/tasks/backup/run?group=bank", 200)
	var acknowledged struct{ Revision uint64 }
	decode(t, all[0].must("POST", "/v1/groups/bank/transactions", openNumbered(1)), &acknowledged)
	lastAnswer := make(chan string)
	go func() {
		last := "{}"
		for n := 2; sleep.For(t.Context(), 5*time.Millisecond); n++ {
			status, text := all[0].as("", "POST", "/v1/groups/bank/transactions?timeout=5s", openNumbered(n))
			if status != 200 {
				break
			}
			last = text
		}
		lastAnswer <- last
	}()
	if status, text := all[2].as("", "DELETE", "/v1/groups/bank", ""); status != 200 {
		t.Errorf("the deletion answers %d %s", status, text)
		all[2].must("DELETE", "/v1/groups/bank?drops=allow", "") // that ends the writer
	}
	decode(t, <-lastAnswer, &acknowledged)

	var list api.BackupList
	decode(t, all[0].must("GET", "/v1/backups?group=bank", ""), &list)
	var saved uint64
	for _, b := range list.Backups {
		var check api.BackupCheck
		decode(t, all[0].must("POST", "/v1/backups/"+b.Name+"/verify", ""), &check)
		saved = max(saved, check.To)
	}
	if saved < acknowledged.Revision {
		t.Errorf("revision %d was acknowledged, and the backup ends at %d", acknowledged.Revision, saved)
	}
}

// withBrokenBackup returns a node on which each deletion waits in vain.
func withBrokenBackup(t *testing.T) *member {
	m := cluster(t, 1, 1, shipsTo(t.TempDir()))[0]
	folder := m.untilStatus("the backup has a point", hasPoint).Backup.Folder
	if err := cmp.Or(os.RemoveAll(folder), os.WriteFile(folder, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	m.must("POST", "/v1/groups/bank/transactions", openNumbered(1))
	return m
}

// deleteWhile deletes bank with consent, and does something during the wait for the backup.
func (m *member) deleteWhile(meanwhile func()) string {
	answer := make(chan string, 1)
	go func() {
		_, text := m.as("", "DELETE", "/v1/groups/bank?drops=allow", "")
		answer <- text
	}()
	sleep.For(m.t.Context(), 5*time.Second) // half of that wait, in simulated time
	meanwhile()
	return <-answer
}

func TestADeletionChecksAgainAfterItsWait(t *testing.T) {
	simulate(t, testADeletionChecksAgainAfterItsWait)
}

func testADeletionChecksAgainAfterItsWait(t *testing.T) {
	m := withBrokenBackup(t)
	answer := m.deleteWhile(func() {
		m.must("POST", "/v1/groups/bank/transactions", `{"id": "late", "hold": "1m", "parts": [{"group": "bank", "steps": []}]}`)
	})
	wantParts(t, answer, "in_doubt", "late")
	m.must("GET", "/v1/groups/bank", "")
}

func TestADeletionSparesANamesake(t *testing.T) { simulate(t, testADeletionSparesANamesake) }

func testADeletionSparesANamesake(t *testing.T) {
	m := withBrokenBackup(t)
	answer := m.deleteWhile(func() {
		g, _ := m.Catalog().Group("bank")
		doc := fmt.Appendf(nil, `{"procedure": "delete_group", "params": {"group": "bank", "shard": %d}}`, g.Shard) // as a quicker deletion does
		if err := m.ExecuteOnCatalog(t.Context(), m.Catalog(), doc); err != nil {
			t.Fatal(err)
		}
		awaits(t, "the name is free", func() bool {
			_, exists := m.Catalog().Group("bank")
			return !exists
		})
		m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	})
	wantParts(t, answer, `"changed"`, "nothing was deleted")
	m.must("GET", "/v1/groups/bank", "")
}

func TestConsentCoversOnlyTheLossThatWasShown(t *testing.T) {
	simulate(t, testConsentCoversOnlyTheLossThatWasShown)
}

func testConsentCoversOnlyTheLossThatWasShown(t *testing.T) {
	m := withBrokenBackup(t)
	limitedBy := func(refusal string) string {
		var shown struct{ Dropping api.Dropping }
		decode(t, refusal, &shown)
		return fmt.Sprintf("/v1/groups/bank?drops=allow&drops_up_to=%d", shown.Dropping.Revision)
	}
	m.refuses("DELETE", "/v1/groups/bank?drops_up_to=9", "", 400, "malformed", "drops=allow")
	first := m.answers("", "DELETE", "/v1/groups/bank", "", 409, "drops_data")
	m.must("POST", "/v1/groups/bank/transactions", openNumbered(2))
	second := m.answers("", "DELETE", limitedBy(first), "", 409, "drops_data", "your consent ends at revision")
	m.answers("", "DELETE", limitedBy(second), "", 200, `"lost"`)
}

// withOlderWriter returns a node that asks a writer which knows no deletions, and whose clock is ahead.
func withOlderWriter(t *testing.T, when string) *member {
	all := cluster(t, 3, 3, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatSafety-1) })
	writer, asker := all[2], all[0]
	writer.stop()
	writer.cfg.BackupDir, writer.cfg.BackupCluster = t.TempDir(), when
	node.SetClock(&writer.cfg, func() time.Time { return time.Now().Add(30 * time.Second) })
	writer.startWithSubjects(func(rows subject.List) subject.List {
		for _, row := range rows {
			delete(row.Questions, "await_saved")
		}
		return rows
	})
	asker.untilStatus("the backup has a point", hasPoint)
	asker.must("POST", "/v1/groups/bank/transactions", openNumbered(1))
	return asker
}

func TestAnOlderWriterIsJudgedByRevisions(t *testing.T) {
	simulateCase(t, "its point seems new, and lacks the last write", func(t *testing.T) {
		withOlderWriter(t, "0 0 1 7 *").refuses("DELETE", "/v1/groups/bank", "", 409, "drops_data", "the writes of bank")
	})
	simulateCase(t, "it keeps up", func(t *testing.T) {
		if answer := withOlderWriter(t, config.Continuous).must("DELETE", "/v1/groups/bank", ""); strings.Contains(answer, "lost") {
			t.Errorf("the deletion answers %s", answer)
		}
	})
}
