package schema_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

const usersOfFunctions = `
functions:
  most: {params: {b: int, a: int}, expr: "b - a"}
  top: {expr: "most(9, 1)"}
topics: {events: {}}
procedures: {user: {return: "top()"}, quoter: {return: "'top()'"}, sizer: {return: "size('a')"}}
schedules: {often: {every: 1h, call: user, params: {n: "top()"}}}
tables:
  t:
    key: [id]
    columns: {id: {type: int}, n: {type: int, default: "top()"}, m: {type: int, from: "top()"}}
    checks: [{expr: "row.n <= top()", code: large}, {expr: "row.n > 0", code: small, message: "string(top())"}]
`

func evolveNewest(t *testing.T, old *schema.Schema, src string) (*schema.Schema, schema.Change) {
	t.Helper()
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.NewestVersion)
	}
	doc, problems := schema.Parse([]byte(src))
	if err != nil || problems != nil {
		t.Fatal(err, problems)
	}
	s, change, problems := schema.Evolve(old, doc, env, &lang.Tx{})
	if problems != nil {
		t.Fatal(problems)
	}
	return reload(t, s, env), change
}

func TestAChangedFunctionChangesItsUsers(t *testing.T) {
	old, _ := evolveNewest(t, nil, usersOfFunctions)
	const all = "[] [functions.most functions.top procedures.user schedules.often tables.t.checks[0] (large) tables.t.columns.n.default] 1 false look at t: check large\n"
	for _, c := range []struct{ was, is, want string }{
		{"b - a", "b + a", all},
		{"{b: int, a: int}", "{a: int, b: int}", all},
		{"{b: int, a: int}", "[{b: int}, {a: int}]", "[] [] 0 true "},
		{"functions:", "functions:\n  size: {params: {s: string}, expr: 0}", "[functions.size] [procedures.sizer] 0 true "},
	} {
		next, change := evolveNewest(t, old, strings.Replace(usersOfFunctions, c.was, c.is, 1))
		plan := schema.PlanOf(old, next)
		got := fmt.Sprint(plan.Adds, plan.Changes, len(plan.Warnings), old.SameProcedure(next, "user"), " ", effects(change))
		if got != c.want || change.Converts() {
			t.Errorf("%s: got %q, want %q and no conversion", c.is, got, c.want)
		}
	}
}

func TestARestoredTableHasNoUnverifiedCheck(t *testing.T) {
	old, _ := evolveNewest(t, nil, usersOfFunctions)
	next, _ := evolveNewest(t, old, "functions: {top: {expr: 0}}")
	dropped := &schema.Drops(old, next, &lang.Tx{})[0]
	doc, layout, err := next.Restore(dropped, "")
	if err == nil {
		next, err = schema.Load(doc, layout, next.Env)
	}
	if err != nil {
		t.Fatal(err)
	}
	if checks := next.Table("t").Checks; len(checks) != 1 || checks[0].Code != "small" || !dropped.LosesChecks(next) {
		t.Errorf("got the checks %v, want only small", checks)
	}
}

func TestFiltersDoNotSeeFunctions(t *testing.T) {
	s, _ := evolveNewest(t, nil, usersOfFunctions)
	if _, err := s.Topic("events").CompileFilter(s.Env, "value > top()"); err == nil || !strings.Contains(err.Error(), "known only in it") {
		t.Errorf("got %v, want a refusal with its reason", err)
	}
}
