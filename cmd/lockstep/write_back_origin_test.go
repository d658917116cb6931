package main

import (
	"os/exec"
	"strings"
	"testing"
)

// Two clusters have a group of one name, and each has its own customer 1.
func TestSlowWriteBackFromAnotherCluster(t *testing.T) {
	t.Parallel()
	dir, server := t.TempDir(), ""
	run := func(input, args string, code int) string {
		cmd := exec.CommandContext(t.Context(), "lockstep", append(strings.Fields(args), "--server", server)...)
		cmd.Stdin, cmd.Dir = strings.NewReader(input), dir
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code {
			t.Fatalf("%s: %v: %s", args, err, out)
		}
		return string(out)
	}
	for _, name := range []string{"carol", "dave"} {
		info := startOneNode(t)
		server = addresses(info)
		run("", "group create g --copies 1", 0)
		run(`tables: {customers: {key: [id], columns: {id: {type: int, sequence: true}, name: {type: string}}},
  invoices: {key: [id], columns: {id: {type: string}, customer: {type: int, references: customers}}}}`, "schema apply g -", 0)
		run("name\n"+name+"\n", "import g customers -", 0)
		run("id,customer\n"+name+",1\n", "import g invoices -", 0)
		run("", "replay export g --from-now --out "+name, 0)
	}
	run("", "restore carol --group other", 0)
	if out := run("", "group write-back other --to g", 1); !strings.Contains(out, "it refers to the parent customers [1]") {
		t.Error(out)
	}
}
