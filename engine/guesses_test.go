package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

const pinsSchema = `
tables:
  pins: {key: [id], columns: {id: {type: int}, pin: {type: int}, failed: {type: int}}}
  notes: {key: [id], columns: {id: {type: int}}}
procedures:
  check:
    params: {pin: int}
    steps:
      - get: {table: pins, key: [1], as: p}
      - require: {expr: p.failed < 3, code: locked}
      - if: {expr: p.pin != params.pin, then: [{update: {table: pins, key: [1], set: {failed: p.failed + 1}}}]}
    return: p.pin == params.pin
  login: {params: {pin: int}, steps: [{call: {procedure: check, params: {pin: params.pin}, as: ok}}], return: ok}
  look: {steps: [{get: {table: pins, key: [1], as: p}}], return: p.failed}
  note: {params: {id: int}, steps: [{upsert: {table: notes, row: {id: params.id}}}]}`

const wrongGuess = `{"call": {"procedure": "check", "params": {"pin": 1}, "as": "ok"}}`

func withPin(l *lab) *lab {
	l.must(l.send("root", `{"steps": [{"insert": {"table": "pins", "row": {"id": 1, "pin": 7, "failed": 0}}}]}`))
	return l
}

func TestOwnStepsGetNoFreeGuess(t *testing.T) {
	const again, note = `{"call": {"procedure": "check", "params": {"pin": 2}}}`, `{"call": {"procedure": "note", "params": {"id": 1}}}`
	const refused, counted, never = "forbidden, 0 failed", "ok, 1 failed", `{"require": {"expr": "ok", "code": "wrong"}}`
	spend := func(n int) string { return fmt.Sprintf(`{"let": {"n": "size(lists.range(%d).map(i, i + 1))"}}, `, n) }
	for _, c := range []struct{ read, steps, result, want string }{
		{"notes", wrongGuess, "ok", counted},
		{"notes", wrongGuess, "", counted},
		{"notes", note + "," + spend(100) + wrongGuess, "ok", counted},
		{"notes", `{"if": {"expr": "true", "then": [` + wrongGuess + `], "else": [` + wrongGuess + `]}}`, "ok", counted},
		{"notes", `{"each": {"in": "lists.range(40)", "as": "i", "do": [` + note + `, {"call": {"procedure": "look"}}]}}`, "", "ok, 0 failed"},
		{"pins", wrongGuess + "," + never, "", "wrong, 0 failed"},
		{"pins", spend(10_000) + wrongGuess + "," + again, "!ok", "ok, 2 failed"},

		{"notes", wrongGuess + "," + never, "", refused},
		{"{table: pins, when: row.id == 2}", wrongGuess + "," + never, "", refused},
		{"notes", `{"call": {"procedure": "login", "params": {"pin": 1}, "as": "ok"}},` + never, "", refused},
		{"notes", wrongGuess, "1 / (ok ? 1 : 0)", refused},
		{"notes", `{"if": {"expr": "true", "then": [` + again + `]}},` + again, "", refused},
		{"notes", `{"if": {"expr": "false", "then": [` + again + `], "else": [` + wrongGuess + "," + never + `]}}`, "", refused},
		// The fourth guess aborts unless an earlier one was right.
		{"notes", `{"each": {"in": "lists.range(4)", "as": "i", "do": [` + again + `]}}`, "", refused},
		// Earlier steps could leave enough of the budget only for a right guess.
		{"notes", spend(10_000) + wrongGuess, "ok", refused},
	} {
		for _, l := range []*lab{newLab(t, engine.FormatGuards, pinsSchema), callsLabIn(t, engine.FormatGuards-1, pinsSchema, "call: [look]")} {
			withPin(l).grant("ann", "call: [check, login, look, note]\nread: ["+c.read+"]")
			document := `{"steps": [` + c.steps + `]}`
			if c.result != "" {
				document = fmt.Sprintf(`{"steps": [%s], "return": %q}`, c.steps, c.result)
			}
			v := l.send("ann", document)
			if got := fmt.Sprintf("%s, %v failed", said(v), l.scan("pins")[0]["failed"]); got != c.want {
				t.Errorf("%s, reading %s: %s (%s); want %s", document, c.read, got, v.Outcome.Message, c.want)
			}
		}
	}
}

var wholePinsSchema = strings.Replace(pinsSchema, "  check:\n", "  check:\n    parts: false\n", 1) + `
  outer: {parts: true, steps: [{if: {expr: "false", then: [{call: {procedure: login, params: {pin: 1}}}]}}]}
  soon: {steps: [{later: {id: "'g'", call: check, params: {pin: 1}, in: 1s}}]}`

const directGuess = `{"procedure": "check", "params": {"pin": 1}}`

