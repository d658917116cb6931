package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/router/client"
	"lockstep/txlog/testkit/ports"
)

func readFile(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}

func writeFile(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func writeFileIn(t testing.TB, dir, name, text string) (path string) {
	t.Helper()
	path = filepath.Join(dir, name)
	writeFile(t, path, text)
	return path
}

// tempFile writes a file in a new folder.
func tempFile(t testing.TB, name, text string) (path string) {
	t.Helper()
	return writeFileIn(t, t.TempDir(), name, text)
}

func schemaFile(t testing.TB, text string) string { return tempFile(t, "schema.yaml", text) }

func decode(t testing.TB, text string, into any) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
}

// kill doesn't wait until the process has ended; gone does.
func kill(t testing.TB, pid int) {
	t.Helper()
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
}

func freeAddress(t testing.TB) string {
	t.Helper()
	port, err := ports.Hold(t)
	if err != nil {
		t.Fatal(err)
	}
	return ports.Address(port)
}

// startServer serves f until the test ends.
func startServer(t testing.TB, f http.HandlerFunc) *httptest.Server {
	s := httptest.NewServer(f)
	t.Cleanup(s.Close)
	return s
}

// connect returns a client that is closed with the test. Commas separate the servers.
func connect(t testing.TB, servers string) *client.Client {
	t.Helper()
	cl, err := client.New(client.Config{Servers: strings.Split(servers, ",")})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// useServers returns the Setup for scripts whose commands go to these servers.
func useServers(servers string) func(*testscript.Env) error {
	return func(e *testscript.Env) error {
		e.Setenv("LOCKSTEP_SERVER", servers)
		return nil
	}
}

// allRows returns a table's rows in the order of their keys.
func allRows[Row any](t testing.TB, cl *client.Client, group, table string) (rows []Row) {
	t.Helper()
	for after := ""; ; {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		page, err := cl.Rows(ctx, group, table, client.PageOptions{Limit: 1000, After: after})
		cancel()
		if err != nil {
			t.Fatal(err)
		}
		for _, raw := range page.Rows {
			var row Row
			decode(t, string(raw), &row)
			rows = append(rows, row)
		}
		if after = page.Next; after == "" {
			return rows
		}
	}
}

// request sends a request on a new connection, and returns the status and the body. headers are pairs
// of a name and a value.
func request(t testing.TB, method, address, body string, headers ...string) (int, string) {
	t.Helper()
	rq, err := http.NewRequestWithContext(t.Context(), method, "http://"+address, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(headers); i += 2 {
		rq.Header.Set(headers[i], headers[i+1])
	}
	rs, err := (&http.Client{Timeout: patience, Transport: &http.Transport{DisableKeepAlives: true}}).Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(rs.Body)
	if err != nil {
		t.Fatal(err)
	}
	return rs.StatusCode, string(text)
}
