package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
)

const tenantsSchema = `
functions: {voucher: {expr: "'4711'"}, valid: {params: {code: string}, expr: "code == voucher()"}}
tables: {notes: {key: [id], columns: {id: {type: int, sequence: true}, owner: {type: string, default: "'ann'"}}}}
procedures:
  redeem: {return: "valid('a')"}
  add: {params: {id: int}, steps: [{insert: {table: notes, row: {id: params.id}}}]}
`

// Format 7 permits all of these, and its logs must replay as they are.
func TestRightsCoverFunctionsAndCounters(t *testing.T) {
	const (
		own      = "write: [{table: notes, when: row.owner == caller.name}]"
		insert   = `{"steps": [{"insert": {"table": "notes", "row": {"id": %d}}}]}`
		counters = `{"import": {"table": "notes", "columns": ["id"], "rows": [], "sequences": {"id": %d}}}`
		last     = `{"procedure": "add", "params": {"id": 9223372036854775807}}`
	)
	for _, c := range []struct{ rules, document, want string }{
		{own, `{"steps": [], "return": "voucher()"}`, "forbidden"},
		{own, `{"steps": [{"require": {"code": "no", "expr": "[1].all(n, voucher() > '')"}}]}`, "forbidden"},
		{"call: [add]", calling(`"add", "params": {"id": "int(voucher())"}`), "forbidden"},
		{"call: [redeem]", calling(`"redeem"`), "ok"},
		{"read: ['*']", `{"steps": [], "return": "voucher()"}`, "ok"},
		{own, fmt.Sprintf(insert, int64(1_800_000_000_000_000)), "ok"}, // a time in microseconds
		{own, fmt.Sprintf(insert, int64(1<<62)), "forbidden"},
		{"write: [notes]", fmt.Sprintf(insert, int64(1<<62)), "ok"},
		{"call: [{procedure: add, rows: {notes: 'true'}}]", last, "forbidden"},
		{"call: [add]", last, "forbidden"},
		{"call: [add]", calling(`"add", "params": {"id": 9223372036854775807}`), "forbidden"},
		{"call: [add]\nwrite: [notes]", last, "ok"},
		{own, fmt.Sprintf(counters, 50), "ok"},
		{own, fmt.Sprintf(counters, int64(1<<62)), "forbidden"},
		{"write: [notes]", fmt.Sprintf(counters, int64(1<<62)), "ok"},
		{"functions: [valid]", `{"steps": [], "return": "valid('a')"}`, "ok"},
		{"functions: [valid]", `{"steps": [], "return": "valid(voucher())"}`, "forbidden"},
	} {
		for format, want := range map[uint32]string{engine.FormatGuards: "ok", engine.FormatUpkeep: c.want} {
			l := newLab(t, format, tenantsSchema)
			l.grant("ann", c.rules)
			if v := l.send("ann", c.document); said(v) != want {
				t.Errorf("format %d, %s, %s: %s %s", format, c.rules, c.document, said(v), v.Outcome.Message)
			}
		}
	}
}

func TestATenantDrawsLargeNumbersButDoesNotSkipToThem(t *testing.T) {
	l := newLab(t, engine.FormatUpkeep, tenantsSchema+`
  skip: {private: true, steps: [{insert: {table: notes, row: {id: 7000000000000000}}}]}
  plan: {steps: [{later: {id: "'skip'", in: 1s, call: skip, run_as: caller}}]}`)
	l.grant("ann", "write: [{table: notes, when: 'true'}]\ncall: [plan, {procedure: add, rows: {notes: 'true'}}]")
	l.must(l.send("root", `{"procedure": "add", "params": {"id": 5000000000000000}}`))
	l.must(l.send("ann", `{"procedure": "plan"}`))
	l.must(l.send("ann", delayed(`"add", "params": {"id": 6000000000000000}`)))
	l.wait(2000)
	if got := l.must(l.send("ann", `{"steps": [{"insert": {"table": "notes", "row": {}, "as": "n"}}], "return": "n.id"}`)); string(got) != "5000000000000001" {
		t.Errorf("the next number is %s", got)
	}
}

