package engine_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/internal/erase"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

const clinicSchema = `
tables:
  patients: {key: [id], columns: {id: {type: string}, name: {type: string, default: "''"}, note: {type: string, default: "''"}, code: {type: string, default: "''"}}, indexes: {}}
  old: {key: [id], columns: {id: {type: string}}}
  queue: {key: [id], columns: {id: {type: string}}}
  waiting: {key: [id], columns: {id: {type: string}}}
  seats: {key: [id], columns: {id: {type: string}, until: {type: timestamp}}, expires: until}
topics: {mail: {retain: {age: 1s}}, archive: {retain: {age: 7d}}}
procedures:
  look: {params: {id: string, tag: string}, return: "1"}
  grow: {params: {id: string, added: string}, steps: [{upsert: {table: queue, row: {id: params.added}}}]}
  fail: {params: {id: string}, steps: [{require: {expr: "false", code: never}}]}
  greet: {steps: [{scan: {table: queue, as: all}}, {require: {expr: "size(all) == 0 || int(all[0].id) > 0", code: never}}]}
schedules:
  visit: {every: 3000d, call: look, over: queue, params: {id: row.id, tag: "'x'"}}
  greeting: {every: 3000d, call: greet}
`

const eraseMinute, eraseHour = 60_000, 3_600_000

// clinic is a quiet group in which a test plants a random value in each place.
type clinic struct {
	*quietGroup
	document string
	planted  map[string]string // by place
	steps    int
	waited   map[string]bool
}

func newClinic(t *testing.T) *clinic {
	c := &clinic{quietGroup: &quietGroup{lab: newLab(t, engine.FormatTenants, clinicSchema)}, document: clinicSchema, planted: map[string]string{}, waited: map[string]bool{}}
	c.pass(1)
	return c
}

func (c *clinic) plant(place string) string {
	c.planted[place] = "m" + rand.Text()
	return c.planted[place]
}

// found returns the places whose values any key or value has.
func (c *clinic) found() (places []string) {
	for _, place := range slices.Sorted(maps.Keys(c.planted)) {
		if c.stores(c.planted[place]) {
			places = append(places, place)
		}
	}
	return places
}

func (c *clinic) wantAllFound() {
	c.t.Helper()
	for place, planted := range c.planted {
		if !c.stores(planted) {
			c.t.Errorf("the value for %q is not stored", place)
		}
	}
}

func stepsOf(format string, args ...any) string {
	return `{"steps": [` + fmt.Sprintf(format, args...) + `]}`
}

func (c *clinic) do(format string, args ...any) {
	c.t.Helper()
	c.must(c.send("root", stepsOf(format, args...)))
}

func (c *clinic) put(table, id string) {
	c.do(`{"upsert": {"table": %q, "row": {"id": "'%s'"}}}`, table, id)
}

func (c *clinic) remove(table, id string) {
	c.do(`{"delete": {"table": %q, "key": ["'%s'"]}}`, table, id)
}

func (c *clinic) edit(from, to string) {
	c.t.Helper()
	if !strings.Contains(c.document, from) {
		c.t.Fatalf("the schema lacks %s", from)
	}
	c.document = strings.Replace(c.document, from, to, 1)
	c.mustChange(c.document)
}

func (c *clinic) dropNotes() { c.edit(`note: {type: string, default: "''"}, `, "") }

func (c *clinic) runOver(table, procedure, params string, run, rows int) string {
	o := c.send("root", fmt.Sprintf(`{"procedure": %q, "params": {%s}, "over": {"table": %q, "run": %d, "rows": %d}}`, procedure, params, table, run, rows)).Outcome
	return string(o.Result) + o.Message
}

func (c *clinic) runSchedule(name string) {
	c.must(c.run("", timer.Start(name)))
	for range 2 {
		c.run("", timer.Continue(name, c.view().Timers().Schedule(name).Runs[0].DueMillis, 0))
	}
}

