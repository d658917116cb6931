package node_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/remote"
	"lockstep/txlog/sleep"
)

func TestAListOfBackupsWaitsForASlowPlace(t *testing.T) {
	simulate(t, testAListOfBackupsWaitsForASlowPlace)
}

func testAListOfBackupsWaitsForASlowPlace(t *testing.T) {
	all := cluster(t, 3, 0)
	asker, slow := all[0], all[2]
	slow.stop()
	slow.cfg.BackupDir = t.TempDir()
	slow.startWithSubjects(func(rows subject.List) subject.List {
		questions := rows[slices.IndexFunc(rows, func(row subject.Subject) bool { return row.Questions["backups"] != nil })].Questions
		list := questions["backups"]
		questions["backups"] = func(ctx context.Context, q remote.Question) (any, error) {
			sleep.For(ctx, 20*time.Second)
			return list(ctx, q)
		}
		return rows
	})
	var list api.BackupList
	decode(t, asker.must("GET", "/v1/backups", ""), &list)
	if len(list.Missing) > 0 || len(list.Places) != 1 || list.Places[0].Error != "" {
		t.Errorf("the list is %+v", list)
	}
}
