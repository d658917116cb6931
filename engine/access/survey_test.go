package access_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestSurveyOfRoles(t *testing.T) {
	s, env := topicSchema(t)
	for rules, want := range map[string]string{
		"read: [a]": "table a read always",
		"write: [{table: a, when: 'row.id > 1'}]": "table a read sometimes, table a write sometimes, table a delete sometimes",
		"read: ['*']":                        "table a read always, topic a read always, topic b read always",
		"consume: [{topic: b, consumer: c}]": "topic b consume sometimes",
		"consume: [b]\nemit: [a]":            "topic a append always, topic b read always, topic b consume always",
		"read: [gone]":                       "void",
	} {
		survey := access.NewJudge(&access.Table{On: true, Roles: []string{"role: r\n" + rules}}, s, env, true).Survey([]string{"r", access.Operator})
		var got []string
		for _, p := range survey.Permits {
			if p.Extent != access.Never {
				got = append(got, fmt.Sprintf("%s %s %s %s", p.Kind, p.Name, p.Action, p.Extent))
			}
		}
		if survey.Void != nil {
			got = append(got, "void")
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("%s permits %q, want %s", rules, got, want)
		}
	}
}

func TestSurveyAgreesWithTheJudge(t *testing.T) {
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.ApplicationsVersion)
	}
	if err != nil {
		t.Fatal(err)
	}
	doc, _ := schema.Parse([]byte(`tables:
  a: {key: [id], columns: {id: {type: int}}}
  b: {key: [id], columns: {id: {type: int}, a: {type: int, references: a, on_delete: cascade}}}`))
	s, _, problems := program.Build(nil, doc, env)
	if problems != nil {
		t.Fatal(problems)
	}
	who := access.Who{Name: "ann", Token: "1"}
	for _, c := range []struct {
		role, rules, emits string
		deletes            access.Extent
	}{
		{"r", "write: [a]\nemit: [mail]", "mail", access.Never},
		{"r", "write: [a, {table: b, when: 'row.id > 1'}]", "", access.Sometimes},
		{"r", "write: [a, b]\nfiles: {read: ['*']}", "", access.Always},
		{access.Reader, "read: [a]", "", access.Never},
		{access.Admin, "read: [a]", "*", access.Always},
	} {
		roles := []string{c.role}
		j := access.NewJudge(&access.Table{On: true, Roles: []string{"role: r\n" + c.rules}, Callers: []access.Caller{{ID: "1", Name: "ann", Roles: roles}}}, s, env, true)
		got := j.Survey(roles)
		if !slices.Contains(got.Permits, access.Permit{Kind: "table", Name: "a", Action: "delete", Extent: c.deletes}) || strings.Join(got.Emits, ",") != c.emits {
			t.Errorf("%v: the survey is %v", c, got)
		}
		if reserved := j.Reserves(who, access.Versions); reserved != (got.Reserved == access.Versions) {
			t.Errorf("%v: the survey reserves %q, the judge says %t", c, got.Reserved, reserved)
		}
	}
}