func (l *lab) purge(d engine.Drop) {
	l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: d.Name, Revision: d.Revision, Purge: true}}))
}

func (c *clinic) begin() engine.Erasure {
	c.t.Helper()
	var result struct{ Mark uint64 }
	if err := json.Unmarshal(c.must(c.run("", engine.BeginErasure())), &result); err != nil {
		c.t.Fatal(err)
	}
	all := c.erasures().Waiting
	e := all[len(all)-1]
	if e.Mark != result.Mark || e.Index != c.index {
		c.t.Fatalf("entry %d has begun %+v with the result %+v", c.index, e, result)
	}
	return e
}

func (c *clinic) erasures() engine.Erasures { return orFail(c.view().Erasures()) }

// step takes the next steps of erasures, and returns what the oldest then waits for.
func (c *clinic) step() []string {
	c.t.Helper()
	for range 100 {
		op, waitsFor, err := c.view().NextErasureStep()
		if err != nil {
			c.t.Fatal(err)
		}
		if op == nil {
			for _, what := range waitsFor {
				c.waited[what] = true
			}
			return waitsFor
		}
		c.must(c.run("", *op))
		c.steps++
	}
	c.t.Fatal("the steps don't end")
	return nil
}

// serve does what the primary does in five minutes. It also repeats operations whose time has not come.
func (c *clinic) serve() {
	c.pass(5 * eraseMinute)
	for _, d := range orFail(c.view().Drops()) {
		if d.EndMillis <= c.millis {
			c.purge(d)
		}
	}
	if due := c.machine.Position().FilesDueMillis; due != 0 && due <= c.millis {
		c.must(c.run("", file.Housekeep()))
	}
	for _, e := range orFail(c.view().Expiries()) {
		if e.AtMillis <= c.millis {
			c.must(c.run("", timer.Expire(e.Table, 100)))
		}
	}
	c.must(c.run("", erase.Ready()))
	c.step()
}

func (c *clinic) serveUntilReady(e engine.Erasure) engine.Erasure {
	c.t.Helper()
	for c.step(); c.erasures().Ready.Mark < e.Mark; c.serve() {
		if c.millis > e.DueMillis {
			c.t.Fatalf("%+v is overdue, and waits for %q", e, c.step())
		}
	}
	return c.erasures().Ready
}

func (c *clinic) keepIDsFor(millis int64) {
	c.log(entry.Encode(&entry.Settings{Origin: c.origin(), TimeMillis: c.millis, Version: 1, KeyRetentionMillis: millis}))
}

func (c *clinic) plantInRows() {
	c.do(`{"insert": {"table": "patients", "row": {"id": "'stays'", "name": "'%s'", "note": "'%s'", "code": "'%s'"}}}`,
		c.plant("overwritten value"), c.plant("dropped column"), c.plant("converted column"))
	c.do(`{"update": {"table": "patients", "key": ["'stays'"], "set": {"name": "'twin'"}}}`)
	c.do(`{"insert": {"table": "patients", "row": {"id": "'changes'", "note": "'%s'"}}}`, c.plant("dropped column in later events"))
	c.put("old", c.plant("dropped table"))

	twin := c.plant("violation")
	c.do(`{"insert": {"table": "patients", "row": {"id": "'%s'", "name": "'twin'"}}}`, twin)
	abandoned := c.plant("column of an abandoned change")
	c.do(`{"insert": {"table": "patients", "row": {"id": "'half'", "name": "'%s'"}}}`, abandoned[:9])
	c.propose(strings.NewReplacer("indexes: {}", "indexes: {one: {columns: [name], unique: true}}",
		"code: {", fmt.Sprintf(`whole: {type: string, from: "old.name + '%s'"}, code: {`, abandoned[9:])).Replace(c.document))
	for c.machine.Change() != nil {
		c.advanceChange(0)
	}
	c.remove("patients", twin)

	c.edit("indexes: {}", "indexes: {by_name: {columns: [name]}}")
	c.do(`{"insert": {"table": "patients", "row": {"id": "'%s'"}}}`, c.plant("dropped index"))
	c.edit("indexes: {by_name: {columns: [name]}}", "indexes: {}")
	c.remove("patients", c.planted["dropped index"])

	c.edit(`code: {type: string, default: "''"}`, `code: {type: int, default: 0, from: "size(old.code)"}`)
	c.dropNotes()
	c.edit("  old: {key: [id], columns: {id: {type: string}}}\n", "")
}

