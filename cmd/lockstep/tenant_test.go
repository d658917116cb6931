package main

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path"
	"path/filepath"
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

func TestOneTenantLeavesUnderRestrictedRoles(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Files: []string{"testdata/tenant_roles.txtar"}, RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: useServers(addresses(startOneNode(t, "--schema", schemaFile(t, "{}")))),
	})
}

// bookingsSchema lets any clinic take over the id of a delayed call.
const bookingsSchema = `tables:
  clinics: {key: [id], columns: {id: {type: string}}}
procedures:
  book:
    params: {clinic: string}
    body: |
      later book(clinic: params.clinic) in 24h id 'shared'
`

// interpose returns the address of a proxy that calls before ahead of each request.
func interpose(t *testing.T, server string, before func(*http.Request)) string {
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server})
	return startServer(t, func(w http.ResponseWriter, r *http.Request) {
		before(r)
		node.ServeHTTP(w, r)
	}).URL
}

func TestForgettingByAConditionSparesACallThatTakesOverTheID(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t, "--schema", schemaFile(t, bookingsSchema)))
	must(t, "tx", "bank", "book", "clinic=north", "--server", server)
	proxy := interpose(t, server, func(r *http.Request) {
		if r.Method == http.MethodDelete {
			outcome(t, "tx", "bank", "book", "clinic=south", "--server", server)
		}
	})
	out := must(t, "later", "forget", "bank", "--where", "params.clinic == 'north'", "--yes", "--server", proxy)
	d, err := connect(t, server).Timers("bank").Call(t.Context(), "shared")
	if out != "deleted 0 delayed calls\n" || err != nil || !strings.Contains(string(d.Params), "south") {
		t.Errorf("after %q, the call has %s, %v", out, d.Params, err)
	}
}

func TestAnExportWarnsOfCallsAndFilesThatAreNewerThanItsRows(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t, "--schema", schemaFile(t, bookingsSchema)))
	must(t, "file", "put", "bank", "north/kept", schemaFile(t, "kept"), "--server", server)
	must(t, "file", "put", "bank", "north/replaced", schemaFile(t, "old"), "--server", server)
	must(t, "file", "put", "bank", "north/removed", schemaFile(t, "removed"), "--server", server)
	newContent := schemaFile(t, "newer")
	proxy := interpose(t, server, func(r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "later":
			outcome(t, "tx", "bank", "book", "clinic=north", "--server", server)
		case "replaced":
			outcome(t, "file", "put", "bank", "north/replaced", newContent, "--server", server)
		case "removed":
			outcome(t, "file", "remove", "bank", "north/removed", "--yes", "--server", server)
		}
	})
	folder := filepath.Join(t.TempDir(), "north")
	code, out, errs := outcome(t, "export", "bank", "--all", "--calls", "true", "--files", "north", "--out", folder, "--server", proxy)
	for _, want := range []string{"1 delayed call, 2 files", "but 2 of the calls and files were stored later", "removed during the export: 1 file"} {
		if code != 0 || !strings.Contains(out+errs, want) {
			t.Errorf("got exit code %d and %q, want %q", code, out+errs, want)
		}
	}
	index, err := os.ReadFile(filepath.Join(folder, "stored-files.jsonl"))
	if err != nil || !strings.Contains(string(index), `"path":"north/replaced","size":5,`) {
		t.Errorf("the index doesn't describe the new content: %s, %v", index, err)
	}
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
		case r.URL.Query().Has("if_revision") && !refuses: // the second run meets a newer node in format 8
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnprocessableEntity)
			fmt.Fprint(w, `{"status": 422, "code": "invalid", "detail": "timer.forget_if needs format 9: upgrade all nodes"}`)
		case r.URL.Query().Has("if_revision"): // as a released node does
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprint(w, `{"status": 400, "code": "malformed", "detail": "\"if_revision\" is not a parameter of this request"}`)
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
