package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// picky fails on every node but n3.
const picky = `#!/bin/sh
[ "$LOCKSTEP_NODE" = n3 ] && exec sleep 600
echo "no license for $LOCKSTEP_NODE"
exit 7
`

func TestTasksLeaveTheWrongNodes(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "picky")
	if err := os.WriteFile(script, []byte(picky), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LOCKSTEP_TASKS_COMMANDS", script)
	t.Setenv("LOCKSTEP_BACKUP_DIR", filepath.Join(dir, "backups"))
	_, info := startDev(t, "--port", fmt.Sprint(freePort(t, 3)), "--data", filepath.Join(dir, "data"))
	t.Setenv("LOCKSTEP_SERVER", addresses(info))
	shows := func(want string, args ...string) {
		t.Helper()
		wait.Until(t, "the output has "+want, func() (string, bool) {
			_, out, errs := outcome(t, args...)
			return out + errs, strings.Contains(lines(out), want)
		})
	}

	must(t, "task", "apply", "picky", "--group", "bank", "--", "picky")
	shows("the task failed there", "task", "get", "picky")
	shows("state running\nholder n3", "task", "get", "picky")
	shows("Output: no license for n", "status")

	// At least one of these handovers goes to the holder of backup.
	for _, primary := range []string{"n1", "n2", "n1"} {
		must(t, "group", "handover", "bank", "--to", primary)
		wait.Until(t, "a backup runs on a subscriber", func() (string, bool) {
			code, out, errs := outcome(t, "task", "run", "backup", "--group", "bank")
			return out + errs, code == 0 && strings.Contains(lines(out), "node n") && !strings.Contains(lines(out), "node "+primary)
		})
	}

	pattern := filepath.Join(dir, "backups", "bank-*")
	must(t, "restore", pattern, "--group", "bank-noon")
	shows("status done", "task", "run", "backup", "--group", "bank-noon")
	if code, out, errs := outcome(t, "restore", pattern, "--group", "again"); code != 0 || !strings.Contains(out, "as bank was") || !strings.Contains(errs, "bank-noon") {
		t.Errorf("exit code %d:\n%s%s", code, out, errs)
	}
}
