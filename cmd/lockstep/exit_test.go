package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/txlog/testkit/ports"
)

// serveNode returns the command line of a single-node cluster.
func serveNode(t *testing.T, name, data string, more ...string) []string {
	t.Helper()
	line := []string{"serve", "--name", name, "--data", data, "--bootstrap"}
	for _, flag := range []string{"--http", "--raft"} {
		address, err := ports.TakeAddress()
		if err != nil {
			t.Fatal(err)
		}
		line = append(line, flag, address)
	}
	return append(line, more...)
}

// The exit code decides whether systemd restarts a node. A crash must lead to a restart.
func TestServeExitCodes(t *testing.T) {
	unit, err := os.ReadFile("../packaging/lockstep.service")
	if err != nil {
		t.Fatal(err)
	}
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
	raw, err := os.ReadFile(identity)
	if err == nil {
		err = json.Unmarshal(raw, &known)
	}
	if err != nil {
		t.Fatal(err)
	}
	known["format"] = 99
	if raw, err = json.Marshal(known); err == nil {
		err = os.WriteFile(identity, raw, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	if code, _, errs := outcome(t, serveNode(t, "n1", data)...); code != cli.ExitFinal || !strings.Contains(errs, "version that wrote it") {
		t.Errorf("the folder of a newer version: exit code %d\n%s", code, errs)
	}
	if code, _, errs := outcome(t, serveNode(t, "n1", data, "--raft-profile", "moon")...); code != cli.ExitUsage {
		t.Errorf("a wrong configuration: exit code %d\n%s", code, errs)
	}
}

func TestNodesThatCanNeverStart(t *testing.T) {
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
