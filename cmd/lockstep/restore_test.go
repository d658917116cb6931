package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockstep/cmd/lockstep/cli"
	"lockstep/txlog/testkit/wait"
)

// Restore, fork and backup verify work from the command line. A killed restore leaves nothing
// behind.
func TestBackupCommands(t *testing.T) {
	dir := t.TempDir()
	data := filepath.Join(dir, "cluster")
	_, info := startDev(t, "--nodes", "1", "--copies", "1", "--data", data, "--port", fmt.Sprint(freePort(t, 1)))
	at := []string{"--server", info.Nodes[0].HTTP}
	run := func(args ...string) string { return must(t, append(args, at...)...) }
	for _, owner := range []string{"alice", "bob"} {
		run("tx", "bank", "open", "id="+owner, "owner="+owner, "balance:=100")
	}
	run("tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30")
	backup := filepath.Join(dir, "bank.lockstep")
	run("replay", "export", "bank", "--out", backup)
	run("tx", "bank", "transfer", "from=alice", "to=bob", "amount:=30")
	if out := must(t, "backup", "verify", backup); !strings.Contains(out, "equal") {
		t.Errorf("verified:\n%s", out)
	}
	raw, err := os.ReadFile(backup)
	if err != nil {
		t.Fatal(err)
	}
	damaged := filepath.Join(dir, "damaged.lockstep")
	if err := os.WriteFile(damaged, append(bytes.Clone(raw[:len(raw)/2]), raw[len(raw)/2+1:]...), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{{"backup", "verify", "--quick", damaged}, append([]string{"restore", damaged, "--group", "copy"}, at...)} {
		if code, _, errs := outcome(t, args...); code != cli.ExitRefused || !strings.Contains(errs, "begins at byte") {
			t.Errorf("%v: %d %s", args, code, errs)
		}
	}

	// Kill the node after half of the upload.
	more, rest := io.Pipe()
	defer rest.Close()
	ended := make(chan error, 1)
	go func() {
		rs, err := http.Post("http://"+info.Nodes[0].HTTP+"/v1/groups/copy/restore", "", io.MultiReader(bytes.NewReader(raw[:len(raw)/2]), more))
		if err == nil {
			rs.Body.Close()
			err = fmt.Errorf("answered with %s", rs.Status)
		}
		ended <- err
	}()
	left := func() []string {
		found, _ := filepath.Glob(filepath.Join(data, "*", "restores", "*"))
		return found
	}
	wait.Until(t, "a restore is under way", func() ([]string, bool) { now := left(); return now, len(now) == 1 })
	if err := syscall.Kill(info.Nodes[0].PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	rest.Close()
	<-ended
	must(t, "dev", "restart", "n1", "--data", data)
	wait.Until(t, "the temporary files are gone", func() ([]string, bool) { now := left(); return now, len(now) == 0 })

	if out := run("restore", backup, "--group", "copy"); !strings.Contains(out, "copy, as bank was at revision") {
		t.Errorf("restored:\n%s", out)
	}
	run("group", "fork", "bank", "trial")
	for group, balance := range map[string]string{"bank": "40", "copy": "70", "trial": "40"} {
		if out := run("query", group, `{"steps": [{"get": {"table": "accounts", "key": ["'alice'"], "as": "a"}}], "return": "a.balance"}`); !strings.Contains(out, balance) {
			t.Errorf("in %s alice has %s, not %s", group, out, balance)
		}
	}
}
