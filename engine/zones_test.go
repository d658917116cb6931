package engine_test

import (
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/schema"
	"lockstep/router/zones"
)

// At this time it is July 16 in Casablanca by the early rules, and July 15 by the current ones.
const zonedSchema = `time_zones: [Africa/Casablanca]
tables:
  days:
    key: [id]
    columns: {id: {type: int}, at: {type: timestamp, default: "timestamp('2030-07-15T23:30:00Z')"}, note: {type: string, optional: true}}
    checks: [{expr: "date(row.at, 'Africa/Casablanca').day() == row.id", code: wrong_day}]
procedures:
  day: {return: "date(timestamp('2030-07-15T23:30:00Z'), 'Africa/Casablanca').day()"}
`

const addDay = `{"steps": [{"insert": {"table": "days", "row": {"id": 16}}}]}`

// proposeStored begins a schema change with lines and the rules of zones.
func (l *lab) proposeStored(document string, rules *zones.Rules) outcome.Reply {
	l.t.Helper()
	doc, problems := schema.ParseFile("schema.yaml", []byte(document))
	if problems == nil {
		doc, problems = doc.WithZones(rules.Zone)
	}
	if problems != nil {
		l.t.Fatal(problems)
	}
	return l.propose(string(doc.Stored()))
}

func (l *lab) wantDay(when, day string, line int) {
	l.t.Helper()
	got, at := string(l.must(l.send("root", `{"procedure": "day"}`))), l.machine.Compiled().Doc.Outline().Find("procedures", "day")
	if got != day || at == nil || at.Line != line || at.File != "schema.yaml" {
		l.t.Fatalf("%s: the day is %s at %+v, want %s at line %d", when, got, at, day, line)
	}
}

func TestZonesAndLinesGoWhereTheSchemaGoes(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "{}")
	l.must(l.proposeStored(zonedSchema, zones.Early))
	l.restore(l.backup(), false)
	l.wantDay("in a fork", "16", 8)
	l.restore(l.backup(), true)
	l.wantDay("after a restore", "16", 8)
	l.must(l.proposeStored(strings.Replace(zonedSchema, ", note: {type: string, optional: true}", "", 1), zones.Early))
	l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: "days.note"}})))
	l.wantDay("after undoing a drop", "16", 8)
	if text := string(l.machine.Compiled().Doc.AsWritten()); !strings.Contains(text, `"columns":{"id":`) || !strings.Contains(text, `"note":`) {
		t.Errorf("the document is %s", text)
	}
}

func TestOtherRulesMustKeepTheChecks(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "{}")
	l.must(l.proposeStored(zonedSchema, zones.Early))
	l.must(l.send("root", addDay))
	l.must(l.proposeStored(zonedSchema, zones.Current))
	l.reopen(l.backup())
	for l.machine.Change() != nil {
		l.advanceChange(0)
	}
	if _, ends := l.machine.ChangeEnds(); len(ends) != 1 || ends[0].Broken != 1 {
		t.Fatalf("the change ended with %+v", ends)
	}
	l.wantDay("after the refusal", "16", 8)
	l.must(l.send("root", `{"steps": [{"delete": {"table": "days", "key": [16]}}]}`))
	l.must(l.proposeStored(zonedSchema, zones.Current))
	l.wantDay("without the row", "15", 8)
}

func TestARestoredCheckNeedsTheRulesThatVerifiedIt(t *testing.T) {
	for rules, want := range map[*zones.Rules]int{zones.Early: 1, zones.Current: 0} {
		l := newLab(t, engine.FormatGuards, "{}")
		l.must(l.proposeStored(zonedSchema, zones.Early))
		l.must(l.send("root", addDay))
		l.must(l.proposeStored("time_zones: [Africa/Casablanca]", rules))
		l.reopen(l.backup())
		l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: "days"}})))
		if got := len(l.machine.Compiled().Table("days").Checks); got != want {
			t.Errorf("the table has %d checks, want %d", got, want)
		}
	}
}

