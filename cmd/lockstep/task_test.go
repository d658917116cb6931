package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// writesSchema has a row for each write of a task's holder.
const writesSchema = `
tables:
  writes:
    columns:
      id:     {type: int}
      epoch:  {type: int}
      reason: {type: string}
    key: [id]
`

// worker writes rows until it is fenced.
const worker = `#!/bin/sh
while lockstep tx "$LOCKSTEP_GROUP" --server "$LOCKSTEP_SERVER" --timeout 5s '{
  "steps": [
    {"expect_task": {"task": "write", "epoch": "params.epoch"}},
    {"insert": {"table": "writes", "row": {"id": "tx.revision", "epoch": "params.epoch", "reason": "params.reason"}}}],
  "params": {"epoch": '$LOCKSTEP_EPOCH', "reason": "'$LOCKSTEP_REASON'"}}' > /dev/null
do :; done
exit 1
`

// write is a row of the table. Its key puts the rows in the order of the log.
type write struct {
	ID, Epoch int64
	Reason    string
}

// awaitWrite waits for a write with a higher epoch and returns it.
func awaitWrite(t *testing.T, cl *client.Client, above int64) write {
	t.Helper()
	type seen struct {
		Last write
		Task *client.Task
		Err  error
	}
	return wait.Until(t, fmt.Sprintf("somebody writes under an epoch above %d", above), func() (saw seen, is bool) {
		if all := allRows[write](t, cl, "bank", "writes"); len(all) > 0 {
			saw.Last = all[len(all)-1]
		}
		if saw.Last.Epoch > above {
			return saw, true
		}
		ctx, cancel := context.WithTimeout(context.Background(), patience)
		defer cancel()
		saw.Task, saw.Err = cl.Task(ctx, "", "write")
		return saw, false
	}).Last
}

// No write of an older epoch follows one of a newer epoch, even if the holder is killed, stopped
// or paused, or releases the task. Each holder learns why it got the task.
func TestSlowATaskMovesAndItsWritesAreInOrder(t *testing.T) {
	dir := t.TempDir()
	script, schema := filepath.Join(dir, "worker"), filepath.Join(dir, "schema.yaml")
	if err := os.WriteFile(script, []byte(worker), 0o700); err != nil {
		t.Fatal(err)
	}
	writeFile(t, schema, writesSchema)
	t.Setenv("LOCKSTEP_TASKS_COMMANDS", script)
	data := filepath.Join(dir, "data")
	_, info := startDev(t, "--port", fmt.Sprint(freePort(t, 3)), "--data", data, "--schema", schema)
	t.Setenv("LOCKSTEP_TASKS_COMMANDS", "")
	t.Setenv("LOCKSTEP_SERVER", addresses(info))
	cl := connect(t, addresses(info))
	pids := map[string]int{}
	for _, n := range info.Nodes {
		pids[n.Name] = n.PID
	}
	holder := func() string {
		task, err := cl.Task(t.Context(), "", "write")
		if err != nil {
			t.Fatal(err)
		}
		return task.Holder
	}
	restart := func(name string) {
		var again struct{ PID int }
		decode(t, must(t, "dev", "restart", name, "--data", data, "--json"), &again)
		pids[name] = again.PID
	}
	moved := func(above int64, reason string) write {
		t.Helper()
		w := awaitWrite(t, cl, above)
		if w.Reason != reason {
			t.Errorf("the holder of epoch %d got reason %s, want %s\n%s", w.Epoch, w.Reason, reason, must(t, "task", "get", "write"))
		}
		return w
	}
	// A command that no node allows is not run, and the user gets an error.
	if code, _, errs := outcome(t, "task", "apply", "other", "--group", "bank", "--wait", "--", "shutdown"); code != cli.ExitRefused || !strings.Contains(errs, "tasks.commands") {
		t.Errorf("a command that is not allowed: %d %s", code, errs)
	}
	must(t, "task", "delete", "other")
	must(t, "task", "apply", "write", "--group", "bank", "--wait", "--", "worker")
	w := moved(0, "normal")

	killCluster := holder()
	_ = syscall.Kill(pids[killCluster], syscall.SIGKILL)
	w = moved(w.Epoch, "recovery")
	restart(killCluster)

	must(t, "task", "release", "write", "--wait")
	w = moved(w.Epoch, "normal")

	stopped := holder()
	_ = syscall.Kill(pids[stopped], syscall.SIGTERM)
	w = moved(w.Epoch, "shutdown")
	gone(t, pids[stopped])
	restart(stopped)

	// A paused node has lost the task when it resumes.
	still := holder()
	_ = syscall.Kill(pids[still], syscall.SIGSTOP)
	w = moved(w.Epoch, "recovery")
	_ = syscall.Kill(pids[still], syscall.SIGCONT)

	last := int64(0)
	for _, w := range allRows[write](t, cl, "bank", "writes") {
		if w.Epoch < last {
			t.Errorf("revision %d is of epoch %d, after one of epoch %d", w.ID, w.Epoch, last)
		}
		last = w.Epoch
	}
	if code, _, errs := outcome(t, "tx", "bank", fmt.Sprintf(`{"steps": [{"expect_task": {"task": "write", "epoch": %d}}]}`, w.Epoch-1)); code != cli.ExitRefused || !strings.Contains(errs, "fenced") {
		t.Errorf("an old epoch: %d %s", code, errs)
	}
	must(t, "task", "delete", "write")
}

// picky fails on every node but n3.
const picky = `#!/bin/sh
[ "$LOCKSTEP_NODE" = n3 ] && exec sleep 600
echo "no license for $LOCKSTEP_NODE"
exit 7
`

func TestSlowTasksLeaveTheWrongNodes(t *testing.T) {
	dir := t.TempDir()
	script := filepath.Join(dir, "picky")
	if err := os.WriteFile(script, []byte(picky), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("LOCKSTEP_TASKS_COMMANDS", script)
	t.Setenv("LOCKSTEP_BACKUP_DIR", filepath.Join(dir, "backups"))
	t.Setenv("LOCKSTEP_BACKUP_CLUSTER", "never")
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
