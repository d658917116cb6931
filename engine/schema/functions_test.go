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

// restoreInto drops the only table of a schema, and restores it into another one.
func restoreInto(t *testing.T, was, is string) (*schema.Schema, schema.Dropped, error) {
	t.Helper()
	old, _ := evolveNewest(t, nil, was)
	next, _ := evolveNewest(t, old, is)
	dropped, err := schema.DecodeDropped(schema.Drops(old, next, &lang.Tx{})[0].AppendBinary(nil))
	if err != nil {
		t.Fatal(err)
	}
	doc, layout, err := next.Restore(&dropped, "")
	if err == nil {
		next, err = schema.Load(doc, layout, next.Env)
	}
	return next, dropped, err
}

func TestARestoredTableHasNoUnverifiedCheck(t *testing.T) {
	const top, size = `top: {expr: 9}, `, `size: {params: {s: string}, expr: 0}, `
	const table = `
tables:
  t:
    key: [s]
    columns: {s: {type: string}}
    checks:
      - {expr: "row.s != ''", code: plain}
      - {expr: "row.s.size() < top()", code: top}
      - {expr: "size(row.s) == 0", code: size}
      - {expr: "row.s != 'x'", code: message, message: "string(top())"}`
	for _, c := range []struct{ was, is, want string }{
		{top + size, top + size, "plain top size message"},
		{top + size, "top: {expr: 0}, " + size, "plain size message"},
		{top + size, size, "plain size"},
		{top + size, top, "plain top message"},
		{top, top + size, "plain top message"},
	} {
		restored, dropped, err := restoreInto(t, "functions: {"+c.was+"}"+table, "functions: {"+c.is+"}")
		if err != nil {
			t.Errorf("with %s: %v", c.is, err)
			continue
		}
		var codes []string
		for _, k := range restored.Table("t").Checks {
			codes = append(codes, k.Code)
		}
		if got := strings.Join(codes, " "); got != c.want || dropped.LosesChecks(restored) != (c.was != c.is) {
			t.Errorf("from %s to %s: got the checks %s, want %s", c.was, c.is, got, c.want)
		}
	}
}

func TestARestoreNamesWhatADefaultLacks(t *testing.T) {
	for _, is := range []string{"{}", "tables: {t: {key: [id], columns: {id: {type: int}, m: {type: int, from: \"1\"}}}}"} {
		if _, _, err := restoreInto(t, usersOfFunctions, is); err == nil || !strings.Contains(err.Error(), "default of n") || !strings.Contains(err.Error(), "top") {
			t.Errorf("into %s: got %v, want a refusal that names the column and the function", is, err)
		}
	}
}

func TestFiltersDoNotSeeFunctions(t *testing.T) {
	s, _ := evolveNewest(t, nil, usersOfFunctions)
	if _, err := s.Topic("events").CompileFilter(s.Env, "value > top()"); err == nil || !strings.Contains(err.Error(), "known only in it") {
		t.Errorf("got %v, want a refusal with its reason", err)
	}
}
