package main

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

func TestFileCommands(t *testing.T) {
	t.Parallel()
	_, info := startDev(t, "--port", strconv.Itoa(freePort(t, 1)), "--nodes", "1", "--data", t.TempDir())
	server := addresses(info)
	// begin PATH ID leaves an unfinished upload with three bytes.
	begin := func(ts *testscript.TestScript, _ bool, args []string) {
		rq, err := http.NewRequest(http.MethodPut, "http://"+strings.TrimPrefix(server, "http://")+"/v1/groups/bank/files/"+args[0], strings.NewReader("abc"))
		ts.Check(err)
		rq.Header, rq.Close = http.Header{"Idempotency-Key": {args[1]}, "Content-Range": {"bytes 0-2/*"}}, true
		rs, err := http.DefaultClient.Do(rq)
		ts.Check(err)
		if rs.Body.Close(); rs.StatusCode != http.StatusAccepted {
			ts.Fatalf("got %s", rs.Status)
		}
	}
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/files.txtar"}, RequireExplicitExec: true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "begin": begin},
		Setup: func(e *testscript.Env) error {
			e.Setenv("LOCKSTEP_SERVER", server)
			return nil
		},
	})
}

// Format 6 refuses to cancel the uploads of other callers. An upload may also end after it was listed.
func TestFileCancelReportsEachUpload(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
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
	}))
	defer s.Close()
	var out, errs bytes.Buffer
	code := execute([]string{"file", "cancel", "bank", "a", "--server", s.URL}, strings.NewReader(""), &out, &errs)
	if code != 1 || out.String() != "ended has ended already\ncancelled open: 3 B of a\n" {
		t.Errorf("exit code %d, and the output:\n%s", code, &out)
	}
	for _, want := range []string{"one", "two", "format 7"} {
		if !strings.Contains(errs.String(), want) {
			t.Errorf("the error lacks %q: %s", want, &errs)
		}
	}
}
