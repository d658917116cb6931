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
	if err := json.Unmarshal(c.must(c.run("", engine.BeginErasure(""))), &result); err != nil {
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
