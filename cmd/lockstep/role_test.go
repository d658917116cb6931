package main

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"
	"github.com/rogpeppe/go-internal/testscript"
)

func TestCommandsWithNarrowRoles(t *testing.T) {
	t.Parallel()
	info := startOneNode(t)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/rights", RequireExplicitExec: true,
		Cmds:  map[string]func(*testscript.TestScript, bool, []string){"exits": exits, "shows": showsSoon, "sqlite": changeSQLite},
		Setup: useServers(addresses(info)),
	})
}

// showsSoon repeats a command until its output matches: shows PATTERN COMMAND…
func showsSoon(ts *testscript.TestScript, _ bool, args []string) {
	want := regexp.MustCompile(args[0])
	for end := time.Now().Add(20 * time.Second); time.Now().Before(end); {
		if ts.Check(ts.Exec(args[1], args[2:]...)); want.MatchString(ts.ReadFile("stdout")) {
			return
		}
	}
	ts.Fatalf("the output never matched %s", want)
}

// changeSQLite runs statements in a database: sqlite FILE SQL
func changeSQLite(ts *testscript.TestScript, _ bool, args []string) {
	db, err := sqlite3.Open(ts.MkAbs(args[0]))
	ts.Check(err)
	ts.Check(errors.Join(db.Exec(args[1]), db.Close()))
}

func TestARoleIsReboundOnlyOnRequest(t *testing.T) {
	asked := make(chan string, 1)
	server := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut {
			asked <- r.URL.Query().Get("rebind")
		}
		fmt.Fprint(w, "{}")
	})
	role := schemaFile(t, "{role: reading, read: [accounts]}")
	for flag, want := range map[string]string{"--rebind=false": "", "--rebind": "true"} {
		must(t, "role", "apply", role, flag, "--server", server.URL)
		if got := <-asked; got != want {
			t.Errorf("%s sends rebind=%s", flag, got)
		}
	}
}