func TestARestoredCheckOutlivesAnotherZone(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "{}")
	l.must(l.proposeStored(zonedSchema, zones.Early))
	l.must(l.proposeStored("time_zones: [Africa/Casablanca, Europe/Berlin]", zones.Early))
	l.reopen(l.backup())
	l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: "days"}})))
	if len(l.machine.Compiled().Table("days").Checks) != 1 {
		t.Error("the check is gone, although its rules are the same")
	}
}

// A node that has lost an answer recognizes its own change by the hash.
func TestChangesThatDifferInRulesEndWithOtherHashes(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "{}")
	l.must(l.proposeStored(zonedSchema, zones.Early))
	l.must(l.send("root", addDay))
	for _, rules := range []*zones.Rules{zones.Current, zones.Early} {
		l.must(l.proposeStored(strings.Replace(zonedSchema, "wrong_day", "other_day", 1), rules))
		for l.machine.Change() != nil {
			l.advanceChange(0)
		}
	}
	if _, ends := l.machine.ChangeEnds(); len(ends) != 2 || ends[0].Hash == ends[1].Hash {
		t.Errorf("the changes ended with %+v", ends)
	}
}

func TestLinesPassAHoldAndRulesWait(t *testing.T) {
	l := newLab(t, engine.FormatGuards, "{}")
	l.must(l.proposeStored(zonedSchema, zones.Early))
	_, held := l.hold("root", addDay)
	l.must(held)
	before := l.machine.Position()
	l.must(l.proposeStored("\n\n"+zonedSchema, zones.Early))
	if after := l.machine.Position(); after.Revision != before.Revision || after.Schema != before.Schema {
		t.Errorf("moving lines led from %+v to %+v", before, after)
	}
	if v := l.proposeStored(zonedSchema, zones.Current); v.Outcome.Committed {
		t.Error("the rules changed under a prepared part")
	}
	l.reopen(l.backup())
	l.wantDay("after a restart", "16", 10)
}

func TestReleasedFormatsRefuseZonesAsBefore(t *testing.T) {
	l := newLab(t, engine.FormatFiles, "{}")
	const want = `time_zones (line 1): unknown field "time_zones"; known here: tables, procedures, topics, schedules`
	if got := l.propose(`{"time_zones":[]}`).Outcome.Message; got != want {
		t.Errorf("got %q", got)
	}
	if got := l.proposeStored("tables: {}", zones.Early).Outcome.Message; !strings.Contains(got, "not JSON") {
		t.Errorf("a document with lines gave %q", got)
	}
}

// A formula may have passed over the fault of a zone that was unknown, and a new computed column has values at once.
func TestFormulasFollowZonesAndExpiries(t *testing.T) {
	const table = `
tables:
  t:
    key: [id]
    columns: {id: {type: int}, at: {type: timestamp}, zone: {type: string}MORE}
    indexes: {known: {columns: [at], where: "date(row.at, row.zone) > date('2000-01-01') || row.id == 1"}}
`
	l := newLab(t, engine.NewestFormat, "{}")
	apply := func(document string) {
		l.must(l.proposeStored(document, zones.Current))
		for l.machine.Change() != nil {
			l.must(l.advanceChange(0))
		}
	}
	plain := strings.Replace(table, "MORE", "", 1)
	apply(plain)
	before := l.machine.Compiled().Table("t").Index("known").ID
	if apply("time_zones: [Asia/Tokyo]" + plain); l.machine.Compiled().Table("t").Index("known").ID == before {
		t.Error("a new zone doesn't build the index again")
	}
	apply(plain)
	expiring := strings.Replace(table, "MORE", ", ends: {type: timestamp, computed: row.at}", 1) + "    expires: ends\n"
	if plan := l.view().Rehearse([]byte(expiring), l.machine.Compiled().Env(), 0, nil).Plan; len(plan.Lost) != 1 || plan.Lost[0].Deletes == "" {
		t.Errorf("the plan %+v doesn't say that rows are deleted", plan)
	}
}
