package main

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/cli"
)

func TestOneTenantLeaves(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t, "--schema", schemaFile(t, "{}")))
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/tenant.txtar"}, RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "begin": beginUpload(server)},
		Setup: useServers(server),
	})
}

// The list always has four calls of north. But one was replaced since, one has run, and one is refused at first.
func TestForgettingByAConditionLooksAgainAndCanBeRepeated(t *testing.T) {
	var (
		mu        sync.Mutex
		refuses   = true
		forgotten []string
	)
	const call = `{"id": %q, "procedure": "remind", "params": {"clinic": %q}}`
	s := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		problem := func(status int, code string) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"status": %d, "code": %q}`, status, code)
		}
		switch id := path.Base(r.URL.Path); {
		case id == "later" && r.FormValue("after") == "":
			fmt.Fprintf(w, `{"next": "b", "calls": [`+call+","+call+"]}", "a", "north", "b", "north")
		case id == "later":
			fmt.Fprintf(w, `{"calls": [`+call+","+call+"]}", "ran", "north", "replaced", "north")
		case id == "ran", slices.Contains(forgotten, id):
			problem(http.StatusNotFound, "unknown_call")
		case r.Method == http.MethodGet && id == "replaced":
			fmt.Fprintf(w, call, id, "northwest")
		case r.Method == http.MethodGet:
			fmt.Fprintf(w, call, id, "north")
		case id == "b" && refuses:
			refuses = false
			problem(http.StatusForbidden, "forbidden")
		default:
			forgotten = append(forgotten, id)
			fmt.Fprint(w, `{"status": "forgotten"}`)
		}
	})
	for _, want := range []string{"deleted 1 delayed call, and then: b: ", "deleted 1 delayed call, but 4 came meanwhile"} {
		code, _, errs := outcome(t, "later", "forget", "g", "--where", "params.clinic == 'north'", "--yes", "--server", s.URL)
		if code != cli.ExitRefused || !strings.Contains(errs, want) {
			t.Errorf("got exit code %d and %q, want %q", code, errs, want)
		}
	}
	if !slices.Equal(forgotten, []string{"a", "b"}) {
		t.Errorf("it has forgotten %v", forgotten)
	}
}
