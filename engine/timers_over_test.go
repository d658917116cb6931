package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/timer"
)

// In billedSchema, a second call for a row would add a second bill.
const billedSchema = `
tables:
  customers: {key: [id], columns: {id: {type: int}, fee: {type: int}, ends: {type: timestamp, optional: true}}, expires: ends}
  others: {key: [id], columns: {id: {type: int}, fee: {type: int}}}
  bills: {key: [customer, id], columns: {customer: {type: int}, id: {type: string, default: tx.id}, fee: {type: int}, due: {type: timestamp}}}
procedures:
  bill:
    private: true
    params: {customer: int, fee: int}
    steps:
      - insert: {table: bills, row: {customer: params.customer, fee: params.fee, due: tx.due}}
      - require: {expr: "params.fee > 0", code: no_fee}
      # more
schedules:
  monthly: {every: 30d, call: bill, over: customers, params: {customer: row.id}}
`

// biller is a group in which a run has begun. Its customers have the ids 10, 20 and so on.
type biller struct{ *lab }

func billedWith(changes ...string) string {
	return strings.NewReplacer(changes...).Replace(billedSchema)
}

func newBiller(t *testing.T, document string, fees ...int) biller {
	b := biller{newLab(t, engine.FormatGuards, document)}
	for i, fee := range fees {
		b.must(b.send("root", setFee(10*i+10, fee)))
	}
	b.does(timer.Start("monthly"), "null")
	b.pass(0, `"begun"`)
	return b
}

func setFee(id, fee int) string {
	return fmt.Sprintf(`{"steps": [{"upsert": {"table": "customers", "row": {"id": "params.id", "fee": "params.fee"}}}], "params": {"id": %d, "fee": %d}}`, id, fee)
}

func (b biller) remove(id int) {
	b.must(b.send("root", fmt.Sprintf(`{"steps": [{"delete": {"table": "customers", "key": [%d]}}]}`, id)))
}

func (b biller) schedule() *timer.Schedule { return b.view().Timers().Schedule("monthly") }

func (b biller) does(op program.Typed, want string) {
	b.t.Helper()
	if o := b.run("", op).Outcome; !strings.Contains(o.Code+string(o.Result), want) {
		b.t.Fatalf("%s gave %s%s (%s), want %s", op.Source, o.Result, o.Code, o.Message, want)
	}
}

func (b biller) pass(rows int, want string) {
	b.t.Helper()
	b.does(timer.Continue("monthly", b.schedule().Runs[0].DueMillis, rows), want)
}

const lastBatch, notLastBatch = `"done":true`, `"done":false`

// has compares the bills, and the called, waiting, failed and skipped rows of the run.
func (b biller) has(bills string, counts ...int64) {
	b.t.Helper()
	var got []string
	rows := b.scan("bills")
	for _, row := range rows {
		if got = append(got, fmt.Sprint(row["customer"], ":", row["fee"])); row["due"] != rows[0]["due"] {
			b.t.Fatalf("the bills have different due times: %v", rows)
		}
	}
	p := b.schedule().Runs[0].Rows
	if strings.Join(got, " ") != bills || [4]int64(counts) != [4]int64{p.Called, p.Waiting, p.Failed, p.Skipped} {
		b.t.Fatalf("got %v and %+v, want [%s] and %v", got, p, bills, counts)
	}
}

func TestRowsThatChangeDuringAScheduledRun(t *testing.T) {
	b := newBiller(t, billedWith("# more", `- insert: {table: customers, row: {id: "params.customer + 11", fee: 9}}`), 1, 2, 3, 4, 5)
	b.pass(1, notLastBatch)
	b.remove(20)
	for _, id := range []int{5, 25, 30, 70} {
		b.must(b.send("root", setFee(id, 7)))
	}
	b.must(b.send("root", `{"steps": [{"update": {"table": "customers", "key": [40], "set": {"ends": "tx.now"}}}]}`))
	b.millis += 5000
	b.pass(0, lastBatch)
	b.pass(0, timer.CodeStale)
	b.has("10:1 25:7 30:7 50:5", 4, 0, 0, 0)
}

func TestEachScheduledRowHasAWholeBudget(t *testing.T) {
	scans := `- each: {in: "[` + strings.Repeat("0,", 199) + `0]", as: i, do: [{scan: {table: others, as: none}}]}`
	b := newBiller(t, billedWith("# more", scans), 1, 2, 3)
	b.pass(0, `"rows":1`) // other transactions get their turn
	b.pass(2, lastBatch)
	b.has("10:1 20:2 30:3", 3, 0, 0, 0)
}

