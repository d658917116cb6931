package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/creack/pty"
)

const clinicSchema = `
tables:
  visits:
    key: [id]
    columns: {who: {type: string}, id: {type: int}, note: {type: string}, fee: {type: int}}
  salaries: {key: [id], columns: {id: {type: int}}}
procedures:
  admit:
    params: {who: string, id: int, note: string}
    steps:
      - insert: {table: visits, row: {who: params.who, id: params.id, note: params.note, fee: 1234567}}
      - get: {table: visits, key: [params.id], as: v}
    return: v
  dismiss: {steps: [{let: {a: 1}}]}
`

const nurseRole = `
role: nurse
group: clinic
call: [{procedure: admit}]
read: [{table: visits}]
`

// says runs a command line whose words are separated by |, and checks that its output has the texts.
func says(t *testing.T, line string, want ...string) string {
	t.Helper()
	var out bytes.Buffer
	execute(strings.Split(line, "|"), strings.NewReader(""), &out, &out)
	for _, text := range want {
		if !strings.Contains(out.String(), text) {
			t.Errorf("%s: want %q in\n%s", line, text, &out)
		}
	}
	return out.String()
}

func TestOutputForPeople(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"schema.yaml": clinicSchema, "nurse.yaml": nurseRole, "visits.csv": "id\n7\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	_, info := startDev(t, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)), "--nodes", "1", "--group", "clinic", "--schema", filepath.Join(dir, "schema.yaml"))
	t.Setenv("LOCKSTEP_SERVER", addresses(info))
	t.Run("order", checkSchemaOrder)
	t.Run("terminal", checkNarrowTerminal)
	t.Run("names", func(t *testing.T) { checkClosestNames(t, dir) })
}

func checkSchemaOrder(t *testing.T) {
	const row = `{"id":1,"who":"Ann","note":"a cough that has lasted for three weeks","fee":1234567`
	says(t, "tx|clinic|admit|who=Ann|id:=1|note=a cough that has lasted for three weeks", row)
	says(t, "changes|clinic|--from=0|--once", row)
	says(t, "tx|clinic|admit|who=Bo|id:=2|note=x|--dry-run|--trace", `id: 2, who: "Bo", note: "x", fee: 1234567`, `v = {"id":2,"who":"Bo"`)
	says(t, `query|clinic|{"steps": [{"scan": {"table": "visits", "as": "all"}}], "return": "all"}`, "ID  WHO  NOTE")
	says(t, "sql|clinic|.schema visits", "id int not null,\n  who string")
	says(t, "schema|get|clinic", "id int, who string, note string, fee int", "who string, id int, note string")
	says(t, "tx|clinic|admit|who=Bo|id:=2|note=x|age:=3", "params are who, id, note")
	if got := says(t, "tx|clinic|admit", `"note"`); strings.Index(got, `"who"`) > strings.Index(got, `"id"`) {
		t.Errorf("missing params are not in the schema's order: %s", got)
	}
	says(t, `tx|clinic|{"steps": [{"insert": {"table": "visits", "row": {"age": 3}}}]}`, "columns are id, who, note, fee")

	says(t, "sql|clinic|select * from visits", "ID  FEE      NOTE")
	says(t, "sql|clinic|select * from visits|-ocsv", "id,fee,note,who")
	says(t, "sql|clinic|select * from visits|-ojson", `[1,1234567,"a cough`)
	says(t, "tx|clinic|admit|who=Bo|id:=2|note=x|age:=3|-ojson", "params are id, note, who")
}

func checkNarrowTerminal(t *testing.T) {
	shown := func(args ...string) string {
		screen, terminal, err := pty.Open()
		if err != nil {
			t.Fatal(err)
		}
		defer screen.Close()
		if err := pty.Setsize(screen, &pty.Winsize{Rows: 24, Cols: 40}); err != nil {
			t.Fatal(err)
		}
		execute(append([]string{"sql", "clinic"}, args...), strings.NewReader("select * from visits; select * from visits;"), terminal, terminal)
		terminal.Close()
		text, _ := io.ReadAll(screen) // it ends with an error when the other side is closed
		return string(text)
	}
	if got := shown(); strings.Count(got, "1   Ann  a cough that has …  1234567") != 2 || strings.Count(got, "--wide shows everything") != 1 {
		t.Errorf("on 40 columns:\n%s", got)
	}
	if got := shown("--wide"); !strings.Contains(got, "for three weeks  1234567") || strings.Contains(got, "--wide") {
		t.Errorf("with --wide:\n%s", got)
	}
}

func checkClosestNames(t *testing.T, dir string) {
	says(t, "sql|clinci|select 1", "\nDid you mean clinic? To list the groups: lockstep group list\n")
	says(t, "tx|clinic|admti", "\nDid you mean admit? To see the schema: lockstep schema show clinic\n")
	says(t, "sql|clinic|select * from salarie", "Did you mean salaries?")
	says(t, `query|clinic|{"steps": [{"scan": {"table": "visit", "as": "all"}}]}`, "Did you mean visits?")
	says(t, "changes|clinic|--tables=vists|--once", "Did you mean visits?")
	for _, args := range [][]string{{"export", "clinic", "vists"}, {"import", "clinic", "vists", filepath.Join(dir, "visits.csv")}} {
		if _, _, errs := outcome(t, args...); !strings.Contains(errs, "Did you mean visits?") { // these watch signals, so they need a process
			t.Errorf("%s: %s", args[0], errs)
		}
	}

	must(t, "group", "create", "payroll", "--copies", "1")
	admin := strings.TrimSpace(must(t, "auth", "enable"))
	says(t, "sql|clinic|select 1", "unauthenticated", "lockstep token create")
	t.Setenv("LOCKSTEP_TOKEN", admin)
	must(t, "role", "apply", filepath.Join(dir, "nurse.yaml"))
	reader := "|--token=" + strings.TrimSpace(must(t, "token", "create", "rita", "--role", "reader@clinic"))
	nurse := "|--token=" + strings.TrimSpace(must(t, "token", "create", "nina", "--role", "nurse"))
	says(t, "sql|clinci|select 1"+reader, "Did you mean clinic?")
	says(t, "sql|clinic|select * from visit"+nurse, "Did you mean visits?")
	says(t, "tx|clinic|admti"+nurse, "Did you mean admit?")
	for line, hidden := range map[string]string{
		"sql|payrol|select 1" + reader:             "payroll",
		"tx|clinic|dismis" + nurse:                 "dismiss",
		"sql|payrol|select 1" + nurse:              "payroll",
		"sql|clinic|select * from salarie" + nurse: "salaries",
	} {
		if got := says(t, line, "lockstep: "); strings.Contains(got, hidden) {
			t.Errorf("the caller may not see %s: %s", hidden, got)
		}
	}
}
