package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/txlog/testkit/wait"
)

// serveNode returns the command line of a single-node cluster.
func serveNode(t *testing.T, name, data string, more ...string) []string {
	t.Helper()
	line := []string{"serve", "--name", name, "--data", data, "--bootstrap"}
	for _, flag := range []string{"--http", "--raft"} {
		line = append(line, flag, freeAddress(t))
	}
	return append(line, more...)
}

// The exit code decides whether systemd restarts a node. A crash must lead to a restart.
func TestServeExitCodes(t *testing.T) {
	t.Parallel()
	unit := readFile(t, "../packaging/lockstep.service")
	stays := regexp.MustCompile(`(?m)^RestartPreventExitStatus=(.*)$`).FindSubmatch(unit)
	if stays == nil || string(stays[1]) != fmt.Sprintf("%d %d", cli.ExitUsage, cli.ExitFinal) {
		t.Errorf("the service is not started again after %s", stays)
	}

	data := t.TempDir()
	node := begin(t, serveNode(t, "n1", data)...)
	node.errs.await(t, "serving")
	if code, _, errs := outcome(t, serveNode(t, "n1", data)...); code != cli.ExitRefused || !strings.Contains(errs, "in use") {
		t.Errorf("a folder in use, which may be temporary: exit code %d\n%s", code, errs)
	}
	// A runtime error behaves like a panic in any goroutine.
	if code := node.end(syscall.SIGSEGV); code != -1 {
		t.Errorf("after a crash: exit code %d", code)
	}
	if status := node.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGABRT || status.CoreDump() {
		t.Errorf("after a crash: %v", node.cmd.ProcessState)
	}
	if errs := node.errs.String(); !strings.Contains(errs, "SIGSEGV") || !strings.Contains(errs, "goroutine 1 ") {
		t.Errorf("a crash shows no stack:\n%s", errs)
	}

	if code, _, errs := outcome(t, serveNode(t, "n2", data)...); code != cli.ExitFinal || !strings.Contains(errs, "belongs to node n1") {
		t.Errorf("the folder of another node: exit code %d\n%s", code, errs)
	}
	identity := filepath.Join(data, "node.json")
	var known map[string]any
	decode(t, string(readFile(t, identity)), &known)
	known["format"] = 99
	raw, err := json.Marshal(known)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, identity, string(raw))
	if code, _, errs := outcome(t, serveNode(t, "n1", data)...); code != cli.ExitFinal || !strings.Contains(errs, "version that wrote it") {
		t.Errorf("the folder of a newer version: exit code %d\n%s", code, errs)
	}
	if code, _, errs := outcome(t, serveNode(t, "n1", data, "--raft-profile", "moon")...); code != cli.ExitUsage {
		t.Errorf("a wrong configuration: exit code %d\n%s", code, errs)
	}
}

func TestNodesThatCanNeverStart(t *testing.T) {
	t.Parallel()
	expect := func(want int, text string, line []string) {
		t.Helper()
		if code, _, errs := outcome(t, line...); code != want || !strings.Contains(errs, text) {
			t.Errorf("want exit code %d and %q, got %d\n%s", want, text, code, errs)
		}
	}
	withoutBootstrap := func(name, data string, more ...string) []string {
		return slices.DeleteFunc(serveNode(t, name, data, more...), func(arg string) bool { return arg == "--bootstrap" })
	}
	expect(cli.ExitUsage, "is new", withoutBootstrap("n1", t.TempDir()))
	missing := filepath.Join(t.TempDir(), "missing.pem")
	// Certificates may still arrive, so this one is restarted.
	expect(1, "missing.pem", serveNode(t, "n1", t.TempDir(), "--cacert", missing, "--cert", missing, "--key", missing))

	line := serveNode(t, "n1", t.TempDir())
	member := line[len(line)-1]
	begin(t, line...).errs.await(t, "serving")
	expect(cli.ExitFinal, "refused this node", withoutBootstrap("n1", t.TempDir(), "--join", member))

	data := t.TempDir()
	other := begin(t, serveNode(t, "n2", data)...)
	other.errs.await(t, "serving")
	other.end(syscall.SIGTERM)
	expect(cli.ExitFinal, "belongs to cluster", withoutBootstrap("n2", data, "--join", member))
	if err := os.RemoveAll(filepath.Join(data, "raft")); err != nil {
		t.Fatal(err)
	}
	expect(cli.ExitFinal, "has no raft", serveNode(t, "n2", data))
}

