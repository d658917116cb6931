package engine_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
)

func (s *scene) dryRun(by, document string) *engine.DryRun {
	s.t.Helper()
	typed, refusal := program.ParseTransaction([]byte(document), s.machine.Compiled())
	if refusal != nil {
		s.t.Fatal(refusal)
	}
	return orFail(s.view().DryRun(&typed, engine.DryRunOptions{ID: "dry", Who: access.Who{Name: by, Token: tokenOf(by)}, TimeMillis: s.millis, Trace: true, ReadsSchema: by != "ann"}))
}

// showDryRun puts each entry of a list on its own line.
func (s *scene) showDryRun(document string) string {
	lines := strings.NewReplacer(`{"table"`, "\n{\"table\"", `{"step"`, "\n{\"step\"", `"messages"`, "\n\"messages\"", `"delayed_calls"`, "\n\"delayed_calls\"", `\u003e`, ">")
	return lines.Replace(string(orFail(json.Marshal(s.dryRun("", document)))))
}

func TestADryRunNeedsToReadAllThatItReaches(t *testing.T) {
	l := callsLab(t, "call: [sign]")
	const call = `"close", "params": {"id": 1}`
	for rules, want := range map[string]string{
		"call: [close]\nread: [claims]": "",
		"call: [close]":                 "forbidden",
		"read: [claims]":                "forbidden",
		"call: [close]\nread: [{table: claims, when: row.id == 1}]":               "forbidden",
		"call: [{procedure: close, when: params.id == 2}]\nread: [claims]":        "forbidden",
		"call: [{procedure: close, rows: {claims: row.id == 2}}]\nread: [claims]": "forbidden",
	} {
		l.grant("ann", rules)
		for _, document := range []string{`{"procedure": ` + call + `}`, calling(call)} {
			if d := l.dryRun("ann", document); d.Code != want || (len(d.Rows) == 1) != (want == "") {
				t.Errorf("%s with %s: %+v", document, rules, d)
			}
		}
	}
}

func TestADryRunFollowsReferences(t *testing.T) {
	l := newLab(t, engine.FormatGuards, `
tables:
  a: {key: [id], columns: {id: {type: int}}}
  b: {key: [id], columns: {id: {type: int, sequence: true}, a: {type: int, references: a, on_delete: cascade}}}
  c: {key: [id], columns: {id: {type: int, references: b}}}
procedures:
  add: {steps: [{insert: {table: b, row: {a: 1}}}]}
  remove: {steps: [{delete: {table: a, key: [1]}}]}`)
	l.must(l.send("root", `{"steps": [{"insert": {"table": "a", "row": {"id": 1}}}, {"call": {"procedure": "add"}}]}`))
	for _, c := range [][3]string{
		{`"add"`, "b", "forbidden"},
		{`"add"`, "a, b", "insert b[2];"},
		{`"add"`, "a, b, c", "insert b[2];"}, // the number is still free
		{`"remove"`, "a, c", "forbidden"},
		{`"remove"`, "a, b", "forbidden"},
		{`"remove"`, "a, b, c", "delete a[1];delete b[1];"},
	} {
		l.grant("ann", "call: [add, remove]\nread: ["+c[1]+"]")
		d := l.dryRun("ann", calling(c[0]))
		got := d.Code
		for _, r := range d.Rows {
			got += fmt.Sprintf("%s %s%s;", r.Op, r.Table, r.Key)
		}
		if got != c[2] {
			t.Errorf("%v: %s", c, got)
		}
	}
}

// tryAndSend checks that a dry run changes nothing, and foretells the outcome.
func (m *mix) tryAndSend(by, document string) outcome.Reply {
	if _, refusal := program.ParseTransaction([]byte(document), m.machine.Compiled()); refusal != nil {
		return refusedByRouter(refusal)
	}
	before, d := m.contents(), m.dryRun(by, document)
	if m.contents() != before {
		m.t.Fatalf("a dry run of %s has written", document)
	}
	if shown := string(orFail(json.Marshal(d))); by == "ann" && strings.Contains(shown, "secret") {
		m.fail(ruleRights, "a dry run showed ann %s", shown)
	}
	v := m.send(by, document)
	o, held := &v.Outcome, v.Kind == outcome.Held
	if d.Code != access.Code && (held != (d.Held != "") || !held && (d.Code != o.Code || d.Message != o.Message || string(d.Result) != string(o.Result))) {
		m.t.Fatalf("%s: the dry run said %+v, but the outcome is %+v", document, d, o)
	}
	return v
}

