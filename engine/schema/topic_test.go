package schema_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

func withTopics(t testing.TB, old *schema.Schema, topics string) (*schema.Schema, *lang.Env) {
	t.Helper()
	env, err := lang.NewEnv()
	if err == nil {
		env, err = env.At(lang.ServicesVersion)
	}
	if err != nil {
		t.Fatal(err)
	}
	var s *schema.Schema
	doc, problems := schema.Parse([]byte("topics: {" + topics + "}"))
	if problems == nil {
		s, _, problems = schema.Evolve(old, doc, env, &lang.Tx{})
	}
	if problems != nil {
		t.Fatal(problems)
	}
	if s, err = schema.Load(doc.Canonical(), s.Layout.AppendBinary(nil), env); err != nil {
		t.Fatal(err)
	}
	return s, env
}

func TestNumbersOfTopicsAreNeverReused(t *testing.T) {
	var old *schema.Schema
	for _, step := range []struct{ topics, want string }{
		{"b: {value: {x: int}}", "[{b 1}] adds [topics.b] changes [] loses 0 []"},
		{"a: {}, b: {value: {x: int, 'y?': int}, retain: {age: 1h}}", "[{a 2} {b 1}] adds [topics.a] changes [topics.b.retain topics.b.value] loses 0 []"},
		{"", "[] adds [] changes [] loses 2 [2 1]"},
		{"b: {value: int}", "[{b 3}] adds [topics.b] changes [] loses 0 []"},
	} {
		next, _ := withTopics(t, old, step.topics)
		plan := schema.PlanOf(old, next)
		got := fmt.Sprint(next.Layout.Topics, " adds ", plan.Adds, " changes ", plan.Changes, " loses ", len(plan.Lost), schema.Difference(old, next).DroppedTopics)
		if got != step.want {
			t.Errorf("%s: got %s, want %s", step.topics, got, step.want)
		}
		old = next
	}
}

func TestRetention(t *testing.T) {
	const week = 7 * 24 * 3600 * 1000
	s, _ := withTopics(t, nil, "plain: {max_size: 1000}, age: {retain: {age: 7d}}, size: {retain: {size: 1.5KiB}}, none: {retain: {age: 0s}}")
	for _, c := range []struct {
		topic      string
		age, newer int64
		stays      bool
	}{
		{"plain", week - 1, 499, true}, {"plain", week, 0, false}, {"plain", 0, 500, false},
		{"age", week - 1, 1 << 40, true}, {"size", 9 * week, 1535, true}, {"size", 0, 1536, false}, {"none", 1, 0, false},
	} {
		if got := s.Topic(c.topic).Retains(c.age, c.newer); got != c.stays {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}

const messageTypes = "typed: {value: {n: int, 'at?': timestamp}}, any: {}"

func TestNormalize(t *testing.T) {
	s, _ := withTopics(t, nil, messageTypes)
	for raw, want := range map[string]string{
		` {"n": "7"} `:     `{"at":null,"n":7}`,
		`{"n": true}`:      "/n is a bool where an int is wanted",
		`{"n": 1, "n": 1}`: "/n is there twice",
		`{}`:               "/n is missing; it is an int",
		`{"n": 1} 2`:       " is followed by more text",
	} {
		got, problem := s.Topic("typed").Normalize(nil, []byte(raw))
		if problem != nil {
			got = []byte(problem.Pointer + " " + problem.Reason)
		}
		if string(got) != want {
			t.Errorf("%s: got %s, want %s", raw, got, want)
		}
	}
}

// Filters must be able to read every stored value.
func FuzzNormalize(f *testing.F) {
	s, _ := withTopics(f, nil, messageTypes)
	for _, raw := range []string{"", "1", `{"n": 9223372036854775807, "at": "2026-01-01T01:00:00+01:00"}`, `[1e300, "\u0000"]`} {
		f.Add([]byte(raw))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		for _, topic := range s.Topics {
			if stored, problem := topic.Normalize(nil, raw); problem == nil {
				if _, problem := topic.Normalize(nil, stored); problem != nil {
					t.Fatalf("%q is stored as %q: %v", raw, stored, problem)
				}
			}
		}
	})
}

func TestFilters(t *testing.T) {
	s, env := withTopics(t, nil, messageTypes)
	if _, err := s.Topic("typed").CompileFilter(env, "value.m > 1"); err == nil {
		t.Error("a filter with an unknown field compiles")
	}
	for _, c := range []struct {
		topic, filter  string
		matches, fails bool
	}{
		{"typed", "value.n == 0 && key == 'k'", true, false},
		{"typed", "value.n > 0", false, false},
		{"typed", "value.at > timestamp(0)", false, false},
		{"typed", "1 / value.n == 1", false, true},
		{"any", "value.m == 1", false, false},
		{"any", "value.n", false, true},
	} {
		filter, err := s.Topic(c.topic).CompileFilter(env, c.filter)
		if err != nil {
			t.Fatal(err)
		}
		if matches, fault := filter.Matches("k", []byte(`{"n":0}`), &lang.Meter{Limit: 1000}); matches != c.matches || (fault != nil) != c.fails {
			t.Errorf("%+v: got %t, %v", c, matches, fault)
		}
	}
}

// Durations mean what they mean in Go, except that each part is rounded up.
func FuzzParseDuration(f *testing.F) {
	for _, text := range []string{"", "0", "010s", "1h30m", "1.5s", "0.1ms", "-1s", "999999999999999999h"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, ok := schema.ParseDuration(text)
		want, err := time.ParseDuration(text)
		if over := got - want.Milliseconds(); got < 0 || ok && err == nil && (over < 0 || over > int64(len(text))) {
			t.Fatalf("%q: got %dms, want %s", text, got, want)
		}
	})
}

func TestAFilterIsWarnedOnlyOfDecimals(t *testing.T) {
	s, env := withTopics(t, nil, messageTypes)
	env, _ = env.At(lang.TenantsVersion)
	filter, err := s.Topic("any").CompileFilter(env, "value.a == 1")
	if err != nil {
		t.Fatal(err)
	}
	for message, want := range map[string]bool{`{"a":1}`: true, `{"a":1.0}`: true, `{"a":"1"}`: false} {
		if matches, _ := filter.Matches("k", []byte(message), &lang.Meter{Limit: 1000}); matches != want {
			t.Errorf("%s: got %t", message, matches)
		}
	}
	if mistake := filter.Mistake(); !strings.Contains(mistake, "write decimal(…) around the number") {
		t.Errorf("got %q", mistake)
	}
}
