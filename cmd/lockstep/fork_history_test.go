package main

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
)

func TestSlowForksAndBackupsSayWhatTheyCarry(t *testing.T) {
	t.Parallel()
	_, admin := securedNode(t, jobsSchema)
	const past = "earlier revisions with their deleted rows, back to revision 1 of 20"
	must(t, append([]string{"topic", "append", "bank", "jobs", "1"}, admin...)...)
	wantOutcome(t, admin, 2, "give either --no-history or --with-history", "group", "fork", "bank", "whole")
	wantOutcome(t, admin, 2, "give either", "group", "fork", "bank", "whole", "--with-history", "--no-history")
	wantOutcome(t, admin, 0, "It has the original's history too: "+past, "group", "fork", "bank", "whole", "--with-history")
	wantOutcome(t, admin, 0, "The backup has history too: "+past, "replay", "export", "bank", "--from-now", "--out", t.TempDir()+"/a")
	wantOutcome(t, admin, 0, "2 ids, 2 messages; the oldest", "cluster", "backup", "--out", t.TempDir())

	file := t.TempDir() + "/b"
	wantOutcome(t, admin, 0, "whole history", "replay", "export", "bank", "--out", file)
	wantOutcome(t, admin, 0, "1 id, 1 message\nkept      0 files, 0 delayed calls", "group", "fork", "bank", "present", "--no-history")
	wantOutcome(t, admin, 0, "left out  "+past, "restore", file, "--group", "restored", "--no-history")
	wantOutcome(t, admin, 0, "left out  nothing", "group", "fork", "restored", "again", "--no-history")
}

// The first release ignores unknown parameters, so the request must not reach its route.
func TestAnOlderNodeRefusesAForkWithoutHistory(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/groups/staging/restore" {
			t.Error("the node would have copied the history")
		}
		refusal(w, http.StatusNotFound, "not_found", "there is no such path")
	})
	var out, errs bytes.Buffer
	code := execute([]string{"group", "fork", "bank", "staging", "--no-history", "--server", s.URL}, strings.NewReader(""), &out, &errs)
	if code == 0 || !strings.Contains(errs.String(), "ask an upgraded node") {
		t.Errorf("exit code %d: %s", code, &errs)
	}
}
