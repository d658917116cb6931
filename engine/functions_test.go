package engine_test

import (
	"fmt"
	"testing"

	"lockstep/engine"
)

func TestFunctionsMeetRightsHoldsAndRestores(t *testing.T) {
	const (
		document = `
functions: {size: {params: {text: string}, expr: %d}}
tables: {t: {key: [id], columns: {id: {type: string}}}}
procedures: {p: {params: {id: string}, steps: [{upsert: {table: t, row: {id: params.id}}}], return: "size(params.id)"}}`
		call = `{"procedure": "p", "params": {"id": "ab"}}`
	)
	l := newLab(t, engine.NewestFormat, fmt.Sprintf(document, 0))
	want := func(when, result string) {
		t.Helper()
		if got := string(l.must(l.send("ann", call))); got != result {
			t.Errorf("%s: got %s, want %s", when, got, result)
		}
		if o := l.send("ann", `{"procedure": "p", "params": {"id": "long"}}`).Outcome; o.Committed {
			t.Errorf("%s: the role uses the schema's function", when)
		}
	}
	l.grant("ann", `call: [{procedure: p, when: "size(params.id) < 3"}]`)
	want("at first", "0")
	backup := l.backup()

	attempt, _ := l.hold("root", call)
	before := l.machine.Compiled()
	if l.propose(fmt.Sprintf(document, 1)); l.machine.Compiled() != before {
		t.Error("the function of a prepared part has changed")
	}
	l.decide(attempt, true)
	l.mustChange(fmt.Sprintf(document, 1))
	want("after the change", "1")

	l.recoverFrom(backup)
	want("after a recovery", "0")
}
