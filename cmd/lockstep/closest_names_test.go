package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/creack/pty"
)

// These are parts of TestOutputForPeople, which has their cluster.

func checkClosestNames(t *testing.T, dir string) {
	must(t, "role", "apply", filepath.Join(dir, "nurse.yaml"))
	must(t, "policy", "apply", writeFileIn(t, dir, "policy.yaml", "policy: anywhere\ntask: primary\n"))
	must(t, "consumer", "put", "clinic", "arrivals", "porters")
	must(t, "task", "apply", "laundry", "--group", "clinic")
	for line, want := range map[string]string{
		"sql|clinci|select 1":              "clinic? To list the groups: lockstep group list\n",
		"tx|clinic|admti":                  "admit? To see the schema: lockstep schema show clinic\n",
		"sql|clinic|select * from salarie": "salaries?",
		`query|clinic|{"steps": [{"scan": {"table": "visit", "as": "all"}}]}`: "visits?",
		`tx|clinic|{"steps": [{"call": {"procedure": "dismis"}}]}`:            "dismiss?",
		"changes|clinic|--tables=vists|--once":                                "visits?",
		"task|get|luandry":                                                    "laundry? To see what there is: lockstep task list\n",
		"task|logs|luandry|--group=clinic":                                    "laundry?",
		"policy|explain|primry|--group=clinic":                                "primary? To see what there is: lockstep task list\n",
		"policy|get|anywere":                                                  "anywhere?",
		"node|get|n11":                                                        "n1?",
		"group|handover|clinic|--to=m1":                                       "n1? To see what there is: lockstep node list\n",
		"role|get|nures":                                                      "nurse?",
		"token|create|rita|--role=raeder@clinic":                              "reader?",
		"topic|append|clinic|arivals|1":                                       "arrivals?",
		"consumer|get|clinic|arrivals|porter":                                 "porters?",
		"schedule|get|clinic|round":                                           "rounds?",
		"schedule|run|clinic|round":                                           "rounds?",
	} {
		says(t, line, "\nDid you mean "+want)
	}
	// These watch signals, so they need a process.
	rows := filepath.Join(dir, "visits.csv")
	for line, want := range map[string]string{
		"export|clinic|vists":         "visits?",
		"import|clinic|vists|" + rows: "visits? Add --create",
		"task|versions|luandry":       "laundry?",
	} {
		_, _, errs := outcome(t, strings.Split(line, "|")...)
		wantParts(t, errs, "\nDid you mean "+want)
	}
	// A task is no mirror, and a command that is repeated must not be led to delete something else.
	for _, line := range []string{"mirror|pause|luandry", "task|delete|luandry|--yes"} {
		saysNot(t, line, "Did you mean", "luandry")
	}

	p := &process{t: t, cmd: command(t, "import", "clinic", "vists", rows)}
	terminal, err := pty.Start(p.cmd)
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	defer p.end(syscall.SIGTERM)
	go io.Copy(&p.errs, terminal)
	p.errs.await(t, "[y/N]")
	wantParts(t, p.errs.String(), "Did you mean visits? ")
}

// A step with a misspelt table defines no name, but each use of that name is no further mistake.
func checkFollowUps(t *testing.T, dir string) {
	if got := says(t, strings.Replace(allVisits, "visits", "vists", 1), `no table "vists"`); strings.Contains(got, "unknown name") || strings.Contains(got, "more problem") {
		t.Error(got)
	}
	says(t, strings.Replace(allVisits, "visits", "vists", 1)+"|-ojson", "(and one more problem)", "unknown name all")
	says(t, `query|clinic|{"steps": [{"let": {"a": "b"}}, {"scan": {"table": "vists", "as": "all"}}], "return": "all"}`, "unknown name b", `no table "vists"`)
	says(t, "schema|check|"+writeFileIn(t, dir, "wrong.yaml", `
procedures:
  first: {steps: [{scan: {table: vists, as: all}}], return: all}
  second: {return: other}
`), "has 2 problems", `no table "vists"`, "unknown name other")
}

func checkHiddenNames(t *testing.T) {
	must(t, "group", "create", "payroll", "--copies", "1")
	must(t, "task", "apply", "payday", "--group", "payroll")
	admin := strings.TrimSpace(must(t, "auth", "enable"))
	says(t, "sql|clinic|select 1", "unauthenticated", "lockstep token create")
	says(t, "sql|clinci|select 1|--token-file="+pipeWith(t, admin), "Did you mean clinic?")
	says(t, "task|delete|laundry|--token-file="+pipeWith(t, admin), "task laundry was deleted") // its question needs the token too
	t.Setenv("LOCKSTEP_TOKEN", admin)
	reader := "|--token=" + strings.TrimSpace(must(t, "token", "create", "rita", "--role", "reader@clinic"))
	nurse := "|--token=" + strings.TrimSpace(must(t, "token", "create", "nina", "--role", "nurse"))
	const emit = `tx|clinic|{"steps": [{"emit": {"topic": "x", "key": "'k'", "value": "'v'"}}]}`
	says(t, "sql|clinci|select 1"+reader, "Did you mean clinic?")
	says(t, "sql|clinic|select * from visit"+nurse, "Did you mean visits?")
	says(t, "tx|clinic|admti"+nurse, "Did you mean admit?")
	says(t, emit+nurse, "topics are arrivals")
	for _, caller := range []string{reader, nurse} { // the advised command must work for this caller
		for _, line := range []string{"tx|clinic|admti", "tx|clinic|admit", "sql|clinic|select * from visit"} {
			if _, advised, ok := strings.Cut(says(t, line+caller), ": lockstep "); ok {
				must(t, append(strings.Fields(advised), caller[1:])...)
			}
		}
	}
	says(t, "tx|clinic|admti"+reader, "To see the schema: lockstep schema show clinic")
	says(t, "tx|clinic|admti"+nurse, "To see the schema: ask somebody with the role reader")
	for _, c := range []struct{ line, caller, hidden string }{
		{"sql|payrol|select 1", reader, "payroll"},
		{"task|get|paydy", reader, "payday"},
		{"tx|clinic|dismis", nurse, "dismiss"},
		{"sql|payrol|select 1", nurse, "payroll"},
		{"sql|clinic|select * from salarie", nurse, "salaries"},
		{"topic|append|clinic|layofs|1", nurse, "layoffs"},
		{"schedule|get|clinic|round", nurse, "rounds"},
		{"policy|get|anywere", nurse, "anywhere"},
		{emit, nurse, "layoffs"},
		{"changes|clinic|--once|--where=new.x > 1", nurse, "bonus"},
	} {
		says(t, c.line, c.hidden) // to an admin
		if got := says(t, c.line+c.caller, "lockstep: "); strings.Contains(got, c.hidden) {
			t.Errorf("the caller may not see %s: %s", c.hidden, got)
		}
	}
}

// pipeWith returns the name of a file that can be read only once, like a shell's <(…).
func pipeWith(t *testing.T, text string) string {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	defer w.Close()
	if _, err := w.WriteString(text); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("/dev/fd/", r.Fd())
}
