package main

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestFileCommands(t *testing.T) {
	t.Parallel()
	info := startOneNode(t)
	server := addresses(info)
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/files.txtar"}, RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "begin": beginUpload(server)},
		Setup: useServers(server),
	})
}

// beginUpload returns the command begin PATH ID, which leaves an unfinished upload with three bytes.
func beginUpload(server string) func(*testscript.TestScript, bool, []string) {
	return func(ts *testscript.TestScript, _ bool, args []string) {
		rq, err := http.NewRequest(http.MethodPut, "http://"+strings.TrimPrefix(server, "http://")+"/v1/groups/bank/files/"+args[0], strings.NewReader("abc"))
		ts.Check(err)
		rq.Header, rq.Close = http.Header{"Idempotency-Key": {args[1]}, "Content-Range": {"bytes 0-2/*"}}, true
		rs, err := http.DefaultClient.Do(rq)
		ts.Check(err)
		if rs.Body.Close(); rs.StatusCode != http.StatusAccepted {
			ts.Fatalf("got %s", rs.Status)
		}
	}
}

// Format 6 refuses to cancel the uploads of other callers. An upload may also end after it was listed.
func TestFileCancelReportsEachUpload(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch query := r.URL.Query(); {
		case r.Method == http.MethodGet:
			fmt.Fprint(w, `{"uploads": [{"path": "a", "id": "one", "owner": "bob"}, {"path": "a", "id": "two", "owner": "eve"},
				{"path": "a", "id": "ended", "owner": "me"}, {"path": "a", "id": "open", "owner": "me", "received": 3}]}`)
		case query.Get("owner") != "me":
			refusal(w, http.StatusUnprocessableEntity, "invalid", "it needs format 7")
		case query.Get("id") == "ended":
			fmt.Fprint(w, `{"status": "absent"}`)
		default:
			fmt.Fprint(w, `{"status": "cancelled"}`)
		}
	})
	var out, errs bytes.Buffer
	code := execute([]string{"file", "cancel", "bank", "a", "--server", s.URL}, strings.NewReader(""), &out, &errs)
	if code != 1 || out.String() != "ended has ended already\ncancelled open: 3 B of a\n" {
		t.Errorf("exit code %d, and the output:\n%s", code, &out)
	}
	wantParts(t, errs.String(), "one", "two", "format 7")
}

func TestFileListShowsOneRevision(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Prefer") == "list=whole":
			fmt.Fprint(w, `{"revision": 1, "files": [{"path": "a.txt"}, {"path": "b.txt"}]}`)
		case r.URL.Query().Has("after"):
			fmt.Fprint(w, `{"revision": 2, "files": [{"path": "later.txt"}]}`)
		default:
			fmt.Fprint(w, `{"revision": 1, "files": [{"path": "a.txt"}], "next": "a.txt"}`)
		}
	})
	wantOutcome(t, []string{"--server", s.URL}, 0, "b.txt", "file", "list", "bank")
}
