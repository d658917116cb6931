package main

import (
	"os/exec"
	"strings"
	"testing"
)

func TestSlowWriteBackKeepsDataAtHome(t *testing.T) {
	t.Parallel()
	server := addresses(startOneNode(t))
	run := func(input, args string, code int) string {
		cmd := exec.CommandContext(t.Context(), "lockstep", append(strings.Fields(args), "--server", server)...)
		cmd.Stdin = strings.NewReader(input)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code {
			t.Fatalf("%s: %v: %s", args, err, out)
		}
		return string(out)
	}
	for _, group := range []string{"bound", "free"} {
		run("", "group create "+group+" --copies 1", 0)
		run(`tables: {notes: {key: [id], columns: {id: {type: string}}}}`, "schema apply "+group+" -", 0)
	}
	run("id\nsecret\n", "import bound notes -", 0)
	run("", "policy apply "+tempFile(t, "home.yaml", `{policy: home, task: copy, groups: "group.name == 'bound'", require: ["node.name == 'n1'"]}`), 0)
	if out := run("", "group write-back bound --to free", 1); !strings.Contains(out, "the policy home requires") {
		t.Error(out)
	}
	run("", "group write-back free --to bound", 0)
	run("", "group label bound lockstep_shares_with=free --lifts=allow", 0)
	run("", "group write-back bound --to free", 0)
}
