package main

import (
	"bytes"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

const clinicSchema = `
tables:
  visits:
    key: [id]
    columns: {who: {type: string}, id: {type: int}, note: {type: string}, fee: {type: int}}
  salaries: {key: [id], columns: {id: {type: int}, bonus: {type: int}}}
  beds: {key: [ward, bed], columns: {ward: {type: string}, bed: {type: int}}}
topics: {arrivals: {value: string}, layoffs: {value: string}}
schedules:
  rounds: {cron: "0 0 1 1 *", call: check, over: beds}
procedures:
  admit:
    params: {who: string, id: int, note: string}
    steps:
      - insert: {table: visits, row: {who: params.who, id: params.id, note: params.note, fee: 1234567}}
      - get: {table: visits, key: [params.id], as: v}
    return: v
  dismiss: {steps: [{let: {a: 1}}]}
  check: {params: {bed: int, ward: string}, steps: [{require: {expr: "params.bed < 0", code: empty}}]}
`

const nurseRole = `
role: nurse
group: clinic
call: [{procedure: admit}]
read: [{table: visits}, {topic: arrivals}]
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

// shows is like says, on a terminal.
func shows(t *testing.T, line string, want ...string) {
	t.Helper()
	_, shown := typed(t, "", strings.Split(line, "|")...)
	wantParts(t, shown, want...)
}

func TestOutputForPeople(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"schema.yaml": clinicSchema, "nurse.yaml": nurseRole, "visits.csv": "id\n7\n"} {
		writeFileIn(t, dir, name, text)
	}
	info := startOneNode(t, "--group", "clinic", "--schema", filepath.Join(dir, "schema.yaml"))
	t.Setenv("LOCKSTEP_SERVER", addresses(info))
	t.Run("order", checkSchemaOrder)
	t.Run("terminal", checkNarrowTerminal)
	t.Run("pipes", checkPipes)
	t.Run("calls", checkOrderOfCalls)
	t.Run("replay", func(t *testing.T) { checkOrderOfRehearsal(t, dir) })
	t.Run("names", func(t *testing.T) { checkClosestNames(t, dir) })
	t.Run("follow-ups", func(t *testing.T) { checkFollowUps(t, dir) })
	t.Run("rights", checkHiddenNames) // it turns authentication on
}

const allVisits = `query|clinic|{"steps": [{"scan": {"table": "visits", "as": "all"}}], "return": "all"}`

func checkSchemaOrder(t *testing.T) {
	const row = `{"id":1,"who":"Ann","note":"a cough that has lasted for three weeks","fee":1234567`
	shows(t, "tx|clinic|admit|who=Ann|id:=1|note=a cough that has lasted for three weeks", row)
	shows(t, "changes|clinic|--from=0|--once", row)
	shows(t, "tx|clinic|admit|who=Bo|id:=2|note=x|--dry-run|--trace", `id: 2, who: "Bo", note: "x", fee: 1234567`, `v = {"id":2,"who":"Bo"`)
	shows(t, allVisits, "ID  WHO  NOTE")
	says(t, "sql|clinic|.schema visits", "id int not null,\n  who string")
	says(t, "schema|get|clinic", "id int, who string, note string, fee int", "who string, id int, note string")
	says(t, "tx|clinic|admit|who=Bo|id:=2|note=x|age:=3", "params are who, id, note")
	if got := says(t, "tx|clinic|admit", `"note"`); strings.Index(got, `"who"`) > strings.Index(got, `"id"`) {
		t.Errorf("missing params are not in the schema's order: %s", got)
	}
	says(t, `tx|clinic|{"steps": [{"insert": {"table": "visits", "row": {"age": 3}}}]}`, "columns are id, who, note, fee")
}

// checkPipes has the texts of the releases, which scripts may compare or cut into columns.
func checkPipes(t *testing.T) {
	const row = `"fee":1234567,"id":2,"note":"x","who":"Bo"}`
	says(t, "tx|clinic|admit|who=Bo|id:=2|note=x|--id=bo", row)
	says(t, "tx|clinic|--outcome=bo", row)
	says(t, "changes|clinic|--from=0|--once", row)
	says(t, allVisits, "_REVISION  FEE      ID  NOTE")
	says(t, allVisits+"|-ojson", row)
	says(t, "sql|clinic|select * from visits", "WHO  ID  NOTE")
	says(t, "sql|clinic|select * from visits|-ocsv", "who,id,note,fee")
	says(t, "sql|clinic|select * from visits|-ojson", `["Ann",1,"a cough`)
	says(t, "tx|clinic|admit|who=Bo|id:=2|note=x|age:=3|-ojson", "params are id, note, who")
	must(t, "tx", "clinic", `{"steps": [{"later": {"call": "admit", "id": "'cy'", "in": "100h", "params": {"who": "'Cy'", "id": 3, "note": "'x'"}}}]}`)
	says(t, "later|get|clinic|cy", `{"id":3,"note":"x","who":"Cy"}`)
	shows(t, "later|get|clinic|cy", `{"who":"Cy","id":3,"note":"x"}`)
}

// A row that a schedule has set aside is shown by its key, whatever the order of the procedure's params.
func checkOrderOfCalls(t *testing.T) {
	must(t, "tx", "clinic", `{"steps": [{"insert": {"table": "beds", "row": {"ward": "'a'", "bed": 4}}}]}`)
	must(t, "schedule", "run", "clinic", "rounds")
	var id string
	wait.Until(t, "the row is set aside", func() (string, bool) {
		list := says(t, "later|list|clinic")
		id = regexp.MustCompile(`rounds:\S+`).FindString(list)
		return list, id != ""
	})
	says(t, "later|list|clinic", `check for {"bed":4,"ward":"a"}`)
	shows(t, "later|list|clinic", `check for {"ward":"a","bed":4}`)
	shows(t, "later|get|clinic|"+id, `{"ward":"a","bed":4}`)
}

func checkOrderOfRehearsal(t *testing.T, dir string) {
	file := filepath.Join(dir, "clinic.lockstep")
	must(t, "replay", "export", "clinic", "--out", file)
	other := writeFileIn(t, dir, "other.yaml", strings.Replace(clinicSchema, "note: params.note, fee: 1234567", `note: "'y'", fee: 5`, 1))
	_, piped, _ := outcome(t, "replay", file, "--schema", other)
	wantParts(t, piped, `params  {"id":2,"note":"x","who":"Bo"}`, `"fee":5,"id":2,"note":"y","who":"Bo"}`)
	shows(t, "replay|"+file+"|--schema|"+other, `params  {"who":"Bo","id":2,"note":"x"}`, `committed {"id":2,"who":"Bo"`, `~ visits [2] note "x" → "y", fee 1234567 → 5`)
}

func checkNarrowTerminal(t *testing.T) {
	shown := func(args ...string) string {
		return onTerminal(t, 40, "select * from visits; select * from visits;", append([]string{"sql", "clinic"}, args...)...)
	}
	if got := shown(); strings.Count(got, "Ann  1   a cough that has …  1234567") != 2 || strings.Count(got, "--wide shows everything") != 1 {
		t.Errorf("on 40 columns:\n%s", got)
	}
	if got := shown("--wide"); !strings.Contains(got, "for three weeks  1234567") || strings.Contains(got, "--wide") {
		t.Errorf("with --wide:\n%s", got)
	}
}
