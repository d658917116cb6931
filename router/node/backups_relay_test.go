package node_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/backups"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/router/node/datadir"
	"lockstep/router/testkit/s3store"
	"lockstep/testdata/bank"
	"lockstep/txlog/sleep"
)

// inTwoRegions returns three nodes, of which only the first may store the groups whose names begin with bank.
func inTwoRegions(t *testing.T) (eu, us *member) {
	all := cluster(t, 3, 0, func(cfg *node.Config) {
		cfg.Labels = map[string]string{"region": "us"}
		if cfg.Name == "n1" {
			cfg.Labels["region"] = "eu"
		}
	})
	eu, us = all[0], all[1]
	eu.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	eu.must("PUT", "/v1/groups/bank/schema", bank.Schema)
	eu.must("POST", "/v1/groups/bank/transactions", openNumbered(1))
	eu.must("PUT", "/v1/policies/home", `{"policy": "home", "task": "copy",
		"groups": "group.name.startsWith('bank')", "require": ["node.labels.region == 'eu'"]}`)
	return eu, us
}

func TestAForbiddenWriterOfTheClustersBackupStagesNothing(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "me")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "s3cret")
	var sending atomic.Pointer[string]
	var hasArrived atomic.Bool
	inner := s3store.Memory(t, "backups")
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && strings.Contains(r.URL.Path, "/bank-") { // a staged file would be on the disk now
			staged, _ := backups.Staged(*sending.Load()) // the files of other groups come and go
			for _, f := range staged {
				if f.Group == "bank" {
					t.Errorf("the writer has staged %s", f.Path)
				}
			}
			hasArrived.Store(true)
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(bucket.Close)

	_, us := inTwoRegions(t)
	us.stop()
	sending.Store(new(filepath.Join(us.cfg.Data, datadir.SendingDir)))
	us.cfg.BackupDir, us.cfg.BackupCluster = "s3://backups/all?region=eu-1&endpoint="+bucket.URL, config.Continuous
	us.start()
	us.awaitReady()
	us.untilStatus("the backup has a point", hasPoint)
	awaits(t, "the bucket gets the state of bank", hasArrived.Load)
}

func (m *member) stagesARestore() bool {
	folders, _ := filepath.Glob(filepath.Join(m.cfg.Data, datadir.RestoresDir, "*")) // the pattern is well formed
	return len(folders) > 0
}

// relayedRestore is an upload to us that eu has begun to stage.
type relayedRestore struct {
	eu, us    *member
	recording []byte
	sent      int
	upload    *io.PipeWriter
	answer    chan string
}

func beginRelayedRestore(t *testing.T) *relayedRestore {
	r := &relayedRestore{answer: make(chan string, 1)}
	r.eu, r.us = inTwoRegions(t)
	r.recording = []byte(r.eu.must("GET", "/v1/groups/bank/export?from=now", ""))
	var body *io.PipeReader
	body, r.upload = io.Pipe()
	go func() {
		const kind = "Content-Type: application/vnd.lockstep.recording"
		_, text, _ := readWhole(roundTrip(t.Context(), http.DefaultClient, "POST", r.us.url("/v1/groups/bank-2/restore?nodes=n1"), body, kind))
		_ = body.Close()
		r.answer <- text
	}()
	r.sent = len(r.recording) - 200
	_, err := r.upload.Write(r.recording[:r.sent])
	for waited := 0; err == nil && (waited < 20 || !r.eu.stagesARestore()); waited++ { // a trickle makes us pass its first piece on
		if r.sent == len(r.recording)-1 {
			t.Fatal("n1 stages nothing")
		}
		sleep.For(t.Context(), 100*time.Millisecond)
		_, err = r.upload.Write(r.recording[r.sent : r.sent+1])
		r.sent++
	}
	if err != nil {
		t.Fatal(err, <-r.answer)
	}
	return r
}

// wantNothingMade also repeats the restore.
func (r *relayedRestore) wantNothingMade(t *testing.T) {
	awaits(t, "the staged state is gone", func() bool { return !r.eu.stagesARestore() })
	if r.us.stagesARestore() {
		t.Error("the forbidden node has staged the group")
	}
	r.eu.send("GET", "/v1/groups/bank-2", "").is(404)
	r.us.restore("/v1/groups/bank-2/restore?nodes=n1", r.recording)
	if got, want := r.us.balances("bank-2"), r.eu.balances("bank"); got != want {
		t.Errorf("the restored group has %s, and its original %s", got, want)
	}
}

func TestARelayThatBreaksMakesNothing(t *testing.T) {
	restart := func(m *member) {
		m.start()
		m.awaitReady()
	}
	simulateCase(t, "the client leaves", func(t *testing.T) {
		r := beginRelayedRestore(t)
		_ = r.upload.CloseWithError(errors.New("gone"))
		<-r.answer
		r.wantNothingMade(t)
	})
	simulateCase(t, "the node that passes it on crashes", func(t *testing.T) {
		r := beginRelayedRestore(t)
		r.us.crash()
		_ = r.upload.Close()
		<-r.answer
		restart(r.us)
		r.wantNothingMade(t)
	})
	simulateCase(t, "the node that stages it crashes", func(t *testing.T) {
		r := beginRelayedRestore(t)
		r.eu.crash()
		_, _ = r.upload.Write(r.recording[r.sent:]) // the answer may have come already
		_ = r.upload.Close()
		wantParts(t, <-r.answer, "outcome_unknown", "n1 was making the group")
		restart(r.eu)
		r.wantNothingMade(t)
	})
}