func TestADelayedCallSkipsNoFurtherThanItsCallerCould(t *testing.T) {
	const schema = tenantsSchema + `
  hidden: {private: true, params: {id: int}, steps: [{insert: {table: notes, row: {id: params.id, owner: caller.name}}}]}
  relay: {private: true, params: {id: int}, steps: [{later: {id: "'b'", in: 1s, call: hidden, params: {id: params.id}}}]}
  soon: {params: {id: int}, steps: [{later: {id: "'a'", in: 1s, params: {id: params.id}, call: %s}}]}`
	const narrow, wide, far = "call: [soon, add]", "call: [soon, add]\nwrite: [notes]", 1<<52 + 1
	check := func(format uint32, target, who, rules string, id, want int64) {
		call := fmt.Sprintf(`"soon", "params": {"id": %d}`, id)
		for _, document := range []string{`{"procedure": ` + call + `}`, calling(call), delayed(call)} {
			l := newLab(t, format, fmt.Sprintf(schema, target))
			l.grant("ann", rules)
			attempt, _ := l.hold(who, document)
			l.reopen(l.backup())
			l.decide(attempt, true)
			l.revoke("ann")
			for range 3 {
				l.wait(2000)
			}
			if got := l.must(l.send("root", `{"steps": [{"insert": {"table": "notes", "row": {}, "as": "n"}}], "return": "n.id"}`)); string(got) != fmt.Sprint(want) {
				t.Errorf("format %d, %s, %s, %q, %s: the next number is %s, want %d", format, target, who, rules, document, got, want)
			}
		}
	}
	for _, target := range []string{"add", "relay", "hidden, run_as: group", "hidden, run_as: caller", "relay, run_as: caller"} {
		check(engine.FormatUpkeep, target, "ann", narrow, far, 1)
		check(engine.FormatUpkeep, target, "ann", wide, far, far+1)
	}
	check(engine.FormatUpkeep, "relay", "root", narrow, far, far+1)
	check(engine.FormatUpkeep, "relay", "ann", "call: [{procedure: soon, rows: {notes: 'false'}}]", 50, 51)
	check(engine.FormatGuards, "relay", "ann", narrow, far, far+1)
}

func TestAProcedureDelaysACallWithItsCallersRights(t *testing.T) {
	const schema = claimsSchema + `
  seal: {private: true, params: {id: int}, steps: [{call: {procedure: sign, params: {id: params.id}}}]}
  relay: {private: true, params: {id: int}, steps: [{later: {id: "'second'", in: 1s, call: seal, params: {id: params.id}, run_as: caller}}]}
  soon: {params: {id: int, of: string}, steps: [{later: {id: "'first'", in: 1s, call: TARGET, params: {id: params.id}, run_as: caller}}]}
`
	const limited = `call: [{procedure: soon, rows: {claims: "row.owner == params.of"}}]`
	for _, c := range []struct {
		rules, target string
		id            int
		want          string
	}{
		{limited, "seal", 1, "1 ann:1, 2 nobody"},
		{limited, "seal", 2, "1 nobody, 2 nobody, first forbidden"},
		{limited, "relay", 1, "1 ann:1, 2 nobody"},
		{limited, "relay", 2, "1 nobody, 2 nobody, second forbidden"},
		{"call: [soon]", "relay", 2, "1 nobody, 2 ann:1"},
		{`call: [soon, {procedure: sign, rows: {claims: "row.owner == caller.name"}}]`, "sign", 2, "1 nobody, 2 nobody, first forbidden"},
	} {
		call := fmt.Sprintf(`"soon", "params": {"id": %d, "of": "'ann'"}`, c.id)
		direct := `{"procedure": ` + strings.ReplaceAll(call, "'", "") + `}`
		for path, send := range map[string]func(*lab){
			"direct":  func(l *lab) { l.must(l.send("ann", direct)) },
			"inline":  func(l *lab) { l.must(l.send("ann", calling(call))) },
			"delayed": func(l *lab) { l.must(l.send("ann", delayed(call))) },
			"held": func(l *lab) {
				attempt, _ := l.hold("ann", direct)
				l.reopen(l.backup())
				l.decide(attempt, true)
			},
		} {
			l := claimsLab(t, engine.FormatUpkeep, c.rules)
			l.mustChange(strings.Replace(schema, "TARGET", c.target, 1))
			send(l)
			l.revoke("ann")
			for range 3 {
				l.wait(2000)
			}
			if got := l.claimsAndCalls(); got != c.want {
				t.Errorf("%s, %v: %s", path, c, got)
			}
		}
	}
}
