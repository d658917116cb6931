package engine_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/timer"
)

const callsSchema = claimsSchema + `
  seal: {private: true, params: {id: int}, steps: [{call: {procedure: sign, params: {id: params.id}}}]}
  close: {params: {id: int}, steps: [{call: {procedure: seal, params: {id: params.id}}}]}
  plan: {steps: [{later: {id: "'own'", in: 0s, call: seal, params: {id: 2}}}]}
  unplan: {steps: [{forget: {id: "'own'", as: found}}], return: found}
  peek: {params: {id: int}, steps: [{get: {table: claims, key: [params.id], as: c}}], return: c.owner}
  steal: {steps: [{get: {table: claims, key: [2], as: c}}, {update: {table: claims, key: [1], set: {owner: c.owner}}}]}
  draw: {return: "tx.uuid(0)"}
`

func callsLab(t *testing.T, rules string) *lab {
	l := claimsLab(t, engine.FormatGuards, rules)
	l.mustChange(strings.Replace(callsSchema, "key: [id],", "key: [id], indexes: {by_owner: {columns: [owner], unique: true}},", 1))
	return l
}

func calling(call string) string {
	return `{"steps": [{"call": {"procedure": ` + call + `}}]}`
}

func TestACallInOwnStepsCausesAndShowsWhatTheDirectOneDoes(t *testing.T) {
	const own = `"row.owner == caller.name"`
	for _, c := range []struct{ rules, call, want string }{
		{"call: [sign]", `"sign", "params": {"id": 2}`, "ok; 1 nobody, 2 ann:1"},
		{"write: [claims]", `"sign", "params": {"id": 2}`, "forbidden; 1 nobody, 2 nobody"},
		{`call: [{procedure: sign, when: "params.id == 1"}]`, `"sign", "params": {"id": 1}`, "ok; 1 ann:1, 2 nobody"},
		{`call: [{procedure: sign, when: "params.id == 1"}]`, `"sign", "params": {"id": 2}`, "forbidden; 1 nobody, 2 nobody"},
		{"call: [{procedure: close, rows: {claims: " + own + "}}]", `"close", "params": {"id": 1}`, "ok; 1 ann:1, 2 nobody"},
		{"call: [sign, {procedure: close, rows: {claims: " + own + "}}]", `"close", "params": {"id": 2}`, "forbidden; 1 nobody, 2 nobody"},
		{"call: [plan]", `"plan"`, "ok; 1 nobody, 2 :0"},
		{"call: [order]", `"order"`, "forbidden; 1 nobody, 2 nobody"},
		{"call: [remind, sign]", `"remind"`, "ok; 1 nobody, 2 :0"},
		{"read: ['*']", `"peek", "params": {"id": 2}`, "ok; 1 nobody, 2 nobody"},
		{"read: ['*']", `"close", "params": {"id": 2}`, "forbidden; 1 nobody, 2 nobody"},
		{"call: [steal]", `"steal"`, "unique_violation; 1 nobody, 2 nobody"},
		{"call: [steal]\nread: [claims]", `"steal"`, "unique_violation naming bob; 1 nobody, 2 nobody"},
	} {
		for path, send := range map[string]func(*lab) outcome.Reply{
			"direct": func(l *lab) outcome.Reply { return l.send("ann", `{"procedure": `+c.call+`}`) },
			"inline": func(l *lab) outcome.Reply { return l.send("ann", calling(c.call)) },
			"held": func(l *lab) outcome.Reply {
				attempt, v := l.hold("ann", calling(c.call))
				l.reopen(l.backup())
				l.decide(attempt, true)
				return v
			},
		} {
			l := callsLab(t, c.rules)
			v := send(l)
			got := said(v)
			if strings.Contains(v.Outcome.Message, "bob") {
				got += " naming bob"
			}
			l.wait(1000)
			if got += "; " + l.claimsAndCalls(); got != c.want {
				t.Errorf("%s, %s with %s: %s; want %s", c.call, path, c.rules, got, c.want)
			}
		}
	}
}

