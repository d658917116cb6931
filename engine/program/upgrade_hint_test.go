package program_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestAnOlderLanguageSaysHowToUpgrade(t *testing.T) {
	env, err := newEnv(t).At(lang.TimersVersion)
	if err != nil {
		t.Fatal(err)
	}
	column := func(text string) string { return "tables: {t: {key: [id], columns: {id: {" + text + "}}}}" }
	procedure := func(text string) string { return "procedures: {p: {" + text + "}}\n" }
	for src, want := range map[string]bool{
		column("type: date"):                true,
		column("type: int, sequence: true"): true,
		column("type: int, references: t"):  true,
		column("type: int, private: true"):  false,
		procedure("private: true"):          true,
		procedure("parts: false"):           true,
		procedure("params: {a: decimal}"):   true,
		procedure("return: decimal(1)"):     true,
		procedure("return: money(1)"):       false,
		"functions: {}":                     true,

		procedure("return: tx.now.getHours('UTC')"):                     true,
		procedure("steps: [{call: {procedure: p}}]"):                    true,
		procedure("steps: [{expect_task: {task_expr: a, epoch: 1}}]"):   true,
		procedure("") + "schedules: {s: {every: 1h, call: p, over: t}}": true,
	} {
		doc, problems := schema.Parse([]byte(src))
		if problems != nil {
			t.Fatal(src, problems)
		}
		_, _, problems = program.Build(nil, doc, env)
		schema.HintLanguage(problems, env.Version())
		schema.HintFormat(problems, 6)
		if got := strings.Contains(fmt.Sprint(problems), "--language 7. Before that, run: lockstep cluster format 7"); got != want {
			t.Errorf("%s: got %v, want advice: %t", src, problems, want)
		}
	}
}

func TestRunAsNamesItsLanguage(t *testing.T) {
	env, err := newEnv(t).At(lang.ApplicationsVersion)
	doc, problems := schema.Parse([]byte("procedures: {p: {steps: [{later: {id: tx.id, in: 1s, call: p, run_as: caller}}]}}"))
	if err != nil || problems != nil {
		t.Fatal(err, problems)
	}
	_, _, problems = program.Build(nil, doc, env)
	if schema.HintLanguage(problems, env.Version()); !strings.Contains(fmt.Sprint(problems), "--language 8") {
		t.Errorf("got %v", problems)
	}
}

func TestSharedNamesItsLanguage(t *testing.T) {
	for _, body := range []string{"later p() in 1s id 'a' shared", "forget 'a' shared"} {
		env, err := newEnv(t).At(lang.TenantsVersion)
		doc, problems := schema.Parse([]byte(`procedures: {p: {body: "` + body + `"}}`))
		if err != nil || problems != nil {
			t.Fatal(err, problems)
		}
		_, _, problems = program.Build(nil, doc, env)
		if schema.HintLanguage(problems, env.Version()); !strings.Contains(fmt.Sprint(problems), "--language 10") {
			t.Errorf("%s: got %v", body, problems)
		}
	}
}
