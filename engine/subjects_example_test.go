package engine_test

import (
	"testing"

	"lockstep/engine"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/testdata/tally"
)

func TestASubjectNeedsOnlyItsPackageAndARow(t *testing.T) {
	const document = "tables: {t: {key: [id], columns: {id: {type: int}}}}"
	older := newLab(t, engine.FormatFiles, document)
	engine.AddTallies(older.machine)
	if v := older.run("", tally.Add("a", 1)); v.Kind != outcome.StaleSchema {
		t.Errorf("an older format replies %+v", v)
	}

	l := newLab(t, engine.FormatGuards, document)
	if v := l.run("", tally.Add("a", 1)); v.Kind != outcome.StaleSchema {
		t.Errorf("a machine without the row replies %+v", v)
	}
	engine.AddTallies(l.machine)
	l.must(l.run("", tally.Add("a", 2)))
	if sum := string(l.must(l.run("", tally.Add("a", 3)))); sum != "5" {
		t.Errorf("the result is %s", sum)
	}
	if o := l.run("", tally.Add("a", -6)).Outcome; o.Code != program.CodeLimitExceeded || o.Step != program.OperationStep {
		t.Errorf("an abort has the outcome %+v", o)
	}

	asCaller := tally.Add("a", 1)
	asCaller.Source = program.NewOperation("tally.add", []string{"a"}).Source
	if v := l.run("root", asCaller); v.Kind != outcome.StaleSchema {
		t.Errorf("a caller runs an operation that declares no rights: %+v", v)
	}

	barrier, _ := l.hold("root", "")
	if v := l.run("", tally.Add("a", 1)); v.Kind != outcome.Held {
		t.Errorf("under a barrier the reply is %+v", v)
	}
	l.decide(barrier, false)

	l.restore(l.backup(), false)
	if sum, err := tally.Read(l.view().Records(), "a"); sum != 5 || err != nil {
		t.Errorf("a restored group has the sum %d: %v", sum, err)
	}
}