func TestOwnStepsKeepTheirRightsAroundACall(t *testing.T) {
	l := callsLab(t, "call: [peek, plan, unplan]\nread: [{table: claims, when: row.owner == caller.name}]")
	const peek, plan = `{"call": {"procedure": "peek", "params": {"id": 2}}}, `, `{"call": {"procedure": "plan"}}, `
	for steps, want := range map[string]string{
		peek + `{"get": {"table": "claims", "key": [1]}}`: "ok",
		peek + `{"get": {"table": "claims", "key": [2]}}`: "forbidden",
		plan + `{"call": {"procedure": "unplan"}}`:        "ok",
		plan + `{"forget": {"id": "'own'"}}`:              "forbidden",
	} {
		if got := said(l.send("ann", `{"steps": [`+steps+`]}`)); got != want {
			t.Errorf("%s: %s", steps, got)
		}
	}
}

func TestEachCallDrawsItsOwnValues(t *testing.T) {
	l := callsLab(t, "call: [sign]")
	var drawn []string
	err := json.Unmarshal(l.must(l.send("root", `{"steps": [{"let": {"a": "tx.uuid(0)"}}, {"call": {"procedure": "draw", "as": "b"}},
		{"call": {"procedure": "draw", "as": "c"}}], "return": "[a, b, c, tx.uuid(0)]"}`)), &drawn)
	if err != nil || drawn[0] != drawn[3] || len(slices.Compact(slices.Sorted(slices.Values(drawn)))) != 3 {
		t.Error(drawn, err)
	}
}

func TestNoCallerReachesAPrivateProcedure(t *testing.T) {
	l := callsLab(t, "call: [sign]")
	const seal = `"seal", "params": {"id": 1}`
	for _, document := range []string{`{"procedure": ` + seal + `}`, calling(seal), delayed(seal), `{"procedure": "seal", "over": {"table": "claims", "run": 1, "rows": 9}}`} {
		if v := l.send("root", document); !strings.Contains(v.Outcome.Message, "seal is private") {
			t.Errorf("%s: %+v", document, v.Outcome)
		}
	}
	// Replicas don't rely on routers.
	c := l.machine.Compiled()
	direct, _ := program.ParseTransaction([]byte(`{"procedure": "sign", "params": {"id": 1}}`), c)
	direct.Proc, _ = c.Procedure("seal")
	over, _ := program.ParseTransaction([]byte(`{"procedure": "sign", "over": {"table": "claims", "run": 1, "rows": 9}}`), c)
	over.Source = []byte(strings.Replace(string(over.Source), "sign", "seal", 1))
	for _, typed := range []program.Typed{direct, over} {
		if v := l.run("root", typed); v.Kind != outcome.StaleSchema {
			t.Errorf("%+v", v)
		}
	}
	l.mustChange(callsSchema + "schedules: {often: {every: 1s, call: seal, params: {id: 2}}}")
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "1 nobody, 2 :0" {
		t.Error(got)
	}
}

func TestAPrivateProcedureHasNoCallersToBreak(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "procedures: {p: {private: true, return: 1}}")
	if r := l.view().Rehearse([]byte("{}"), l.machine.Compiled().Env(), 0, nil); r.Err != nil || !r.Changed || len(r.Dependants) > 0 {
		t.Errorf("got %+v", r)
	}
}

func TestACallersPendingCallFailsOnceItsProcedureIsPrivate(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards, "call: [sign, remind]")
	l.must(l.send("ann", delayed(`"sign", "params": {"id": 1}`)))
	l.must(l.send("ann", `{"procedure": "remind"}`))
	next := strings.Replace(claimsSchema, "sign: {", "sign: {private: true, ", 1)
	if all := l.view().Rehearse([]byte(next), l.machine.Compiled().Env(), 0, nil).Dependants; len(all) != 2 || !strings.Contains(all[0].Detail, `"own" of sign will fail`) || !strings.Contains(all[1].Detail, "becomes private") {
		t.Errorf("the plan has %+v", all)
	}
	l.mustChange(next)
	l.wait(1000)
	l.must(l.run("", timer.Retry("own")))
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "1 nobody, 2 :0, own unknown_procedure" {
		t.Error(got)
	}
}

