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
