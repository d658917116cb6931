package main

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestWatchShowsEachResult(t *testing.T) {
	for command, answer := range map[string]string{
		"query bank balance id=a": `{"revision": 5, "result": 70}`,
		"sql bank select(70)":     `{"revision": 5, "columns": [{"name": "n", "type": "int"}], "rows": [[70]]}`,
	} {
		var requests atomic.Int64
		s := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
			switch requests.Add(1) {
			case 1:
				fmt.Fprint(w, `{"revision": 4, "results": [{"hash": "a", "problem": {"status": 409, "code": "not_found", "revision": 4}}]}`)
			case 2:
				fmt.Fprintf(w, `{"revision": 5, "results": [{"hash": "b", "answer": %s}]}`, answer)
			default:
				refusal(w, http.StatusUnauthorized, "unauthenticated", "the token was revoked")
			}
		})
		run := func(more ...string) (code int, stdout, stderr string) {
			var out, errs bytes.Buffer
			code = execute(append(strings.Fields(command+" --watch --server "+s.URL), more...), strings.NewReader(""), &out, &errs)
			return code, out.String(), errs.String()
		}
		code, out, errs := run()
		if wantParts(t, out, "aborted: not_found\n(at revision 4)\n", "70\n(at revision 5)\n"); code == 0 || !strings.Contains(errs, "revoked") {
			t.Errorf("%s: exit code %d with %s", command, code, errs)
		}
		_, _, errs = run("--at-revision", "3")
		wantParts(t, errs, "leave out it or --at-revision")
	}
}