// Each level calls the next one ten times, so there are 10^16 paths.
func TestCallsAreBoundedInDepthAndWork(t *testing.T) {
	levels := func(n int) string {
		document := claimsSchema + "  p0: {steps: [{get: {table: claims, key: [1], optional: true}}]}\n"
		for i := range n {
			document += fmt.Sprintf("  p%d: {steps: [%s]}\n", i+1, strings.Repeat(fmt.Sprintf("{call: {procedure: p%d}},", i), 10))
		}
		return document
	}
	l := newLab(t, engine.FormatGuards, levels(program.MaxCallDepth))
	o := l.send("root", calling(`"p16"`)).Outcome
	if path := program.SplitStep(o.Step); o.Code != program.CodeCostExceeded || len(path) != 18 || path[17] != (program.Place{Procedure: "p0", Step: "steps[0]"}) {
		t.Errorf("%s at %s", o.Code, o.Step)
	}
	if o := l.propose(levels(program.MaxCallDepth + 1)).Outcome; !strings.Contains(o.Message, "calls nest at most 16") {
		t.Error(o.Message)
	}
}

// callsLabIn has the language of calls in an earlier format.
func callsLabIn(t *testing.T, format uint32, document, rules string) *lab {
	l := newLab(t, format, "{}")
	l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: lang.ApplicationsVersion})))
	l.mustChange(document)
	l.grant("ann", rules)
	return l
}

func TestACallDoesNotHideADelayFromTheRouter(t *testing.T) {
	l := callsLabIn(t, engine.FormatGuards-1, claimsSchema+"  outer: {steps: [{call: {procedure: order}}]}", "call: [outer]")
	c := l.machine.Compiled()
	typed, _ := program.ParseTransaction([]byte(delayed(`"outer"`)), c)
	prog, _ := c.Inline(typed.Source)
	for rules, refused := range map[string]bool{"call: [outer]": true, "call: [outer, wipe]": false} {
		l.grant("ann", rules)
		judge := access.NewJudge(orFail(access.Decode(l.accessTable())), c, c.Env(), false)
		if abort := judge.Sheds(&access.Request{Who: access.Who{Name: "ann", Token: "t-ann"}, Program: prog, Inline: true}); (abort != nil) != refused {
			t.Errorf("%s: %+v", rules, abort)
		}
	}
}

// Before format 7, nothing says who has stored a call.
func TestEarlierPendingCallsFailOnceTheirProcedureIsPrivate(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards-1, "call: [sign, remind]")
	l.must(l.send("ann", delayed(`"sign", "params": {"id": 1}`)))
	l.must(l.send("ann", `{"procedure": "remind"}`))
	l.must(l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatGuards})))
	l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: lang.ApplicationsVersion})))
	next := strings.Replace(claimsSchema, "sign: {", "sign: {private: true, ", 1)
	if all := l.view().Rehearse([]byte(next), l.machine.Compiled().Env(), 0, nil).Dependants; !strings.Contains(fmt.Sprint(all), `2 pending delayed calls of sign, such as "own", will fail`) {
		t.Errorf("the plan has %+v", all)
	}
	l.mustChange(next)
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "1 nobody, 2 nobody, own unknown_procedure, sign unknown_procedure" {
		t.Error(got)
	}
}

func TestAProcedureDelaysAPrivateOneBeforeFormat7(t *testing.T) {
	l := callsLabIn(t, engine.FormatGuards-1, callsSchema, "call: [plan]")
	l.must(l.send("root", `{"steps": [{"insert": {"table": "claims", "row": {"id": 2, "owner": "'bob'"}}}]}`))
	l.must(l.send("ann", `{"procedure": "plan"}`))
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "2 :0" {
		t.Error(got)
	}
}

func TestAnAnonymousPendingCallFailsOnceItsProcedureIsPrivate(t *testing.T) {
	for private, want := range []string{"1 :0, 2 :0", "1 nobody, 2 :0, own unknown_procedure"} {
		l := claimsLab(t, engine.FormatGuards, "call: [sign]")
		l.catalog++
		l.must(l.log(entry.Encode(&entry.Access{Origin: l.origin(), TimeMillis: l.millis, Version: l.catalog, Table: new(access.Table).Append(nil)})))
		l.must(l.send("", delayed(`"sign", "params": {"id": 1}`)))
		l.must(l.send("", calling(`"remind"`)))
		l.publish()
		l.reopen(l.backup())
		next := strings.Replace(callsSchema, "sign: {", fmt.Sprintf("sign: {private: %t, ", private == 1), 1)
		if all := l.view().Rehearse([]byte(next), l.machine.Compiled().Env(), 0, nil).Dependants; strings.Count(fmt.Sprint(all), `"own" of sign will fail`) != private {
			t.Errorf("the plan has %+v", all)
		}
		l.mustChange(next)
		l.wait(1000)
		if got := l.claimsAndCalls(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
