package peers

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/bench/compare"
	"lockstep/bench/load"
)

// program creates a program that answers --version, so that Find finds it.
func program(t *testing.T, dir, name, says string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("#!/bin/sh\necho '"+says+"'\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	return path
}

// Find returns the peers whose programs are in PATH. It fails if a requested one is missing.
func TestPeersAreFoundWhereTheyAreInstalled(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	program(t, dir, "etcd", "etcd Version: 3.4.23")

	found, tuned, missing, err := Find(nil, "")
	if err != nil || len(found) == 0 || len(tuned) != 1 || len(found)+len(missing) != len(Names()) {
		t.Errorf("got %d peers, missing: %q, %v", len(found), missing, err)
	}
	if found, _, _, err = Find([]string{"etcd"}, ""); err != nil || len(found) != 1 {
		t.Errorf("etcd is installed, but got %d peers: %v", len(found), err)
	}
	if _, _, _, err = Find([]string{"etcd", "redis"}, ""); err == nil || !strings.Contains(err.Error(), "redis is not installed (Debian's package redis-server)") {
		t.Errorf("redis isn't installed: got %v", err)
	}
	if _, _, _, err = Find([]string{"oracle"}, ""); err == nil || !strings.Contains(err.Error(), "there are etcd, ") {
		t.Errorf("unknown peer: got %v", err)
	}
}

func TestVersions(t *testing.T) {
	dir := t.TempDir()
	for says, want := range map[string]string{
		"etcd Version: 3.4.23\nGit SHA: Not provided\nGo Version: go1.19.8": "3.4.23",
		"Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0":        "7.0.15",
		"postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)":              "15.18",
		"no idea": "",
	} {
		got, err := version(t.Context(), program(t, dir, "it", says))
		if got != want || (err == nil) != (want != "") {
			t.Errorf("version in %q: got %q, %v", says, got, err)
		}
	}
}

func TestVersionOnStandardError(t *testing.T) {
	for script, want := range map[string]string{
		"echo rqlited v8.36.1 linux amd64 go1.23.4 sqlite3.46.1 >&2":     "8.36.1",
		"echo rqlited 8 linux amd64 go1.23.4 sqlite3.46.1 >&2":           "8",
		"echo warning: libssl 1.1 is old >&2; echo etcd Version: 3.4.23": "3.4.23",
	} {
		path := filepath.Join(t.TempDir(), "peer")
		if err := os.WriteFile(path, []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
		if got, err := version(t.Context(), path); got != want {
			t.Errorf("%s: got %q, %v", script, got, err)
		}
	}
}

// No peer gets settings that are less durable than its defaults. Redis, whose defaults aren't
// durable, gets stricter ones.
func TestSettingsKeepWhatWasAcknowledged(t *testing.T) {
	for _, args := range append(etcdArguments([]int{1, 2, 3, 4, 5, 6}), postgresArguments("pg1", "/tmp", 1)) {
		for _, a := range args {
			if strings.Contains(a, "fsync") || strings.Contains(a, "synchronous_commit") {
				t.Errorf("the durability setting %s is changed", a)
			}
		}
	}
	first, second := redisArguments("redis1", 1, 1), redisArguments("redis2", 2, 1)
	for _, args := range [][]string{first, second} {
		if all := strings.Join(args, " "); !strings.Contains(all, "--appendonly yes --appendfsync always") {
			t.Errorf("got the redis arguments %s", all)
		}
	}
	if slices.Contains(first, "--replicaof") || !slices.Contains(second, "--replicaof") {
		t.Errorf("got the primary's arguments %q, a replica's %q", first, second)
	}
}

// Each installed peer does transfers correctly and leaves no files.
func TestSlowPeersMoveMoney(t *testing.T) {
	for _, name := range Names() {
		dir, err := os.MkdirTemp("", "lockstep-peers-")
		if err != nil {
			t.Fatal(err)
		}
		defer os.RemoveAll(dir)
		if err := os.Chmod(dir, 0o755); err != nil { // a peer may run as another user
			t.Fatal(err)
		}
		found, _, _, err := Find([]string{name}, dir)
		if err != nil {
			t.Run(name, func(t *testing.T) { t.Skip(err) })
			continue
		}
		if len(found) == 0 {
			continue // it has only topics
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*startTime)
		defer cancel()
		began := time.Now()
		p, err := found[0](ctx)
		if err != nil {
			t.Fatal(err)
		}
		moveMoney(ctx, t, p)
		if err := p.Close(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("%s left the files %v: %v", name, left, err)
		}
		t.Logf("%s %s ran for %v", name, p.About().Version, time.Since(began))
	}
}

func moveMoney(ctx context.Context, t *testing.T, p compare.Peer) {
	t.Helper()
	name := p.About().Name
	if err := p.Open(ctx, 3, 100); err != nil {
		t.Errorf("%s: opening accounts: %v", name, err)
		return
	}
	teller, err := p.Connect(ctx)
	if err != nil {
		t.Errorf("%s: connecting: %v", name, err)
		return
	}
	defer teller.Close()
	for _, one := range []struct {
		load.Transfer
		done bool
	}{
		{load.Transfer{From: 0, To: 1, Amount: 60}, true},
		{load.Transfer{From: 0, To: 2, Amount: 41}, false}, // 40 are left
		{load.Transfer{From: 2, To: 0, Amount: 100}, true},
		{load.Transfer{From: 2, To: 1, Amount: 1}, false},
	} {
		if done, err := teller.Transfer(ctx, one.Transfer); err != nil || done != one.done {
			t.Errorf("%s: %+v: done %v, %v", name, one.Transfer, done, err)
		}
	}
	if balances, err := p.Balances(ctx); err != nil || !slices.Equal(balances, []int64{140, 160, 0}) {
		t.Errorf("%s: got the balances %v: %v", name, balances, err)
	}
	read := func(accounts []int, want ...int64) {
		got := make([]int64, len(accounts))
		if err := teller.(compare.Reader).Read(ctx, accounts, got); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: reading %v: got %v, %v", name, accounts, got, err)
		}
	}
	read([]int{1}, 160)
	pipeliner, ok := teller.(compare.Pipeliner)
	if !ok {
		return
	}
	read([]int{1, 2, 0}, 160, 0, 140)
	// An overdraft, in the first or the second row of a transfer, undoes only that transfer.
	done, err := pipeliner.Pipeline(ctx, []load.Transfer{
		{From: 0, To: 2, Amount: 40}, {From: 2, To: 0, Amount: 41}, {From: 0, To: 1, Amount: 101}, {From: 1, To: 2, Amount: 10},
	})
	if err != nil || !slices.Equal(done, []bool{true, false, false, true}) {
		t.Errorf("%s: a pipeline: done %v, %v", name, done, err)
	}
	if balances, err := p.Balances(ctx); err != nil || !slices.Equal(balances, []int64{100, 150, 50}) {
		t.Errorf("%s: after a pipeline, got the balances %v: %v", name, balances, err)
	}
}
