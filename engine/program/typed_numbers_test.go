package program_test

import (
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestErrorsShowValuesAsTheyWereTyped(t *testing.T) {
	for column, want := range map[string]string{
		"type: string, one_of: [010]":       "010 is not of type string",
		"type: string, one_of: [1.10]":      "1.10 is not of type string",
		"type: string, one_of: [True]":      "True is not of type string",
		"type: int, default: 2.500":         "the number 2.500 is not exactly",
		"type: int, default: 1,000":         "1,000 is two numbers",
		"type: int, one_of: [1,000, 2,000]": "2,000 is two numbers",
	} {
		s := newStory(t)
		got := s.schema("tables: {t: {key: [id], columns: {id: {type: int}, a: {" + column + "}}}}")
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s", column, got)
		}
	}
}

// reviewBody returns the warnings about the body of a procedure.
func reviewBody(t *testing.T, body string, find func(*program.Compiled) []schema.Problem) string {
	const others = `
tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int}, x: {type: double}}}}
procedures:
  q: {params: {n: int}, body: return params.n}
  p:
    body: |
      `
	doc, problems := schema.Parse([]byte(others + strings.ReplaceAll(body, "\n", "\n      ")))
	if problems != nil {
		t.Fatal(problems)
	}
	compiled, _, problems := program.Build(nil, doc, newStory(t).env) // the stored form has lost the digits
	if problems != nil {
		t.Fatal(problems)
	}
	var found strings.Builder
	for _, p := range find(compiled) {
		found.WriteString(p.Detail)
	}
	return found.String()
}

func TestAPointBetweenThousandsIsAMistake(t *testing.T) {
	for body, warns := range map[string]bool{
		"insert t {id: 1, n: 1.000, x: 1}": true,
		"update t[1] set n = 1.000":        true,
		"delete t[1.000]":                  true,
		"scan t limit 1.000 as a":          true,
		"call q(n: 1.000)":                 true,
		"later q(n: 1.000) in 1h id 'a'":   true,
		"scan t from [1.000] as a":         true,
		"update t[1] set x = 1.000":        false,
	} {
		if got := reviewBody(t, body, program.Mistakes); strings.Contains(got, "write 1000 or 1") != warns {
			t.Errorf("%s: got %q", body, got)
		}
	}
}

func TestALoopWithALimitIsCheckedLikeAScan(t *testing.T) {
	for _, use := range []string{"if r.n > 5: n = 1", "if r.n > 5: return 1", "n = r.n\n  break", "require r.n > 5 else small", "n = n + r.n"} {
		loop := reviewBody(t, "var n = 0\neach r in table t limit 3:\n  "+use+"\nreturn n", program.CutTotals)
		scan := reviewBody(t, "var n = 0\nscan t limit 3 as rows\neach r in rows:\n  "+use+"\nreturn n", program.CutTotals)
		if (loop == "") != (scan == "") {
			t.Errorf("%q: the loop gets %q, and the scan %q", use, loop, scan)
		}
	}
}

func newStory(t *testing.T) *story {
	s := &story{t: t, env: newEnv(t), state: newMemory()}
	s.language(lang.NewestVersion)
	return s
}