func TestPartsGetNoFreeGuess(t *testing.T) {
	l := withPin(newLab(t, engine.FormatGuards, wholePinsSchema))
	l.grant("ann", "call: [check, login, outer, note, soon]")
	for _, document := range []string{
		directGuess, `{"procedure": "login", "params": {"pin": 7}}`, `{"procedure": "outer"}`,
		`{"steps": [` + wrongGuess + `], "return": "ok"}`, calling(`"login", "params": {"pin": 1}`),
	} {
		for _, by := range []string{"ann", "root"} {
			_, held := l.hold(by, document)
			for _, v := range []outcome.Reply{held, l.conclude(by, document)} {
				if o := v.Outcome; said(v) != "invalid" || !strings.Contains(o.Message, "the procedure check has parts: false") {
					t.Fatalf("%s by %s: %s %s %s", document, by, said(v), o.Result, o.Message)
				}
			}
		}
	}
	l.must(l.send("ann", directGuess))
	l.must(l.conclude("ann", `{"procedure": "note", "params": {"id": 1}}`))
	l.must(l.conclude("ann", `{"procedure": "soon"}`)) // its call runs after the commit
	l.wait(1000)
	if got := fmt.Sprint(l.scan("pins")[0]["failed"]); got != "2" {
		t.Errorf("%s guesses were counted; want the direct and the delayed one", got)
	}
}

func TestAPartUndoesAGuessOnlyIfItsProcedureAllowsThat(t *testing.T) {
	const more = `
  bump: {steps: [{update: {table: pins, key: [1], set: {failed: row.failed + 1}}}]}
  meant: {parts: true, params: {pin: int}, steps: [{call: {procedure: check, params: {pin: params.pin}, as: ok}}], return: ok}`
	for _, c := range []struct {
		format                   uint32
		by, read, document, want string
	}{
		{engine.FormatSafety, "ann", "notes", directGuess, "forbidden"},
		{engine.FormatSafety, "ann", "{table: pins, when: row.id == 2}", directGuess, "forbidden"},
		{engine.FormatSafety, "ann", "notes", `{"procedure": "login", "params": {"pin": 1}}`, "forbidden"},
		{engine.FormatSafety, "ann", "notes", `{"steps": [` + wrongGuess + `], "return": "ok"}`, "forbidden"},
		{engine.FormatSafety, "ann", "notes", `{"procedure": "bump"}`, "forbidden"},
		{engine.FormatSafety, "ann", "notes", `{"procedure": "meant", "params": {"pin": 1}}`, "ok"},
		{engine.FormatSafety, "ann", "notes", `{"procedure": "look"}`, "ok"},
		{engine.FormatSafety, "ann", "pins", `{"procedure": "note", "params": {"id": 1}}`, "ok"},
		{engine.FormatSafety, "ann", "pins", directGuess, "ok"},
		{engine.FormatSafety, "root", "notes", directGuess, "ok"},
		{engine.FormatTenants, "ann", "notes", directGuess, "ok"},
	} {
		for _, held := range []bool{false, true} {
			l := withPin(newLab(t, c.format, pinsSchema+more))
			l.grant("ann", "call: [{procedure: check, when: 'true'}, login, look, note, bump, meant]\nread: ["+c.read+"]")
			var v outcome.Reply
			if held {
				_, v = l.hold(c.by, c.document)
			} else {
				v = l.conclude(c.by, c.document)
			}
			if said(v) != c.want || c.want != "ok" && !strings.Contains(v.Outcome.Message, "parts: true") {
				t.Errorf("%v, held %t: %s %s", c, held, said(v), v.Outcome.Message)
			}
		}
	}
}

func TestNoPartOutlastsTheSchemaThatAllowedIt(t *testing.T) {
	l := withPin(newLab(t, engine.FormatGuards, pinsSchema))
	attempt, v := l.hold("root", directGuess)
	l.must(v)
	if v := l.propose(wholePinsSchema); v.Kind != outcome.Held {
		t.Fatalf("the change didn't wait: %+v", v)
	}
	l.decide(attempt, true)
	l.mustChange(wholePinsSchema)
	if _, v := l.hold("root", directGuess); said(v) != "invalid" {
		t.Errorf("%+v", v)
	}
}

func TestForbiddingPartsBreaksCallers(t *testing.T) {
	before, after := newLab(t, engine.FormatGuards, pinsSchema).machine.Compiled(), newLab(t, engine.FormatGuards, wholePinsSchema).machine.Compiled()
	var places []string
	for _, b := range program.Breaks(before, after, &schema.Plan{}) {
		places = append(places, b.Place)
	}
	if got := strings.Join(places, " "); got != "procedures.check procedures.login" {
		t.Error(got)
	}
	if got := string(after.AppendDerived(nil)); strings.Count(got, `"parts":false`) != 3 {
		t.Errorf("want check, login and outer marked: %s", got)
	}
}