func (c *clinic) plantInRuns() {
	last := c.plant("cursor of a run")
	c.put("queue", last)
	c.runOver("queue", "look", fmt.Sprintf(`"tag": %q`, c.plant("params of a run")), 1, 9)
	c.remove("queue", last)

	c.put("queue", c.plant("last key of a schedule"))
	c.runSchedule("visit")
	c.remove("queue", c.planted["last key of a schedule"])
	c.put("queue", c.plant("error of a schedule"))
	c.runSchedule("greeting")
	c.remove("queue", c.planted["error of a schedule"])

	c.put("queue", "a")
	c.put("queue", "z")
	c.runOver("queue", "grow", fmt.Sprintf(`"added": %q`, c.plant("mark of a restarted run")), 1, 1)
	for _, id := range []string{"a", "z", c.planted["mark of a restarted run"]} {
		c.remove("queue", id)
	}
	c.runOver("queue", "grow", `"added": ""`, 2, 1)
}

func (c *clinic) plantInTimers() {
	seat := `{"upsert": {"table": "seats", "row": {"id": "'%s'", "until": "tx.now + duration('%s')"}}}`
	spared := c.plant("spared row")
	c.do(seat, spared, "1s")
	attempt, _ := c.hold("root", stepsOf(seat, spared, "1h"))
	c.millis += 2000
	c.decide(attempt, false)
	c.do(seat, c.plant("floor of expiries"), "1s")
	c.millis += 2000
	c.must(c.run("", timer.Expire("seats", 100)))

	later := `{"later": {"id": "%s", "in": "1000d", "call": "look", "params": {"id": "''", "tag": "''"}}}`
	c.do(later, "'"+c.plant("floor of the queue")+"'")
	for range 32 { // the floor rises after 1024 calls have left the queue
		c.do(`{"each": {"in": "[%s]", "as": "i", "do": [`+later+`]}}`, strings.Repeat("0,", 32)+"0", "'other'")
	}
	c.do(`{"forget": {"id": "'other'"}}, {"forget": {"id": "'%s'"}}`, c.planted["floor of the queue"])
}

func (c *clinic) plantInTopicsAndFiles() {
	worker, former := topic.Ref{Topic: "mail", Consumer: "worker"}, topic.Ref{Topic: "mail", Consumer: "former"}
	for _, ref := range []topic.Ref{worker, former} {
		c.must(c.run("root", topic.PutConsumer(ref, topic.Config{}, topic.From{})))
	}
	draft := topic.Draft{ID: c.plant("message id"), Key: c.plant("key of a delivery"), Value: fmt.Appendf(nil, "%q", c.plant("message"))}
	c.must(c.run("root", topic.Append("mail", []topic.Draft{draft})))
	c.receive(former)
	c.must(c.run("root", topic.DeleteConsumer(former)))
	got, _ := c.receive(worker)
	c.must(c.run("root", topic.Retry(worker, []string{got[0].Receipt}, 1, c.plant("error of a consumer"))))
	c.must(c.run("root", topic.Seek(worker, topic.From{End: true})))

	path := c.plant("folder") + "/" + c.plant("path")
	whole := file.Write{Path: path, Key: "k", Data: []byte(c.plant("removed file")), Step: file.Step{Begin: true, Finish: true}}
	c.must(c.run("root", whole.Operation()))
	c.must(c.run("root", file.Remove(path, file.Condition{})))
	left := file.Write{Path: "left", Key: c.plant("key of an upload"), Data: []byte(c.plant("idle upload")), Step: file.Step{Begin: true}}
	c.must(c.run("root", left.Operation()))
}

