package golden

import (
	"fmt"
	"maps"
	"regexp"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/feed"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/testdata/call"
)

// timersSchema takes the expiry of cells, more procedures, and the schedules.
const timersSchema = `
tables:
  cells:
    columns: {id: {type: int}, n: {type: int}, until: {type: timestamp, optional: true}}
    key: [id]
    indexes: {by_n: {columns: [n], unique: true}}
    %s
  notes: {columns: {at: {type: int}, due: {type: timestamp}, text: {type: string}}, key: [at]}
procedures:
  set:
    params: {id: int, n: int, "life?": duration}
    steps:
      - upsert: {table: cells, key: [params.id], set: {n: "row == null ? params.n : (row.n + params.n) %% 20", until: "tx.now + coalesce(params.life, duration('1h'))"}, as: cell}
    return: cell.n
  add:
    params: {id: int, n: int, life: duration}
    steps:
      - expect: {table: cells, key: [params.id], revision: 0}
      - insert: {table: cells, row: {id: params.id, n: params.n, until: tx.now + params.life}}
      - expect: {table: cells, key: [params.id], revision: 0}
  get:
    params: {id: int, n: int, life: duration}
    steps: [{get: {table: cells, key: [params.id], as: cell}}]
    return: cell.n
  remove:
    params: {id: int, n: int, life: duration}
    steps: [{delete: {table: cells, key: [params.id]}}]
  find:
    params: {id: int, n: int, life: duration}
    steps:
      - scan: {table: cells, count: true, as: all}
      - scan: {table: cells, index: by_n, from: [params.n], limit: 2, as: some}
    return: "[all] + some.map(c, c.id)"
  note:
    params: {text: string}
    steps:
      - insert: {table: notes, row: {at: tx.revision, due: tx.due, text: params.text}}
      - get: {table: cells, key: [0], optional: true, as: blocker}
      - require: {expr: blocker == null, code: blocked}
  remind:
    params: {id: int, n: int, life: duration}
    steps:
      - later: {id: "string(params.id)", in: params.life, call: note, params: {text: "string(params.n)"}, retry: {attempts: 3, after: 1s}}
  cancel:
    params: {id: int, n: int, life: duration}
    steps: [{forget: {id: "string(params.id)", as: found}}]
    return: found
  %s
schedules: {%s}
`

const (
	expires = "expires: until"
	beat    = `beat: {every: 1s, call: note, params: {text: "'beat'"}, retry: {attempts: 2, after: 5s}}`
)

func newTimed(t testing.TB, seed uint64, pace int, schedules string) *partGroup {
	p := &partGroup{courier{primary: newPrimary(t, seed, pace)}}
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTimers}))
	p.order(entry.Encode(&entry.Feed{Origin: p.origin(), TimeMillis: p.now}))
	p.schema(fmt.Sprintf(timersSchema, expires, "", schedules), nil)
	return p
}

func timed(procedure string, id, n, millis int) string {
	return call.Procedure(procedure, call.Params{"id": id, "n": n, "life": fmt.Sprintf("%.3fs", float64(millis)/1000)})
}

func (p *partGroup) randomCall(procedures ...string) string {
	return timed(procedures[p.rng.IntN(len(procedures))], p.rng.IntN(16), p.rng.IntN(20), p.rng.IntN(4000)-200)
}

// keepTime logs one step of what a primary would. Some operations come twice, as after a failover.
func (p *partGroup) keepTime() {
	a, _, err := p.Agenda(p.now, 5)
	p.must(err)
	var ops []program.Typed
	for _, id := range a.Calls {
		ops = append(ops, timer.MakeCall(id))
	}
	for _, s := range a.Schedules {
		next := (s.LastDueMillis/1000 + 1) * 1000
		if r := s.Unfinished(); r != nil {
			ops = append(ops, timer.RunSchedule(s.Name, s.LastDueMillis, r.DueMillis))
		} else if late := (p.now - next) / 1000; late > 10 {
			ops = append(ops, timer.MissRuns(s.Name, s.LastDueMillis, late, next+(late-1)*1000))
		} else if next <= p.now {
			ops = append(ops, timer.RunSchedule(s.Name, s.LastDueMillis, next))
		}
	}
	for _, x := range a.Expiries {
		if x.AtMillis <= p.now && p.rng.IntN(4) == 0 {
			ops = append(ops, timer.Expire(x.Table, 2))
		}
	}
	for _, op := range ops {
		for range 1 + p.rng.IntN(5)/4 {
			p.operate(op)
		}
	}
}

// makeTimers returns a group with schedules, delayed calls and expiring rows.
func makeTimers(t testing.TB) *primary {
	p := newTimed(t, 29, 100, beat)
	random := func() string {
		return p.randomCall("set", "set", "add", "get", "remove", "find", "remind", "remind", "cancel")
	}
	work := func() {
		for i := range 120 {
			p.send(random(), random(), random())
			if i%10 == 0 {
				attempt := fmt.Sprint(p.counter)
				p.prepare(attempt, random())
				p.keepTime()
				p.decide(attempt, true)
			}
			p.keepTime()
		}
		p.checkpoint()
	}
	work()
	p.now += 3_600_000 // an outage
	p.operate(timer.Pause("beat"))
	p.schema(fmt.Sprintf(timersSchema, "", "", beat), nil)
	work()
	p.operate(timer.Resume("beat", false))
	p.schema(fmt.Sprintf(timersSchema, expires, "", beat), func() { p.send(random()) })
	work()
	p.now -= 20_000
	p.operate(timer.Rerun("beat"))
	p.operate(timer.Retry("3"))
	p.operate(timer.Forget("4"))
	work()
	return p.primary
}

