package program_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestCallsRefuseMisspeltKeysInLists(t *testing.T) {
	const common = `
tables: {t: {key: [id], columns: {id: {type: int}}}}
functions: {count: {params: {items: [{sku: string, "qty?": int}]}, expr: size(items)}}
procedures:
  add: {params: {items: [{sku: string, "qty?": int}]}}
`
	env, err := newEnv(t).At(lang.NewestVersion)
	if err != nil {
		t.Fatal(err)
	}
	for _, use := range []string{
		`  p: {return: "count(%s)"}`,
		`  p: {steps: [{call: {procedure: add, params: {items: "%s"}}}]}`,
		`  p: {steps: [{let: {list: "%s"}}, {call: {procedure: add, params: {items: list}}}]}`,
		`schedules: {s: {every: 1h, over: t, call: add, params: {items: "%s"}}}`,
	} {
		for list, refused := range map[string]bool{
			"[{'sku': 'a', 'qyt': 1}]":                                 true,
			"[{'sku': 'a'}, {'sku': 'b', 'qyt': 1}]":                   true,
			"[{'sku': 'a'}] + [{'sku': 'b', 'qyt': 1}]":                true,
			"[1].map(n, {'sku': 'a', 'qyt': n})":                       true,
			"[]":                                                       false,
			"[{'sku': 'a', 'qty': 1}, {'sku': 'b'}]":                   false,
			"[{'qyt': 'a'}, {'sku': 'b'}].filter(m, has(m.sku))":       false,
			"{'other': [{'qyt': 'a'}], 'items': [{'sku': 'b'}]}.items": false,
		} {
			doc, problems := schema.Parse([]byte(common + fmt.Sprintf(use, list)))
			if problems == nil {
				_, _, problems = program.Build(nil, doc, env)
			}
			if (problems != nil) != refused || refused && !strings.Contains(problems[0].Detail, `[] has the unknown field "qyt"`) {
				t.Errorf("%s: got %v", fmt.Sprintf(use, list), problems)
			}
		}
	}
}
