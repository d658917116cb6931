package node_test

import (
	"fmt"
	"io"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/node/clusterbackup"
)

func TestSlowAPurgeLeavesTheOtherGroupsOfItsTransactionsRestorable(t *testing.T) {
	simulate(t, testAPurgeLeavesTheOtherGroupsOfItsTransactionsRestorable)
}

func testAPurgeLeavesTheOtherGroupsOfItsTransactionsRestorable(t *testing.T) {
	m := cluster(t, 1, 0, shipsTo(t.TempDir()))[0]
	m.createRegions("n1", "n1")
	nextPoint := func() api.ClusterStatus {
		since := time.Now()
		return m.untilStatus("the backup has a new point", func(s *api.ClusterStatus) bool { return hasPoint(s) && s.Backup.Point.After(since) })
	}
	folder := orFatal(backups.New(backups.Config{Place: nextPoint().Backup.Folder}))(t)
	payBoth := func(id string) { // each group coordinates once
		m.must("POST", euTransactions, bothDeposits(`"id": "eu-`+id+`"`, "1"))
		m.must("POST", usTransactions, bothDeposits(`"id": "us-`+id+`"`, "1"))
	}
	restores := 0
	wantBalance := func(group string, at time.Time, balance int) {
		t.Helper()
		joined, done := orFatal(clusterbackup.FindPast(t.Context(), folder, group, 0, at))(t).Open(t.Context())
		defer done()
		restores++
		back := fmt.Sprint("/v1/groups/back", restores)
		restore := back + "/restore"
		if !at.IsZero() { // the files lead beyond it
			restore += "?at=" + at.UTC().Format(time.RFC3339Nano)
		}
		m.restore(restore, orFatal(io.ReadAll(joined))(t))
		m.answers("", "POST", back+"/transactions", depositOne, 200, fmt.Sprintf(`"result":%d`, balance+1)) // no part holds the row
	}

	payBoth("first")
	beforePurge := nextPoint().Backup.Point
	payBoth("second")
	m.must("DELETE", "/v1/cluster/backup/eu?drops=allow", "")
	payBoth("third")
	nextPoint()
	if _, err := clusterbackup.FindPast(t.Context(), folder, "eu", 0, beforePurge); err == nil {
		t.Error("the purged past is still found")
	}
	wantBalance("us", beforePurge, 102)
	wantBalance("us", time.Time{}, 106)
	wantBalance("eu", time.Time{}, 160)

	m.must("DELETE", "/v1/groups/eu", "")
	m.must("DELETE", "/v1/cluster/backup/eu?drops=allow", "")
	wantBalance("us", beforePurge, 102)
	wantBalance("us", time.Time{}, 106)

	// A whole cluster can come back at that time too.
	set := orFatal(clusterbackup.FindAt(t.Context(), folder, beforePurge))(t)
	point := orFatal(set.Moment(t.Context(), beforePurge))(t)
	if _, has := point.Group("eu"); has {
		t.Error("the cluster's past still has the purged group")
	}
	share, has := point.Group("us")
	if !has {
		t.Fatal("the cluster's past lacks the other group")
	}
	if err := set.Record(t.Context(), share, "", io.Discard); err != nil {
		t.Error(err)
	}
}
