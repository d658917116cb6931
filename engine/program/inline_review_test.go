package program_test

import (
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestMisleadingStepsAreRefusedOnlyBeforeTheLog(t *testing.T) {
	doc, _ := schema.Parse([]byte(`
tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int}, state: {type: string, optional: true, one_of: [paid]}}}}
topics: {orders: {value: {items: [{sku: string, "qty?": int}]}}}`))
	c, _, _ := program.Build(nil, doc, newStory(t).env)
	if _, refused := c.Inline([]byte(`{"return":"500 -- 450","steps":[],"types":{}}`)); refused != nil {
		t.Fatalf("a logged program is refused: %v", refused)
	}
	for request, want := range map[string]string{
		`{"steps": [], "return": "500 -- 450"}`:     "/return: -- begins no comment",
		`{"steps": [], "return": "5 // why\r+ 1"}`:  "/return: this comment goes on",
		`{"body": "return ‘a’"}`:                    "line 1, column 8 of the body: ‘ (U+2018) is a curly quote",
		`{"body": "let id = 'a'\nreturn {id: id}"}`: "line 2, column 9 of the body: this key is the value of id",

		`{"body": "let a = 8\nreturn a // 2"}`:         "line 2, column 8 of the body: // begins a comment",
		`{"body": "update t[1] set n = 7 \/\/ 2.5"}`:   "line 1, column 21 of the body: // begins a comment",
		`{"body": "return 1 + 8 // 2 # half"}`:         "line 1, column 8 of the body: // begins a comment",
		`{"steps": [], "return": "8 // 2"}`:            "/return: // begins a comment",
		`{"body": "update t[1] set n = 2026-01-02"}`:   "2026-01-02 is a subtraction",
		`{"body": "each id in [1,000]: delete t[id]"}`: "1,000 is two numbers",
		`{"body": "return 'a' in ['a’, ‘b']"}`:         "curly quotes don't end a text",

		`{"body": "let k = 'a'\nreturn {k: 1}"}`:                            "this key is the value of k",
		`{"body": "return 5--1"}`:                                           "-- begins no comment",
		`{"body": "update t[1] set n = 1.000"}`:                             "1.000 is 1",
		`{"body": "scan t where row.state == 'payed' count as n"}`:          `row.state never equals "payed"`,
		`{"body": "emit order value 1"}`:                                    `the schema declares topics, but not "order"`,
		`{"body": "emit orders value {'items': [{'sku': 'a', 'qyt': 1}]}"}`: `unknown field "qyt"`,
	} {
		if _, refused := program.ParseTransaction([]byte(request), c); refused == nil || !strings.Contains(refused.Detail, want) {
			t.Errorf("%s: got %v", request, refused)
		}
	}
	if _, refused := program.ParseTransaction([]byte(`{"body": "return 8 // 2 rows"}`), c); refused != nil {
		t.Errorf("a comment is refused: %v", refused)
	}
	if _, refused := program.ParseTransaction([]byte(`{"body": "let k = 'a'\nreturn {(k): 1 - -1}"}`), c); refused != nil {
		t.Errorf("a computed key is refused: %v", refused)
	}
}

func TestTextWithoutQuotesGetsItsSpelling(t *testing.T) {
	const head = "tables:\n  t:\n    key: [id]\n    columns:\n      id: {type: int}\n      s:\n        type: string\n        "
	env, _ := newEnv(t).At(lang.TenantsVersion)
	for field, want := range map[string]string{
		"one_of:\n        - #fff": `write '#fff'`,
		"default: #fff":           `"'#fff'"`,
		"default: '#fff'":         `"'#fff'"`,
		"default: 'issue #5'":     `"'issue #5'"`,
		"default: 'paid'":         `"'paid'"`,
		"default: sold out":       `"'sold out'"`,
		"default: https://a.b/c":  `"'https://a.b/c'"`,
	} {
		problems := schema.Mistakes([]byte(head + field))
		if doc, _ := schema.Parse([]byte(head + field)); len(problems) == 0 {
			_, _, problems = program.Build(nil, doc, env)
			if len(problems) > 0 && strings.Contains(problems[0].Logged().Detail, "pairs of quotes") {
				t.Errorf("%s: the text in a log has changed", field)
			}
		}
		if len(problems) != 1 || !strings.Contains(problems[0].Detail, want) {
			t.Errorf("%s: got %v", field, problems)
		}
	}
}
