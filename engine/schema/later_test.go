package schema_test

import (
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

func TestNamesInLaterSchemas(t *testing.T) {
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.EvolutionVersion)
	}
	if err != nil {
		t.Fatal(err)
	}
	const id = "key: [id], columns: {id: {type: int}"
	var first, last *schema.Schema
	for i, step := range []struct {
		tables, procedures, reused string
		same                       bool
	}{
		{"t: {" + id + ", a: {type: int}}}", "p: {return: 1}", "", true},
		{"u: {renamed_from: t, " + id + ", b: {type: int, renamed_from: a}}}", "q: {return: 1, renamed_from: p}", "", true},
		{"u: {" + id + ", b: {type: int}}}", "q: {return: 2, renamed_from: p}", "", false},
		{"u: {" + id + ", b: {type: int}, a: {type: int, default: 0}}}", "q: {return: 1}", "t.a", false},
		{"u: {" + id + "}}, t: {" + id + "}}", "", "t", false},
		{"u: {" + id + ", a: {type: int, default: 0}}}", "", "t.a", false},
		{"u: {" + id + "}}", "", "", false},
		{"v: {" + id + "}}", "", "", false},
		{"t: {" + id + "}}", "", "t", false},
	} {
		doc, problems := schema.Parse([]byte("tables: {" + step.tables + "}\nprocedures: {" + step.procedures + "}"))
		if problems == nil {
			last, _, problems = schema.Evolve(last, doc, env, &lang.Tx{})
		}
		if problems != nil {
			t.Fatal(i, problems)
		}
		if first == nil {
			first = last
		}
		if reused, same := first.ReusedName(last, "t"), first.SameProcedure(last, "p"); reused != step.reused || same != step.same {
			t.Errorf("step %d: got %q and %t, want %q and %t", i, reused, same, step.reused, step.same)
		}
	}
}

// A stored schema has sorted fields, and the user's file doesn't.
func TestPlanIgnoresTheOrderOfFields(t *testing.T) {
	file, _ := schema.Parse([]byte("procedures: {p: {steps: [], return: 1}}"))
	stored, _ := schema.Parse(file.Canonical())
	if plan := schema.PlanOf(&schema.Schema{Doc: stored}, &schema.Schema{Doc: file}); len(plan.Changes) > 0 {
		t.Errorf("got the changes %v, want none", plan.Changes)
	}
}