func TestAScheduledRowThatAbortsIsRetriedAndListed(t *testing.T) {
	b := newBiller(t, billedSchema, 0, 0, 0, 0, 5)
	taken := fmt.Sprintf("monthly:%d:1", b.schedule().Runs[0].Rows.Began)
	b.mustChange(billedWith("procedures:", "procedures:\n  idle: {}"))
	b.must(b.send("root", `{"steps": [{"later": {"id": "'`+taken+`'", "in": "1d", "call": "idle"}}]}`))
	b.pass(0, `{"aborted":4,"done":true,"rows":5}`)
	b.has("50:5", 1, 4, 0, 0)
	b.must(b.send("root", setFee(10, 1)))
	b.remove(20)
	b.wait(10_000)
	b.has("10:1 50:5", 2, 2, 0, 1)
	b.wait(20_000)
	b.has("10:1 50:5", 2, 0, 2, 1)

	failed := b.view().Timers().Calls("", 10, true)
	if d := failed[0]; len(failed) != 2 || d.Code != "no_fee" || show(d.Params, nil) != `{"id":30}` {
		t.Fatalf("the first of %d failed rows is %+v", len(failed), d)
	}
	if got := said(b.send("root", `{"steps": [{"forget": {"id": "'`+failed[0].ID+`'"}}]}`)); got != program.CodeConflict {
		t.Errorf("a step that forgets the row: %s", got)
	}
	b.does(timer.Forget(failed[1].ID), "null")
	b.must(b.send("root", setFee(30, 3)))
	b.does(timer.Rerun("monthly"), "null")
	b.wait(1)
	b.has("10:1 30:3 50:5", 3, 0, 0, 2)
	b.does(timer.Rerun("monthly"), timer.CodeNotFailed)
	if r := b.view().Timers(); r.Summary().RowsAside != 0 || r.Call(taken).Procedure != "idle" {
		t.Errorf("at the end: %+v", r.Summary())
	}
}

func TestScheduledRunsNeverOverlap(t *testing.T) {
	b := newBiller(t, billedSchema, 1, 2)
	s := b.schedule()
	b.millis += s.EveryMillis
	regular := timer.RunSchedule("monthly", s.LastDueMillis, b.millis)
	b.does(timer.Start("monthly"), timer.CodeNotReady)
	b.does(regular, timer.CodeStale)
	b.pass(0, lastBatch)
	b.does(regular, timer.ResultBegun)
	b.does(regular, timer.CodeStale)
	b.pass(0, lastBatch)
	if bills, runs := len(b.scan("bills")), b.schedule().Committed; bills != 4 || runs != 2 {
		t.Errorf("%d bills in %d runs", bills, runs)
	}
}

func TestAHeldRowDoesNotStopAScheduledRun(t *testing.T) {
	b := newBiller(t, billedSchema, 1, 2, 3)
	barrier, _ := b.hold("root", "")
	b.pass(0, "held")
	b.decide(barrier, true)
	b.millis += 60_000
	part, v := b.hold("root", setFee(20, 7))
	b.must(v)
	b.pass(0, `{"aborted":0,"done":true,"rows":3}`)
	for range 4 { // more often than it has attempts
		b.wait(30_000)
	}
	b.has("10:1 30:3", 2, 1, 0, 0)
	b.decide(part, true)
	b.wait(5000)
	b.has("10:1 20:7 30:3", 3, 0, 0, 0)
}

func TestAScheduledRunThroughPausesAndRestores(t *testing.T) {
	for name, stop := range map[string]func(biller) (paused string){
		"pause by name": func(b biller) string { b.does(timer.Pause("monthly"), "null"); return "monthly" },
		"pause":         func(b biller) string { b.does(timer.Pause(""), "null"); return "" },
		"fork":          func(b biller) string { b.restore(b.backup(), false); return "" },
		"restore": func(b biller) string {
			backup := b.backup()
			b.pass(0, lastBatch)
			b.restore(backup, true)
			return ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBiller(t, billedSchema, 1, 0, 3)
			b.pass(2, notLastBatch)
			b.must(b.send("root", setFee(20, 2)))
			paused := stop(b)
			b.wait(10_000)
			b.pass(0, timer.CodeStale)
			b.has("10:1", 1, 1, 0, 0)
			b.does(timer.Resume(paused, true), "null")
			b.wait(60_000)
			b.has("10:1 20:2 30:3", 3, 0, 0, 0)
			b.does(timer.Pause(paused), "null")
			b.does(timer.Start("monthly"), timer.CodeNotReady)
		})
	}
}

func TestAScheduledRunFollowsRenamesAndConversions(t *testing.T) {
	b := newBiller(t, billedSchema, 1, 0, 3)
	b.pass(2, notLastBatch)
	b.mustChange(billedWith("customers: {", "clients: {renamed_from: customers, ", "over: customers", "over: clients", "30d", "31d",
		"  bill:", "  charge:\n    renamed_from: bill", "call: bill", "call: charge", "int}, ends", `int, from: "old.fee + 100"}, ends`))
	b.wait(10_000)
	b.has("10:1 20:100 30:103", 3, 0, 0, 0)
}

