package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestDryRunsOfCommandsSayThatTheyWouldWait(t *testing.T) {
	t.Parallel()
	r := newWriteBackRig(t)
	r.tx(`{"delete": {"table": "tags", "key": [1]}}`)
	run := func(args, input, want string) {
		t.Helper()
		cmd := command(t, strings.Fields(args+" --server "+r.server)...)
		cmd.Stdin = strings.NewReader(input)
		if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), want) != 1 {
			t.Errorf("%s: want %q once, got %v:\n%s", args, want, err, out)
		}
	}
	run("schema apply live -", fmt.Sprintf(writeBackSchema, "")+"procedures: {nothing: {}}", "live:")
	run("schedule pause live", "", "paused")
	run("tx live --dry-run --file -", `{"steps": [{"later": {"call": "nothing", "id": "tx.id", "at": "tx.now"}}]}`, "until the group's timers are resumed")
	run("tx live --across - --id h", `{"hold": "5m", "parts": [{"group": "live", "steps": [{"scan": {"table": "tags", "count": true, "as": "n"}}]}]}`, "prepared")
	const rows, schema = "a transaction across groups holds rows of tags", "the schema can't change while"
	run("group write-back old --to live --tables tags --dry-run", "", rows)
	run("import live tags - --dry-run", "id\n7\n", rows)
	run("import live more - --create --dry-run", "id\n7\n", schema)
	run("schema apply live - --dry-run", fmt.Sprintf(writeBackSchema, ", age: {type: int, optional: true}"), schema)
}