func (c *clinic) plantEverywhere() {
	c.plantInRows()
	c.plantInRuns()
	c.plantInTimers()
	c.plantInTopicsAndFiles()
	c.must(c.send("root", fmt.Sprintf(`{"steps": [], "return": "'%s'"}`, c.plant("outcome"))))
	c.must(c.conclude("root", fmt.Sprintf(`{"steps": [], "return": "'%s'"}`, c.plant("coordinator's record"))))
	c.must(c.run("", coordinator.Finish(c.machine.Coordinated())))
}

func TestAReadyErasureLeavesNoDeletedValue(t *testing.T) {
	for _, keptMillis := range []int64{10 * eraseMinute, 24 * eraseHour} {
		c := newClinic(t)
		c.keepIDsFor(keptMillis)
		c.plantEverywhere()
		c.wantAllFound()
		rows := fmt.Sprint(c.scan("patients")[1:])
		e := c.begin()
		for c.erasures().Ready.Mark == 0 && c.millis <= e.DueMillis {
			c.do(`{"update": {"table": "patients", "key": ["'changes'"], "set": {"name": "tx.id"}}}`)
			c.serve()
			c.wait(0)
			if c.millis < e.BeganMillis+keptMillis-eraseMinute && !(c.stores(c.planted["outcome"]) && c.stores(c.planted["message id"])) {
				t.Fatalf("an id has ended after %d ms", c.millis-e.BeganMillis)
			}
		}
		ready := c.serveUntilReady(e)
		if left := c.found(); left != nil {
			t.Errorf("these are left: %q", left)
		}
		if left := orFail(c.view().ErasureLeftovers(ready, nil)); left != nil {
			t.Errorf("the leftovers are %+v", left)
		}
		if after := fmt.Sprint(c.scan("patients")[1:]); after != rows {
			t.Errorf("the rows %s became %s", rows, after)
		}
		for _, want := range []string{"the change feed", "the dropped column patients.note", "the dropped table old"} {
			if !c.waited[want] {
				t.Errorf("it never waited for %s, but for %v", want, c.waited)
			}
		}
		c.wantIn(c.runOver("queue", "look", fmt.Sprintf(`"tag": %q`, c.planted["params of a run"]), 1, 9), `"called":1,"done":true`)
		c.wantIn(c.runOver("queue", "look", `"tag": "other"`, 1, 9), "other params")

		c.do(`{"upsert": {"table": "seats", "row": {"id": "'late'", "until": "tx.now - duration('9000h')"}}}`)
		c.wantIn(string(c.must(c.run("", timer.Expire("seats", 100)))), "1")
	}
}

// Time alone doesn't end these. So the test above needs the sweep.
func TestSweepAllClearsWhatTimeDoesNot(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.plantEverywhere()
	for range 26 * 12 {
		c.serve()
		c.wait(0)
	}
	want := []string{
		"column of an abandoned change", "converted column", "cursor of a run", "dropped column", "dropped column in later events",
		"error of a consumer", "error of a schedule", "floor of expiries", "floor of the queue", "last key of a schedule",
		"mark of a restarted run", "params of a run", "spared row", "violation",
	}
	if got := c.found(); !slices.Equal(got, want) {
		t.Errorf("after a day, these are left:\n%q, want\n%q", got, want)
	}
	if err := engine.SweepAll(c.machine); err != nil {
		t.Fatal(err)
	}
	if left := c.found(); left != nil {
		t.Errorf("these are left: %q", left)
	}
}