func TestAScheduledRunEndsIfItLosesItsTable(t *testing.T) {
	for _, next := range []string{billedWith("over: customers", "over: others"), billedWith("over: customers, ", "", "row.id", "1, fee: 1")} {
		b := newBiller(t, billedSchema, 1, 0, 3)
		b.pass(2, notLastBatch)
		plan := b.view().Rehearse([]byte(next), b.machine.Compiled().Env(), 0, nil)
		if d := plan.Dependants; len(d) != 1 || !strings.Contains(d[0].Detail, "keep the schedule") {
			t.Errorf("the plan has %v", d)
		}
		b.mustChange(next)
		b.does(timer.Rerun("monthly"), timer.CodeNotFailed)
		b.wait(10_000)
		b.wait(20_000)
		if b.has("10:1", 1, 0, 1, 0); b.schedule().Failing() == nil {
			t.Error("the run has not failed")
		}
	}
}

func TestMistakesInAScheduleOverATable(t *testing.T) {
	b := newBiller(t, billedSchema)
	b.pass(0, `"done":true,"rows":0`)
	for _, c := range [][3]string{
		{"over: customers", "over: nobody", `there is no table "nobody"`},
		{"over: customers", "over: [customers]", "monthly.over"},
		{"call: bill", "call: bil", `there is no procedure "bil"`},
		{"customer: row.id", "fee: 1", `the param "customer" of bill: give this param a value, or name it after a column`},
		{"row.id", "row.id, tip: 1", `has no param "tip"`},
		{"row.id", "row.ends", "monthly.params.customer"},
		{"fee: int}", "fee: int, ends: timestamp}", "the column may be null"},
	} {
		if o := b.propose(billedWith(c[0], c[1])).Outcome; o.Committed || !strings.Contains(o.Message, c[2]) {
			t.Errorf("%s gave %q, want %q", c[1], o.Message, c[2])
		}
	}
	old := newLab(t, engine.FormatFiles, "{}")
	if o := old.propose(billedWith("private: true", "")).Outcome; o.Committed || !strings.Contains(o.Message, `unknown field "over"`) {
		t.Errorf("language 6 gave %q", o.Message)
	}
}

func TestAScheduleOverATableNeedsItsFormat(t *testing.T) {
	l := newLab(t, engine.FormatGuards-1, "{}")
	l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: 7})))
	if o := l.propose(billedSchema).Outcome; !strings.Contains(o.Message, "cluster format 7") {
		t.Errorf("format 6, which can't continue a run, gave %+v", o)
	}
}

func TestARunLeavesOutWhatARetriedRowInserts(t *testing.T) {
	b := newBiller(t, billedWith("# more", `- insert: {table: customers, row: {id: "params.customer + 11", fee: 9}}`), 0, 2, 3)
	b.pass(1, notLastBatch)
	b.must(b.send("root", setFee(10, 1)))
	b.wait(10_000)
	b.has("10:1 20:2 30:3", 3, 0, 0, 0)
}

func TestAScheduledRunWaitsForASequenceAndCascades(t *testing.T) {
	b := newBiller(t, billedWith("procedures:", `  rates: {key: [id], columns: {id: {type: decimal, scale: 1}}}
  notes: {key: [id], columns: {id: {type: int, sequence: true}, rate: {type: decimal, scale: 3, references: rates, on_delete: cascade}}}
procedures:
  note:
    params: {rate: decimal}
    steps:
      - delete: {table: rates, key: [params.rate], optional: true}
      - insert: {table: rates, row: {id: params.rate}}
      - insert: {table: notes, row: {rate: params.rate}}`, "# more", `- call: {procedure: note, params: {rate: "decimal('1.50')"}}`), 1, 2, 3, 4)
	part, v := b.hold("root", `{"procedure": "note", "params": {"rate": "7"}}`)
	b.must(v)
	b.pass(2, notLastBatch)
	b.has("", 0, 2, 0, 0)
	b.reopen(b.backup())
	b.decide(part, true)
	b.wait(5000)
	b.has("10:1 20:2 30:3 40:4", 4, 0, 0, 0)
	if notes := b.scan("notes"); len(notes) != 2 || notes[1]["id"] != 5.0 || b.brokenRow() != "" {
		t.Errorf("the notes are %v", notes)
	}
}

func TestARunLeavesOutAHeldRowThatItHasInserted(t *testing.T) {
	b := newBiller(t, billedWith("# more", `- insert: {table: customers, row: {id: "params.customer + 11", fee: 9}}`), 1, 2, 3)
	b.pass(1, notLastBatch)
	part, v := b.hold("root", setFee(21, 8))
	b.must(v)
	b.pass(0, lastBatch)
	b.decide(part, true)
	b.wait(10_000)
	b.has("10:1 20:2 30:3", 3, 0, 0, 0)
}
