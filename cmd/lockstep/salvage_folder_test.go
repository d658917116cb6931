package main

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestSlowAStoppedNodesFolderIsSalvaged(t *testing.T) {
	t.Parallel()
	n := usedFolder(t)
	wantText := func(got, want string) {
		t.Helper()
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
	n.start()
	n.serves("g")
	n.run("tx", "g", "note", "id=unflushed", "text=x", "more=y")
	n.end(syscall.SIGKILL)

	group := filepath.Join(t.TempDir(), "group.lockstep")
	catalog := filepath.Join(t.TempDir(), "system.lockstep")
	wantText(must(t, "group", "salvage", "--data", n.data), "system")
	wantText(must(t, "group", "salvage", "g", "--data", n.data, "--out", group), `insert notes ["unflushed"]`)
	must(t, "group", "salvage", "system", "--data", n.data, "--out", catalog)

	n.start()
	n.serves("g")
	n.run("restore", group, "--group", "found")
	wantText(n.run("sql", "found", "select id from notes where id = 'unflushed'"), "unflushed")
	n.run("restore", catalog, "--group", "system-lost")
	wantText(n.run("sql", "system-lost", "select time, action, target, status from audit"), "200")
	n.end(syscall.SIGTERM)

	if err := os.RemoveAll(filepath.Join(n.data, "raft")); err != nil {
		t.Fatal(err)
	}
	wantText(must(t, "group", "salvage", "g", "--data", n.data, "--limit", "1"), "later transactions may be missing")
}
