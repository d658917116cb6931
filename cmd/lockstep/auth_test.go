package main

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
)

// The members of caller differ from the server's, but scripts were written against them.
func TestAuthEnablePrintsTheCallerAsTheReleasesDo(t *testing.T) {
	s := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"enabled": true, "caller": {"id": "27a2", "name": "admin", "roles": ["admin"], "made": "2026-12-26T15:49:38Z"}, "admins": ["admin"]}`)
	})
	const want = `{"enabled":true,"caller":{"Token":"","ID":"27a2","Name":"admin","Roles":["admin"],"Certificate":false,"Rate":0,"Concurrency":0,` +
		`"max_bytes":0,"Cost":0,"Made":"2026-12-26T15:49:38Z","Expires":null,"Expired":false,"Pending":null},"admins":["admin"]}` + "\n"
	var out, errs bytes.Buffer
	code := execute([]string{"auth", "enable", "-o", "json", "--token", "lockstep_secret", "--server", s.URL}, strings.NewReader(""), &out, &errs)
	if code != cli.ExitDone || out.String() != want {
		t.Errorf("exit code %d, %s%s", code, &out, &errs)
	}
}
