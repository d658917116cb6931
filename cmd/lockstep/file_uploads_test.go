package main

import (
	"net/http"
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
