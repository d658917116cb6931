package run

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/settings"
)

// startDebugServer starts a debug server and returns its address and log.
func startDebugServer(t *testing.T) (address string, log func(string), written *bytes.Buffer) {
	d, written := &debugServer{}, &bytes.Buffer{}
	cfg := settings.Defaults()
	cfg.Debug = defaultDebug
	l := newLog(written, cfg, d)
	srv := httptest.NewServer(d.handler())
	t.Cleanup(srv.Close)
	return strings.TrimPrefix(srv.URL, "http://"), func(text string) { l.Debug(text) }, written
}

// executeDebug runs a command line of lockstep debug and returns its exit code.
func executeDebug(args []string, out, errs io.Writer) int {
	a, root := cli.New(nil, out, errs), &cobra.Command{Use: "lockstep"}
	root.AddCommand(debugCommand(a))
	return a.Execute(root, args)
}

func TestLogLevelChangesWhileANodeRuns(t *testing.T) {
	address, log, written := startDebugServer(t)
	log("before")
	var out, errs bytes.Buffer
	if code := executeDebug([]string{"debug", "level", "debug", "--debug", address}, &out, &errs); code != cli.ExitDone || out.String() != "debug\n" {
		t.Fatalf("%d %s %s", code, &out, &errs)
	}
	log("after")
	if text := written.String(); strings.Contains(text, "before") || !strings.Contains(text, "after") {
		t.Errorf("the log has %q", text)
	}
	if code := executeDebug([]string{"debug", "level", "loud", "--debug", address}, &out, &errs); code == cli.ExitDone || !strings.Contains(errs.String(), "must be debug, info, warn or error") {
		t.Errorf("%d %s", code, &errs)
	}
	_, port, _ := strings.Cut(address, ":")
	if code := executeDebug([]string{"debug", "level", "--debug", "0.0.0.0:" + port}, &out, &errs); code != cli.ExitUsage || !strings.Contains(errs.String(), "loopback") {
		t.Errorf("%d %s", code, &errs)
	}
}

// The server hides flags, which may hold secrets, and rejects DNS rebinding.
func TestDebugAddressKeepsSecrets(t *testing.T) {
	address, _, _ := startDebugServer(t)
	for _, c := range []struct {
		path, host string
		status     int
	}{{"/debug/pprof/cmdline", address, 404}, {"/log", "evil.example:80", 403}, {"/debug/pprof/goroutine?debug=1", address, 200}} {
		rq, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+address+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		rq.Host = c.host
		rs, err := http.DefaultClient.Do(rq)
		if err != nil {
			t.Fatal(err)
		}
		_ = rs.Body.Close()
		if rs.StatusCode != c.status {
			t.Errorf("%s as %s: %d", c.path, c.host, rs.StatusCode)
		}
	}
}

func TestRecentLogIsBoundedAndWhole(t *testing.T) {
	var r recent
	line := strings.Repeat("x", 99) + "\n"
	for range 4 * recentBytes / len(line) {
		if _, err := r.Write([]byte(line)); err != nil {
			t.Fatal(err)
		}
	}
	if text := r.text(); len(text) > 2*recentBytes || len(text)%len(line) != 0 || len(text) < recentBytes/2 {
		t.Errorf("%d bytes are kept", len(text))
	}
}

// The archive contains all available parts and lists the missing ones.
func TestBundle(t *testing.T) {
	address, log, _ := startDebugServer(t)
	log("unheard")
	var self string
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, rq *http.Request) {
		if rq.URL.Path == "/v1/policies" {
			http.Error(w, "{}", http.StatusInternalServerError)
			return
		}
		_, _ = io.WriteString(w, `{"nodes": [{"name": "n1", "http": "`+self+`"}], "groups": [{"name": "bank"}]}`)
	}))
	defer srv.Close()
	self = strings.TrimPrefix(srv.URL, "http://")
	file := filepath.Join(t.TempDir(), "b.tar.gz")
	args := []string{"debug", "bundle", "--server", self, "--debug", address, "--file", file, "--profile", "1s"}
	var out, errs bytes.Buffer
	if code := executeDebug(args, &out, &errs); code != cli.ExitDone || !strings.Contains(out.String(), "policies.json                    missing: ") {
		t.Fatalf("%d %s %s", code, &out, &errs)
	}
	names := strings.Join(filesIn(t, file), " ")
	for _, want := range []string{"/status.json", "/groups/bank/settings.json", "/nodes/n1/metrics.txt", "/process/log.txt", "/process/cpu.pprof", "/index.txt"} {
		if !strings.Contains(names, want) {
			t.Errorf("the archive lacks %s: %s", want, names)
		}
	}
	if code := executeDebug(args, &out, &errs); code != cli.ExitUsage {
		t.Errorf("an existing file was overwritten: exit code %d", code)
	}
}

func filesIn(t *testing.T, file string) (names []string) {
	f, err := os.Open(file)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	zip, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	for r := tar.NewReader(zip); ; {
		head, err := r.Next()
		if errors.Is(err, io.EOF) {
			return names
		}
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, head.Name)
	}
}