// mirror follows the change feed of cells, and checks that each change fits the one before.
func (p *partGroup) mirror() (rows map[int64]int64) {
	v, err := p.View()
	p.must(err)
	defer v.Close()
	rows = map[int64]int64{}
	p.must(v.Events(0, func(e *feed.Event) bool {
		for _, c := range e.Changes {
			id := c.Key[0].Int()
			if n, known := rows[id]; known == c.Old.IsNull() || known && n != c.Old.Field(1).Int() {
				p.t.Fatalf("revision %d has %#v as the old row, but the feed had %v", e.Revision, c.Old, rows)
			}
			if c.Op() == "update" && program.CeilMillis(c.Old.Field(2)) <= e.TimeMillis {
				p.t.Fatalf("revision %d updates the expired row %#v", e.Revision, c.Old)
			}
			if delete(rows, id); !c.New.IsNull() {
				rows[id] = c.New.Field(1).Int()
			}
		}
		return true
	}))
	return rows
}

// cursorRows reads cells as SQL does.
func (p *partGroup) cursorRows(index string) (rows map[int64]int64) {
	v, err := p.View()
	p.must(err)
	defer v.Close()
	t := v.Compiled().Table("cells")
	c := v.Cursor(t, t.Index(index), nil, func() error { return nil })
	rows = map[int64]int64{}
	for p.must(c.Start(&engine.Range{}, false)); c.Valid(); p.must(c.Next()) {
		id, err := c.Value(0)
		p.must(err)
		n, err := c.Value(1)
		p.must(err)
		rows[id.Int()] = n.Int()
	}
	p.must(c.Close())
	return rows
}

// One group removes expired rows at random times. The other has no expiry, and deletes them before
// every transaction. Nobody can tell them apart.
func TestExpiredRowsAreLikeDeletedOnes(t *testing.T) {
	revisions := regexp.MustCompile(`"_revision":\d+`)
	const purge = `{"steps": [{"scan": {"table": "cells", "where": "row.until <= tx.now", "as": "old"}},
		{"each": {"in": "old", "as": "c", "do": [{"delete": {"table": "cells", "key": ["c.id"]}}]}}]}`
	for seed := range uint64(3) {
		p, plain := newTimed(t, seed, 0, ""), newTimed(t, seed, 0, "")
		plain.schema(fmt.Sprintf(timersSchema, "", "", ""), nil)
		past, seen := map[uint64]string{}, map[string]int{}
		for range 600 {
			p.now += 100 + p.rng.Int64N(200)
			now, doc := p.now, p.randomCall("set", "set", "add", "add", "get", "remove", "find")
			at := func(g *partGroup, op program.Typed) outcome.Outcome { return g.operateAt(now, op) }
			if p.rng.IntN(15) == 0 {
				seen["swept "+string(at(p, timer.Expire("cells", 2)).Result)]++
			}
			plain.expect(at(plain, plain.typed(purge)), passes)
			got, want := at(p, p.typed(doc)), at(plain, plain.typed(doc))
			if seen[got.Code]++; got.Code != want.Code || string(got.Result) != string(want.Result) {
				t.Fatalf("seed %d: %s gave %s%s, want %s%s", seed, doc, got.Code, got.Result, want.Code, want.Result)
			}
			at(plain, plain.typed(purge))
			past[p.revision()] = p.rows(p.revision())
			if want := plain.rows(plain.revision()); revisions.ReplaceAllString(past[p.revision()], "") != revisions.ReplaceAllString(want, "") {
				t.Fatalf("seed %d:\n%s\nwant:\n%s", seed, past[p.revision()], want)
			}
			if want := plain.cursorRows(""); !maps.Equal(p.cursorRows(""), want) || !maps.Equal(p.cursorRows("by_n"), want) {
				t.Fatalf("seed %d: cursors find %v, want %v", seed, p.cursorRows("by_n"), want)
			}
		}
		for revision, want := range past {
			if got := p.rows(revision); got != want {
				t.Fatalf("seed %d, revision %d:\n%s\nit was:\n%s", seed, revision, got, want)
			}
		}
		p.operateAt(p.Position().NowMillis, timer.Expire("cells", 100))
		if got, want := p.mirror(), p.cursorRows(""); !maps.Equal(got, want) {
			t.Errorf("seed %d: the feed gives %v, want %v", seed, got, want)
		}
		for _, what := range []string{"swept 2", program.CodeUniqueViolation, program.CodeConflict, program.CodeNotFound} {
			if seen[what] < 5 {
				t.Errorf("seed %d has too few cases of %s: %v", seed, what, seen)
			}
		}
		p.close()
		plain.close()
	}
}

// operateAt logs an operation with an exact time.
func (p *partGroup) operateAt(millis int64, op program.Typed) outcome.Outcome {
	p.counter++
	item := entry.Item{ID: entry.ID{Session: session, Counter: p.counter}, Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
	return p.order(entry.AppendBatch(nil, &entry.Batch{Origin: p.origin(), TimeMillis: millis, SchemaVersion: p.Compiled().Version, Items: []entry.Item{item}}))[0].Outcome
}