func TestAnErasureWaitsForWorkThatIsUnderWay(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.do(`{"upsert": {"table": "seats", "row": {"id": "'%s'", "until": "tx.now"}}}`, c.plant("expired row"))
	attempt, _ := c.hold("root", stepsOf(`{"upsert": {"table": "old", "row": {"id": "'%s'"}}}`, c.plant("prepared row")))
	c.must(c.conclude("root", fmt.Sprintf(`{"steps": [], "return": "'%s'"}`, c.plant("open record"))))
	c.put("queue", c.plant("cursor of a change"))
	c.put("queue", "z")
	c.propose(strings.Replace(c.document, "queue: {", "queue: {checks: [{expr: \"row.id != ''\", code: empty}], ", 1))
	c.advanceChange(1)
	c.remove("queue", c.planted["cursor of a change"])
	e := c.begin()
	c.wantIn(fmt.Sprint(c.step()), "[transactions across groups the removal of expired rows of seats]")
	for range 24 {
		c.serve()
	}
	manifest := coordinator.Record{ID: entry.ID{Key: c.plant("manifest")}, Coordinator: coordinator.Group{Name: "billing"}}
	c.must(c.run("", participant.Decide{Attempt: attempt, Manifest: manifest.Encode()}.Operation()))
	decidedIn := c.index
	if names, complete, err := c.view().CoordinatingGroups(nil); fmt.Sprint(names, complete, err) != "[billing] true <nil>" {
		t.Errorf("the coordinators are %v, %t, %v", names, complete, err)
	}
	c.wantIn(fmt.Sprint(c.step()), "[transactions across groups]")
	c.must(c.run("", coordinator.Finish(c.machine.Coordinated())))
	c.wantIn(fmt.Sprint(c.step()), "[the schema change in progress]")
	for c.machine.Change() != nil {
		c.advanceChange(0)
	}
	e.DueMillis += 2 * eraseHour
	if ready := c.serveUntilReady(e); ready.Index <= decidedIn || c.found() != nil {
		t.Errorf("%+v leaves %q; the decision was entry %d", ready, c.found(), decidedIn)
	}
}

func TestAPreparedPartDoesNotBringBackADeadColumn(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.do(`{"insert": {"table": "patients", "row": {"id": "'a'", "note": "'%s'"}}}`, c.plant("dropped column"))
	c.dropNotes()
	e := c.begin()
	for range 24 {
		c.serve()
	}
	attempt, _ := c.hold("root", stepsOf(`{"update": {"table": "patients", "key": ["'a'"], "set": {"name": "'b'"}}}`))
	c.purge(orFail(c.view().Drops())[0])
	c.wantIn(fmt.Sprint(c.step()), "[transactions across groups]")
	c.decide(attempt, true)
	if c.serveUntilReady(e); c.found() != nil {
		t.Errorf("these are left: %q", c.found())
	}
}

func TestASweepSparesWhatWasDroppedAfterTheMark(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	c.do(`{"insert": {"table": "patients", "row": {"id": "'a'", "name": "'Ann'", "code": "'c'", "note": "'%s'"}}}`, c.plant("dropped column"))
	c.dropNotes()
	c.purge(orFail(c.view().Drops())[0])
	e := c.begin()
	c.edit(`name: {type: string, default: "''"}, `, "")
	start := strings.Index(c.document, "  patients:")
	c.edit(c.document[start:strings.Index(c.document, "  old:")], "")
	if c.serveUntilReady(e); c.found() != nil {
		t.Errorf("these are left: %q", c.found())
	}
	c.restoreAs("patients", "")
	c.restoreAs("patients.name", "")
	c.wantIn(fmt.Sprint(c.scan("patients")), "code:c id:a name:Ann")
}

