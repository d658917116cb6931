package main

import (
	"path/filepath"
	"strings"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/node/datadir"
)

func TestOnlyClusterInitStartsWaitingNodes(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	http, raft := []string{freeAddress(t), freeAddress(t)}, []string{freeAddress(t), freeAddress(t)}
	start := func(i int, name string) *process {
		return begin(t, "serve", "--name", name, "--data", filepath.Join(dir, name), "--http", http[i], "--raft", raft[i], "--join", strings.Join(raft, ","))
	}
	data := filepath.Join(dir, "n1")
	initLine := func(timeout string) []string {
		return []string{"cluster", "init", "--data", data, "--server", http[0], "--timeout", timeout}
	}

	// A silent node may have the cluster that n1 has lost.
	start(0, "n1").errs.await(t, "waiting to join")
	code, _, errs := outcome(t, initLine("300ms")...)
	if code != cli.ExitUnavailable || !strings.Contains(errs, "has created no cluster") || datadir.IsInitOrdered(data) {
		t.Fatalf("while n2 is away: %d %s", code, errs)
	}

	start(1, "n2").errs.await(t, "run lockstep cluster init")
	token := strings.TrimSpace(must(t, initLine(patience.String())...))
	ready(t, http[1])
	if out := must(t, "auth", "status", "--server", http[1], "--token", token); !strings.Contains(out, "is on") || !strings.Contains(out, "You are admin") {
		t.Errorf("the printed token: %s", out)
	}
	if code, _, errs := outcome(t, initLine("10s")...); code != cli.ExitRefused || !strings.Contains(errs, "belongs to a cluster already") {
		t.Errorf("a second time: %d %s", code, errs)
	}

	// The remedy of that refusal.
	again := must(t, "auth", "enable", "--name", "root", "--server", http[0], "--token-file", filepath.Join(data, datadir.RecoveryFile))
	must(t, "token", "list", "--server", http[1], "--token", strings.TrimSpace(again))
}

// The new node listens on loopback, but advertises another name. The original was open, and had no admin.
func TestSlowARestoreTakesTheRecoveryTokenAndKeepsAuthentication(t *testing.T) {
	t.Parallel()
	original, _ := newNodes(t, nil, "n1")
	ready(t, original.servers)
	original.create("1")
	vault := t.TempDir()
	original.run("cluster", "backup", "--out", vault)

	data, address := t.TempDir(), freeAddress(t)
	begin(t, "serve", "--name", "m1", "--data", data, "--http", "m1.invalid:7400", "--http-listen", address, "--raft", freeAddress(t), "--insecure", "--bootstrap")
	ready(t, address)
	fresh := ledgers{t, address, ""}
	fresh.fails("recovery.token", "cluster", "restore", vault)
	code, out, errs := outcome(t, "cluster", "restore", vault, "--server", address, "--token-file", filepath.Join(data, datadir.RecoveryFile))
	_, printed, _ := strings.Cut(errs, "LOCKSTEP_TOKEN=")
	if code != 0 || !strings.Contains(out, "this cluster keeps it on") || printed == "" {
		t.Fatalf("the restore: %d %s %s", code, out, errs)
	}
	fresh.fails("unauthenticated", "sql", "eu", "select * from accounts")
	fresh.token = strings.Fields(printed)[0]
	fresh.run("sql", "eu", "select * from accounts")
}
