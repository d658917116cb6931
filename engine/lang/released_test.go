package lang

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/value"
)

// The values in this file are those of a program built with Go 1.26.8. U+1FAE9 came with Unicode 16.

// A dropped table stores digests of meanings, and can only be restored if they match.
func TestTheMeaningOfAFunctionNeverChanges(t *testing.T) {
	env, err := testEnv(t).At(NewestVersion)
	if err != nil {
		t.Fatal(err)
	}
	env, _, problem := env.WithFunctions([]Definition{{Name: "f", Source: "'\U0001fae9'"}, {Name: "g", Source: "f()"}})
	if problem != nil {
		t.Fatal(problem)
	}
	if got := fmt.Sprintf("%.10x", env.Meaning("g")); got != "67201c597fbf58643ddb" {
		t.Errorf("got %s", got)
	}
}

func TestLongDoublesKeepTheirReleasedValues(t *testing.T) {
	s := newScene(t)
	digits := "1" + strings.Repeat("0", 900)
	long := digits + "e-900"
	for src, want := range map[string]string{
		long:                                 "1e-101",
		"-" + long:                           "-1e-101",
		digits + "e-500":                     "1e+299",
		"double('" + long + "')":             "1e-101",
		"// it's\n" + long:                   "1e-101",
		`r'\' == '' ? 0.0 : ` + long:         "1e-101",
		`'\'` + long + `'.endsWith('-900')`:  "true",
		`'''a'` + long + `'''.endsWith('0')`: "true",
	} {
		x, problem := s.env.Compile(src, s.scope, nil)
		if problem != nil {
			t.Errorf("%.20s: %s", src, problem.Message)
			continue
		}
		v, fault := x.Eval(s.frame)
		if got := string(value.AppendJSON(nil, v)); fault != nil || got != want {
			t.Errorf("%.20s: got %s, %v, want %s", src, got, fault, want)
		}
	}
}

func TestAConvertedSourceEscapesCharactersAfterUnicode15(t *testing.T) {
	parsed, problem := testEnv(t).parse("'é\U0001fae9'")
	if problem != nil {
		t.Fatal(problem)
	}
	if got := new(Converter).source(parsed.Expr()); got != `"é\U0001fae9"` {
		t.Errorf("got %s", got)
	}
}