func TestAnErasureListsWhatItNeverDeletes(t *testing.T) {
	c := newClinic(t)
	c.keepIDsFor(10 * eraseMinute)
	worker := topic.Ref{Topic: "mail", Consumer: "worker"}
	c.must(c.run("root", topic.PutConsumer(worker, topic.Config{Attempts: 1}, topic.From{})))
	fill := func(name string) {
		message := []topic.Draft{{Value: fmt.Appendf(nil, "%q", name)}}
		c.must(c.run("root", topic.Append("archive", message)))
		c.must(c.run("root", topic.Append("mail", message)))
		got, _ := c.receive(worker)
		c.must(c.run("root", topic.Retry(worker, []string{got[0].Receipt}, 1, "busy")))
		c.do(`{"later": {"id": "'delayed %s'", "in": "3d", "call": "fail", "params": {"id": "''"}}}`, name)
		c.do(`{"later": {"id": "'failed %s'", "in": "0s", "call": "fail", "params": {"id": "''"}}}`, name)
		c.must(c.run("", timer.MakeCall("failed "+name)))
		c.reportLoss(name, c.machine.Position().Revision)
	}
	fill("older")
	c.put("waiting", "a")
	c.put("waiting", "b")
	c.runOver("waiting", "look", `"tag": "t"`, 1, 1)
	e := c.begin()
	fill("newer")
	ready := c.serveUntilReady(e)
	c.wait(0)
	list := func() string {
		var lines []string
		for _, l := range orFail(c.view().ErasureLeftovers(ready, nil)) {
			lines = append(lines, fmt.Sprintf("%d %s %s, %dh", l.Count, l.Kind, l.Name, max(l.UntilMillis-e.BeganMillis+eraseMinute, 0)/eraseHour))
		}
		return strings.Join(lines, "; ")
	}
	const others = "1 messages archive, 168h; 1 dead messages mail/worker, 0h; 1 delayed calls , 72h; 1 failed calls , 0h; 1 lost parts , 0h; "
	c.wantIn(list(), others+"1 unfinished runs look over waiting, 0h")
	c.runOver("waiting", "look", `"tag": "t"`, 1, 9)
	c.wantIn(list(), others+"1 finished runs look over waiting, 0h")
	c.must(c.run("root", topic.Redrive(worker, 0)))
	c.wantIn(list(), "1 redriven messages mail/worker")
}

func TestRepeatedErasuresKeepTheirDeadlinesAndStayCheap(t *testing.T) {
	c := newClinic(t)
	for batch := range 10 {
		var rows []string
		for i := range 500 {
			rows = append(rows, fmt.Sprintf(`{"id": "%d.%d", "note": "n"}`, batch, i))
		}
		c.must(c.send("root", `{"import": {"table": "patients", "rows": [`+strings.Join(rows, ",")+`]}}`))
	}
	c.dropNotes()
	c.purge(orFail(c.view().Drops())[0])
	for hour := range 32 {
		before := c.steps
		c.begin()
		for range 12 {
			c.serve()
		}
		all := c.erasures()
		if all.Waiting[0].DueMillis < c.millis || len(all.Waiting) > 28 {
			t.Fatalf("%d wait, and the first is %+v", len(all.Waiting), all.Waiting[0])
		}
		if steps := c.steps - before; hour > 1 && steps > 2 || hour == 1 && c.steps < 3 {
			t.Fatalf("hour %d has %d steps", hour, steps)
		}
		if hour == 28 {
			defer func() {
				for _, mark := range []uint64{all.Ready.Mark, all.Ready.Mark, 1, c.machine.Position().Revision} {
					c.must(c.run("", engine.FinishErasure(mark)))
					if now := c.erasures(); now.Done.Mark != all.Ready.Mark || now.Ready.Mark <= now.Done.Mark {
						t.Errorf("after %d was confirmed: %+v and %+v", mark, now.Ready, now.Done)
					}
				}
			}()
		}
	}
}

func TestErasuresAreLimitedAndEndWithAFork(t *testing.T) {
	c := newClinic(t)
	first, last := c.begin(), engine.Erasure{}
	for range 2 * erase.MaxListed {
		last = c.begin()
	}
	saved := c.backup()
	c.recoverFrom(saved)
	if all := c.erasures().Waiting; len(all) != erase.MaxListed || all[0] != first || all[len(all)-1] != last {
		t.Errorf("these wait: %+v", all)
	}
	c.serveUntilReady(last)
	c.restore(saved, false)
	if all := c.erasures(); all.Waiting != nil || all.Ready.Mark != 0 {
		t.Errorf("a fork has %+v", all)
	}
}
