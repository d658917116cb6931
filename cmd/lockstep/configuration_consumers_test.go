package main

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

func TestSlowApplyNamesAConsumerThatItLeavesPaused(t *testing.T) {
	t.Parallel()
	const schema = "{topics: {jobs: {%s}}, procedures: {version: {return: '%d'}}}"
	server := addresses(startOneNode(t, "--schema", schemaFile(t, fmt.Sprintf(schema, "value: {n: double}", 0))))
	flags := []string{"--server", server}
	folder := func(n int, filter string) string {
		return configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(schema, "", n), "groups/bank/consumers/jobs/c.yaml", "filter: "+filter)
	}
	interrupt := func(dir string) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		err := applyBehind(ctx, t, server, dir, func(_ http.ResponseWriter, r *http.Request) bool {
			if stores(r, "/schema") {
				cancel()
			}
			return ctx.Err() != nil
		})
		if err == nil {
			t.Fatal("the run was not interrupted")
		}
	}

	// A schema has broken this consumer, so it can't take the mark.
	wantOutcome(t, flags, 0, "", "consumer", "put", "bank", "jobs", "c", "--filter", "value.n / 4.0 > 2.0")
	wantOutcome(t, flags, 0, "", "schema", "apply", "bank", schemaFile(t, fmt.Sprintf(schema, "", 0)), "--yes")
	dir, resume := folder(1, "key == 'a'"), "lockstep consumer resume bank jobs c --server "+server
	interrupt(dir)
	wantOutcome(t, flags, 0, "once its file is applied: "+resume, "apply", dir, "--yes")
	wantOutcome(t, flags, 0, resume, "apply", dir, "--yes")
	wantOutcome(t, flags, 0, resume, "apply", dir, "--check")
	must(t, strings.Fields(resume)[1:]...)

	// With the mark, apply itself is the command that resumes it.
	dir = folder(2, "key == 'b'")
	interrupt(dir)
	wantOutcome(t, flags, 1, "an interrupted run has paused the consumer bank/jobs/c", "apply", dir, "--check")
	wantOutcome(t, flags, 0, "", "apply", dir, "--yes")
	if shown := wantOutcome(t, flags, 0, "", "apply", dir, "--check"); strings.Contains(shown, "paused") {
		t.Error(shown)
	}
}

func TestSlowApplyKeepsAPauseThatBeganAfterItsPlan(t *testing.T) {
	t.Parallel()
	const schema, path = "{topics: {jobs: {value: int}}, procedures: {version: {return: '%d'}}}", "/v1/groups/bank/topics/jobs/consumers/c"
	server := addresses(startOneNode(t, "--schema", schemaFile(t, fmt.Sprintf(schema, 0))))
	must(t, "consumer", "put", "bank", "jobs", "c", "--server", server)
	dir := configFolder(t, t.TempDir(), "groups/bank/schema.yaml", fmt.Sprintf(schema, 1), "groups/bank/consumers/jobs/c.yaml", "filter: value > 1")
	var once sync.Once
	err := applyBehind(t.Context(), t, server, dir, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == path { // a plan reads only lists
			once.Do(func() { request(t, "POST", server+path+"/pause", "{}", "Content-Type", "application/json") })
		}
		return false
	})
	if err == nil || !strings.Contains(err.Error(), "has changed since the plan") || strings.Contains(err.Error(), "may stay restricted") {
		t.Errorf("got %v", err)
	}
	must(t, "apply", dir, "--yes", "--server", server)
	if _, state := request(t, "GET", server+path, ""); !strings.Contains(state, `"paused":true`) {
		t.Errorf("apply has ended a person's pause: %s", state)
	}
}

func TestSlowAnExportKnowsThatAConsumerWasMoved(t *testing.T) {
	t.Parallel()
	flags := []string{"--server", addresses(startOneNode(t, "--schema", schemaFile(t, "topics: {jobs: {value: int}}")))}
	for i, c := range []struct {
		from, seek, warning string
		skips               bool
	}{
		{"start", "end", "was moved to the end", true},
		{"start", "1", "was moved to revision 1", false},
		{"end", "start", "was moved to the start", true}, // a replay must not make another cluster send its old messages
	} {
		name, dir := fmt.Sprint("c", i), t.TempDir()
		wantOutcome(t, flags, 0, "", "consumer", "put", "bank", "jobs", name, "--from", c.from)
		wantOutcome(t, flags, 0, "", "cluster", "export", "--out", dir)
		wantOutcome(t, flags, 0, "", "consumer", "seek", "bank", "jobs", name, "--from", c.seek, "--yes")
		wantOutcome(t, flags, 0, name+" "+c.warning, "cluster", "export", "--out", dir)
		text, err := os.ReadFile(filepath.Join(dir, "groups/bank/consumers/jobs", name+".yaml"))
		if err != nil || strings.Contains(string(text), "from: end") != c.skips {
			t.Errorf("%+v: %v\n%s", c, err, text)
		}
		wantOutcome(t, flags, 0, "0 written", "cluster", "export", "--out", dir)
		wantOutcome(t, flags, 0, "0 to change", "apply", dir, "--check")
	}
}
