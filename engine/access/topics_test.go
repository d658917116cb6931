package access_test

import (
	"strings"
	"testing"

	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func topicSchema(t *testing.T) (*program.Compiled, *lang.Env) {
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.ServicesVersion)
	}
	if err != nil {
		t.Fatal(err)
	}
	doc, _ := schema.Parse([]byte("topics: {a: {}, b: {}}\ntables: {a: {columns: {id: {type: int}}, key: [id]}}"))
	s, _, problems := program.Build(nil, doc, env)
	if problems != nil {
		t.Fatal(problems)
	}
	return s, env
}

func TestRightsForTopics(t *testing.T) {
	s, env := topicSchema(t)
	steps := []struct{ name, step string }{
		{"append", `{"emit": {"topic": "a", "value": 1}}`},
		{"undeclared", `{"emit": {"topic": "x", "value": 1}}`},
		{"ack-c", `{"ack": {"topic": "a", "consumer": "c", "receipt": "'r'"}}`},
		{"ack-a", `{"ack": {"topic": "a", "receipt": "'r'"}}`},
		{"ack-any", `{"ack": {"receipt": "'r'"}}`},
		{"table", `{"get": {"table": "a", "key": [1]}}`},
	}
	who := access.Who{Name: "ann", Token: "1"}
	read := program.Use{Topic: "a", Right: program.TopicRead}
	for rules, want := range map[string]string{
		"append: ['*']":                      "append knows",
		"emit: [a, x]":                       "append undeclared knows",
		"consume: [{topic: a, consumer: c}]": "ack-c knows",
		"consume: [{topic: a, consumer: d}]": "knows",
		"consume: [a]":                       "ack-c ack-a read knows",
		"consume: ['*']":                     "ack-c ack-a ack-any read knows",
		"read: [{topic: '*'}]":               "read knows",
		"read: [{topic: b}, a]":              "table",
		"read: ['*']":                        "table read knows",
		"append: [b]\nconsume: [b]":          "",
	} {
		j := access.NewJudge(&access.Table{
			On: true, Roles: []string{"role: r\n" + rules},
			Callers: []access.Caller{{ID: who.Token, Name: who.Name, Roles: []string{"r"}, ExpiresMillis: 10}},
		}, s, env, false)
		var may []string
		for _, c := range steps {
			typed, refusal := program.ParseTransaction([]byte(`{"steps": [`+c.step+`]}`), s)
			if refusal != nil {
				t.Fatal(refusal)
			}
			p, _ := s.Inline(typed.Source)
			if _, abort := j.Admit(&access.Request{Who: who, Program: p, Inline: true}); abort == nil {
				may = append(may, c.name)
			}
		}
		if j.MayTopic(who, 0, read) {
			may = append(may, "read")
		}
		if j.KnowsTopic(who, 0, "a") {
			may = append(may, "knows")
		}
		if got := strings.Join(may, " "); got != want {
			t.Errorf("%s: got %q, want %q", rules, got, want)
		}
		if j.MayTopic(who, 10, read) || j.KnowsTopic(who, 10, "a") {
			t.Errorf("%s: an expired token has rights", rules)
		}
	}
}

func TestRolesNeedTheLanguageAndTheTopic(t *testing.T) {
	s, env := topicSchema(t)
	for _, rules := range []string{"append: [x]", "consume: [x]", "consume: [{topic: x, consumer: c}]", "read: [{topic: x}]"} {
		src := []byte("role: r\n" + rules)
		if _, problems := access.ParseIn(lang.EvolutionVersion, src); len(problems) != 1 || !strings.Contains(problems[0].Detail, "--language 5") {
			t.Errorf("%s in version 4: %v", rules, problems)
		}
		r, _ := access.Parse(src)
		if problems := r.Check(s, env); len(problems) != 1 || !strings.Contains(problems[0].Detail, `no topic "x"`) {
			t.Errorf("%s: %v", rules, problems)
		}
	}
}
