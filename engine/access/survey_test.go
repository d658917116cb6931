package access_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/access"
)

func TestSurveyOfRoles(t *testing.T) {
	s, env := topicSchema(t)
	for rules, want := range map[string]string{
		"read: [a]": "table a read always",
		"write: [{table: a, when: 'row.id > 1'}]": "table a read sometimes, table a write sometimes",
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