func TestCheckConfigAcceptsAnAddressWithoutHost(t *testing.T) {
	port := freePort(t, 1)
	if code, out, errs := outcome(t, serveNode(t, "n1", t.TempDir(), "--check-config", "--insecure", "--http-listen", fmt.Sprint(":", port))...); code != 0 {
		t.Errorf("exit code %d\n%s%s", code, out, errs)
	}
}

// A node listens at other addresses than it advertises, and keeps serving during its shutdown delay.
func TestANodeServesAfterItBecameUnready(t *testing.T) {
	t.Parallel()
	listen := [2]string{freeAddress(t), freeAddress(t)}
	node := begin(t, serveNode(t, "n1", t.TempDir(), "--http-listen", listen[0], "--raft-listen", listen[1], "--shutdown-delay", "10m")...)
	probe := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	readiness := func(status int) {
		t.Helper()
		wait.Until(t, "/readyz answers "+http.StatusText(status), func() (string, bool) {
			resp, err := probe.Get("http://" + listen[0] + "/readyz")
			if err != nil {
				return err.Error(), false
			}
			defer resp.Body.Close()
			return resp.Status, resp.StatusCode == status
		})
	}
	ask := func(args ...string) string {
		t.Helper()
		return must(t, append(args, "--server", listen[0])...)
	}
	readiness(http.StatusOK)
	conn, err := net.Dial("tcp", listen[1])
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if out := ask("status", "-o", "json", "--timeout", "1 min"); strings.Contains(out, listen[0]) || strings.Contains(out, listen[1]) {
		t.Errorf("the node advertises its listen address: %s", out)
	}
	request(t, "POST", listen[0]+"/v1/groups", `{"name": "bank", "copies": 1, "settings": {"key_retention": "7d"}}`, "Content-Type", "application/json")
	ask("schema", "apply", "bank", "../../testdata/bank/schema.yaml")

	if err := node.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	readiness(http.StatusServiceUnavailable)
	ask("tx", "bank", "open", "id=alice", "owner=Alice", "balance:=1")
	if out := ask("group", "settings", "bank"); !strings.Contains(out, "168h") {
		t.Errorf("7d is not stored as 168h: %s", out)
	}
	if code := node.end(syscall.SIGTERM); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit code %d after the second signal", code)
	}
}

// SIGHUP reads certificates and the log level again, and says what else has changed.
func TestSighupReloads(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	must(t, "cert", "ca", "--dir", dir)
	must(t, "cert", "node", "n1", "--dir", dir)
	config := fmt.Sprintf("cacert: %s\ncert: %s\nkey: %s\n", file("ca.crt"), file("n1.crt"), file("n1.key"))
	writeFileIn(t, dir, "node.yaml", config)
	node := begin(t, serveNode(t, "n1", file("data"), "--config", file("node.yaml"))...)
	node.errs.await(t, "serving")
	reload := func(lines ...string) {
		t.Helper()
		if err := node.cmd.Process.Signal(syscall.SIGHUP); err != nil {
			t.Fatal(err)
		}
		for _, line := range lines {
			node.errs.await(t, line)
		}
	}

	writeFileIn(t, dir, "node.yaml", config+"log_level: debug\ncheck_every: 5s\n")
	reload("the certificates are the same", "the log level changes", "from=info to=debug", "settings have changed that need a restart", "check_every")
	writeFileIn(t, dir, "node.yaml", config+"log_level: loud\n")
	writeFileIn(t, dir, "n1.crt", "nothing")
	reload("the certificates can't be used", "must be debug, info, warn or error")
	for i := range 4 { // more than the log would repeat
		writeFileIn(t, dir, "node.yaml", fmt.Sprintf("%swrong_%d: 1\n", config, i))
		reload(fmt.Sprint("wrong_", i))
	}
	if strings.Contains(node.errs.String(), " repeated=") {
		t.Errorf("the answer to a reload was held back:\n%s", &node.errs)
	}
	if code := node.end(syscall.SIGTERM); code != cli.ExitDone {
		t.Errorf("exit code %d after it was reloaded", code)
	}
}
