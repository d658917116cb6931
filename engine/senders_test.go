package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/timer"
)

const claimsSchema = `
tables: {claims: {key: [id], columns: {id: {type: int}, owner: {type: string}, by: {type: string, default: "'nobody'"}}}}
procedures:
  sign: {params: {id: int}, steps: [{update: {table: claims, key: [params.id], set: {by: "caller.name + ':' + string(size(caller.roles))"}}}]}
  wipe: {steps: [{delete: {table: claims, key: [2]}}]}
  order: {steps: [{later: {id: "'wipe'", in: 0s, call: wipe}}]}
  remind: {steps: [{later: {id: "'sign'", in: 0s, call: sign, params: {id: 2}}}]}
`

func claimsLab(t *testing.T, format uint32, rules string) *lab {
	l := newLab(t, format, claimsSchema)
	l.must(l.send("root", `{"steps": [{"insert": {"table": "claims", "row": {"id": 1, "owner": "'ann'"}}}, {"insert": {"table": "claims", "row": {"id": 2, "owner": "'bob'"}}}]}`))
	l.grant("ann", rules)
	return l
}

func delayed(call string) string {
	return `{"steps": [{"later": {"id": "'own'", "in": "1s", "call": ` + call + `}}]}`
}

// claimsAndCalls describes who has signed the claims, and the calls that have failed.
func (l *lab) claimsAndCalls() (text string) {
	for _, row := range l.scan("claims") {
		text += fmt.Sprintf("%v %v, ", row["id"], row["by"])
	}
	for _, c := range l.view().Timers().Calls("", 10, true) {
		text += c.ID + " " + c.Code + ", "
	}
	return strings.TrimSuffix(text, ", ")
}

func TestWhoADelayedCallRunsAs(t *testing.T) {
	const onOwnRows = `call: [remind, {procedure: sign, rows: {claims: "row.owner == caller.name"}}]`
	for _, c := range []struct{ name, rules, document, before, want string }{
		{"its sender", "call: [sign]", delayed(`"sign", "params": {"id": 1}`), "1 :0, 2 nobody", "1 ann:1, 2 nobody"},
		{"with the rights for its own later steps", "call: [order]", delayed(`"order"`), "1 nobody", "1 nobody, 2 nobody, own forbidden"},
		{"whose later steps run as the group", "call: [remind, sign]", delayed(`"remind"`), "1 nobody, 2 :0", "1 nobody, 2 :0"},
		{"on its sender's rows", onOwnRows, delayed(`"sign", "params": {"id": 1}`), "1 nobody, 2 nobody", "1 ann:1, 2 nobody"},
		{"and on no others", onOwnRows, delayed(`"sign", "params": {"id": 2}`), "1 nobody, 2 nobody", "1 nobody, 2 nobody, own forbidden"},
		{"the group, if a procedure decides so", onOwnRows, `{"procedure": "remind"}`, "1 nobody, 2 :0", "1 nobody, 2 :0"},
	} {
		for format, want := range map[uint32]string{engine.FormatGuards - 1: c.before, engine.FormatGuards: c.want} {
			for _, held := range []bool{false, true} {
				l := claimsLab(t, format, c.rules)
				if held {
					attempt, _ := l.hold("ann", c.document)
					l.reopen(l.backup())
					l.decide(attempt, true)
				} else {
					l.send("ann", c.document)
				}
				l.revoke("ann") // the call keeps the rights that it was sent with
				l.wait(1000)
				l.wait(1000)
				if got := l.claimsAndCalls(); got != want {
					t.Errorf("%s, in format %d, held %t: %s; want %s", c.name, format, held, got, want)
				}
			}
		}
	}
}

func TestACallFromBeforeFormat7RunsAsBefore(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards-1, "call: [sign]")
	l.must(l.send("ann", delayed(`"sign", "params": {"id": 1}`)))
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatGuards}))
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "1 :0, 2 nobody" {
		t.Error(got)
	}
}

func TestMoreRightsDoNotReachAFailedCall(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards, "call: [order]")
	l.must(l.send("ann", delayed(`"order"`)))
	l.wait(1000)
	l.grant("ann", "call: [order, wipe]")
	l.must(l.run("", timer.Retry("own")))
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "1 nobody, 2 nobody, own forbidden" {
		t.Error(got)
	}
}

func TestACallerDisplacesOnlyCallsThatItCouldHaveMade(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards, `call: [{procedure: sign, rows: {claims: "row.owner == caller.name"}}]`)
	const forget = `{"steps": [{"forget": {"id": "'own'"}}]}`
	for sender, want := range map[string]string{"ann": "ok", "root": "forbidden"} {
		l.must(l.send("root", forget))
		l.must(l.send(sender, delayed(`"sign", "params": {"id": 2}`)))
		if got := said(l.send("ann", forget)); got != want {
			t.Errorf("forgetting a call of %s: %s", sender, got)
		}
	}
}

func TestOnlyTheGroupEmitsToItsTopicOfFiles(t *testing.T) {
	const forging = `procedures: {forge: {steps: [{emit: {topic: $files, value: 1}}]}}`
	const inline = `{"steps": [{"emit": {"topic": "$files", "value": 1}}]}`
	l := newLab(t, engine.FormatGuards-1, forging)
	l.must(l.send("root", inline))
	l.must(l.send("root", delayed(`"forge"`)))
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatGuards}))
	l.wait(1000)
	_, asPart := l.hold("root", inline)
	got := fmt.Sprint(said(l.send("root", inline)), " ", said(l.send("root", `{"procedure": "forge"}`)), " ", said(asPart), " ", l.view().Timers().Call("own").Code)
	if got != "invalid invalid invalid invalid" {
		t.Errorf("inline, called, as a part and delayed: %s", got)
	}
	switched := l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: lang.NewestVersion}))
	if !strings.Contains(switched.Outcome.Message, "procedures.forge.steps[0].emit.topic") {
		t.Errorf("language 7 should name the step: %+v", switched.Outcome)
	}
}

func TestARuleForTopicsLeavesTheOthersInAnOlderLanguage(t *testing.T) {
	l := newLab(t, 3, "procedures: {act: {steps: [{let: {a: 1}}]}}")
	l.grant("ann", "call: [act]\nappend: [news]")
	before := said(l.send("ann", `{"procedure": "act"}`))
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatGuards}))
	if after := said(l.send("ann", `{"procedure": "act"}`)); before != "forbidden" || after != "ok" {
		t.Errorf("%s before format 7, and then %s", before, after)
	}
}

// The first call leaves the compiled role behind, in which the procedure has its former name.
func TestASendersRoleFollowsASchemaChange(t *testing.T) {
	l := claimsLab(t, engine.FormatGuards, "call: [wipe]")
	l.must(l.send("ann", delayed(`"wipe"`)))
	l.wait(1000)
	l.must(l.send("root", `{"steps": [{"insert": {"table": "claims", "row": {"id": 2, "owner": "'bob'"}}}]}`))
	l.must(l.send("ann", delayed(`"wipe"`)))
	l.mustChange(strings.NewReplacer("  wipe: {", "  erase: {renamed_from: wipe, ", "call: wipe", "call: erase").Replace(claimsSchema))
	l.wait(1000)
	if got := l.claimsAndCalls(); got != "1 nobody" {
		t.Error(got)
	}
}
