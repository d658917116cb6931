package node_test

import (
	"strings"
	"testing"
)

func TestRefusalsListOnlyTheNamesOfANarrowRole(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	m.must("POST", "/v1/groups", `{"name": "clinic", "nodes": ["n1"]}`)
	m.must("PUT", "/v1/groups/clinic/schema", `
tables: {visits: {key: [id], columns: {id: {type: int}}}, salaries: {key: [id], columns: {id: {type: int}}}}
procedures: {admit: {steps: [{let: {a: 1}}]}, dismiss: {steps: [{let: {a: 1}}]}}`)
	m.must("PUT", "/v1/roles/nurse", `{"role": "nurse", "group": "clinic", "call": ["admit"], "read": ["visits"]}`)
	root, nurse := m.grant("", "root", "admin"), m.grant("", "nina", "nurse")
	m.expecter(root)("PUT", "/v1/auth", `{"enabled": true}`, 200)
	const clinic, lines = "/v1/groups/clinic", "Content-Type: application/x-ndjson"
	for token, narrow := range map[string]bool{root: false, nurse: true, m.session(root, `{"role": "nurse"}`): true} {
		answers := []string{
			m.asWith(token, clinic+"/transactions", lines, `{"procedure": "x"}`),
			m.asWith(token, clinic+"/batch", lines, `{"transaction": {"procedure": "x"}}`),
		}
		for _, request := range []string{
			`POST /transactions {"procedure": "x"}`,
			`POST /transactions {"steps": [{"insert": {"table": "x", "row": {"id": 1}}}]}`,
			`POST /query {"procedure": "x"}`,
			`POST /sql {"sql": "select * from x"}`,
			`GET /changes?follow=false&tables=x%22y`,
		} {
			words := append(strings.SplitN(request, " ", 3), "")
			_, answer := m.as(token, words[0], clinic+words[1], words[2])
			answers = append(answers, answer)
		}
		for _, answer := range answers {
			has := func(a, b string) bool { return strings.Contains(answer, a) || strings.Contains(answer, b) }
			if !has("visits", "admit") || has("salaries", "dismiss") == narrow {
				t.Errorf("with a narrow role: %t: %s", narrow, answer)
			}
		}
	}
}