func TestADryRunSaysThatItWouldWait(t *testing.T) {
	l := callsLab(t, "call: [sign]")
	l.hold("root", `{"procedure": "close", "params": {"id": 1}}`)
	for id, held := range map[int]bool{1: true, 2: false} {
		if d := l.dryRun("root", fmt.Sprintf(`{"procedure": "sign", "params": {"id": %d}}`, id)); (d.Held != "") != held {
			t.Errorf("row %d: %+v", id, d)
		}
	}
}

func TestADryRunCutsLongLists(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards, "call: [sign]")
	d := l.dryRun("root", `{"params": {"list": [`+strings.Repeat("0,", 1199)+`0], "text": "`+strings.Repeat("x", 20_000)+`"}, "steps": [{"let": {"text": "params.text"}},
		{"each": {"in": "params.list", "as": "x", "index": "i", "do": [{"insert": {"table": "claims", "row": {"id": "i + 3", "owner": "''"}}},
		{"if": {"expr": "i < 60", "then": [{"emit": {"topic": "t", "value": "text"}}]}}]}}]}`)
	if want := (engine.DryRunOmitted{Rows: 200, Messages: 7, Trace: 1662}); d.Omitted != want || len(d.Trace[0].TooLarge) != 1 || len(l.scan("claims")) != 2 {
		t.Errorf("%s: omitted %+v, first step %+v", d.Message, d.Omitted, d.Trace[0])
	}
}

func TestADryRunHidesWhichCallsArePending(t *testing.T) {
	l := callsLab(t, "call: [sign]")
	for _, c := range [][3]string{{`"unplan"`, "claims", "forbidden"}, {`"unplan"`, "'*'", ""}, {`"plan"`, "claims", ""}} {
		l.grant("ann", "call: [plan, unplan]\nread: ["+c[1]+"]")
		for _, document := range []string{`{"procedure": ` + c[0] + `}`, calling(c[0])} {
			if d := l.dryRun("ann", document); d.Code != c[2] {
				t.Errorf("%s, reading %s: %+v", document, c[1], d)
			}
		}
	}
}

// A caller's own step is forbidden if its id has a call that the caller couldn't make.
func TestADryRunOfOwnStepsHidesWhichCallsArePending(t *testing.T) {
	l := callsLab(t, "call: [sign]")
	for read, want := range map[string]string{"claims": "forbidden", "'*'": ""} {
		l.grant("ann", "call: [plan]\nwrite: [claims]\nread: ["+read+"]")
		for _, step := range []string{`{"forget": {"id": "'x'"}}`, `{"later": {"id": "'x'", "in": "1h", "call": "plan"}}`} {
			if d := l.dryRun("ann", `{"steps": [`+step+`]}`); d.Code != want {
				t.Errorf("%s, reading %s: %q %s", step, read, d.Code, d.Message)
			}
		}
	}
}

func TestADryRunWithholdsWhatTheCallerMayNotRead(t *testing.T) {
	l := newLab(t, engine.FormatGuards, `
topics: {mail: {}, news: {}}
procedures:
  send: {private: true, params: {code: string}}
  reset:
    steps:
      - let: {salt: "'in-a-step'"}
      - emit: {topic: mail, key: "'in-a-key'", value: "'in-mail'"}
      - emit: {topic: news, key: "'headline'", value: "'in-news'"}
      - emit: {topic: log, value: "'in-the-feed'"}
      - later: {id: "'in-an-id'", in: 1h, call: send, params: {code: "'in-params'"}}`)
	const all = "in-a-key in-mail headline in-news in-the-feed in-an-id in-params"
	for _, c := range []struct {
		by, read, shown string
		omitted         engine.DryRunOmitted
		reasons         int
	}{
		{"ann", "", "", engine.DryRunOmitted{Messages: 3, Calls: 1, Trace: 5}, 3},
		{"ann", "{topic: news}", "headline in-news", engine.DryRunOmitted{Messages: 2, Calls: 1, Trace: 5}, 3},
		{"ann", "'*'", all, engine.DryRunOmitted{Trace: 5}, 1},
		{"root", "", "in-a-step " + all, engine.DryRunOmitted{}, 0},
	} {
		l.grant("ann", "call: [reset]\nread: ["+c.read+"]")
		for own, document := range []string{`{"procedure": "reset"}`, calling(`"reset"`)} {
			d := l.dryRun(c.by, document)
			answer := string(orFail(json.Marshal(d)))
			shown := slices.DeleteFunc(strings.Fields("in-a-step "+all), func(word string) bool { return !strings.Contains(answer, word) })
			if strings.Join(shown, " ") != c.shown || d.Omitted != c.omitted || len(d.Withheld) != c.reasons || len(d.Trace)+d.Omitted.Trace != 5+own {
				t.Errorf("%s, reading %s: %s", c.by, c.read, answer)
			}
		}
	}
}
