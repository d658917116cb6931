package program_test

import (
	"fmt"
	"testing"
)

func TestResultTypeFitsBothBranches(t *testing.T) {
	const procedure = `
procedures:
  p:
    params: {c: bool}
    steps:
      - each:
          in: "[1, 2]"
          as: i
          do:
            - if: {expr: params.c, then: [{let: {m: %[1]q}}], else: [{let: {m: %[2]q}}]}
          collect: m
          into: all
    return: all
`
	env := newEnv(t)
	for _, c := range []struct{ then, otherwise, want string }{
		{"{'a':1}", "{'b':1}", "[map(string, int)]"},
		{"{'a':1}", "{'a':2}", "[{a: int}]"},
		{"[{'a':1}]", "[{'b':1}]", "[[map(string, int)]]"},
		{"{'a':1,'b':''}", "{'a':'','b':1}", "[map(string, json)]"},
		{"{'a':1,'l':[1]}", "{'a':1,'l':[]}", "[{a: int, l: [int]}]"},
	} {
		compiled := build(t, env, fmt.Sprintf(procedure, c.then, c.otherwise))
		if got := compiled.Signatures()[0].Result; got != c.want {
			t.Errorf("%s or %s, collected, is %s, want %s", c.then, c.otherwise, got, c.want)
		}
	}
}
