package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/internal/erase"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

// erasuresSchema gives patients another note in each version, and converts its count.
func erasuresSchema(version int) string {
	return fmt.Sprintf(`
tables:
  patients: {key: [id], columns: {id: {type: int}, n: {type: int, default: 0, from: "old.n + %[1]d"}, note%[1]d: {type: string, default: "'note'"}}}
  seats: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}, expires: until}
topics: {mail: {retain: {age: 1s}}}
procedures:
  see: {params: {id: int, by: int}, steps: [{upsert: {table: patients, key: [params.id], set: {n: params.by}}}]}
  book: {params: {id: int}, steps: [{upsert: {table: seats, row: {id: params.id, until: "tx.now + duration('1s')"}}}]}
schedules: {rounds: {every: 3000d, call: book, over: seats, params: {id: row.id}}}
`, version)
}

// makeErasures returns a group that erases between schema changes, runs and prepared parts. Its sweeps take several steps.
func makeErasures(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 85, 300), held: map[topic.Ref][]string{}}}
	p.raise(engine.FormatUpkeep)
	p.order(entry.Encode(&entry.Feed{Origin: p.origin(), TimeMillis: p.now}))
	p.order(entry.Encode(&entry.Settings{Origin: p.origin(), TimeMillis: p.now, Version: 1, KeyRetentionMillis: 3_600_000}))
	p.schema(erasuresSchema(0), nil)
	if p.operate(engine.BeginErasure("")).Revision != 0 {
		t.Error("an earlier format has begun an erasure")
	}
	p.raise(engine.FormatTenants)
	for batch := range 5 {
		var rows []string
		for i := range 500 {
			rows = append(rows, fmt.Sprintf(`{"id": %d}`, 500*batch+i))
		}
		p.send(`{"import": {"table": "patients", "rows": [` + strings.Join(rows, ",") + `]}}`)
	}
	p.operate(topic.PutConsumer(mailer, topic.Config{}, topic.From{}))
	for i := range 400 {
		if i%100 == 10 {
			p.changeInLargeSteps(erasuresSchema(1 + i/100))
		}
		p.leaveTraces(i)
		p.erase()
		if i%100 == 99 {
			p.checkpoint()
		}
	}
	if all := p.erasures(); all.Done.Mark < p.Compiled().Version {
		t.Errorf("no erasure after the last change is done: %+v", all)
	}
	return p.primary
}

var mailer = topic.Ref{Topic: "mail", Consumer: "mailer"}

func (p *partGroup) changeInLargeSteps(document string) {
	p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Document: []byte(document)}))
	for now, _ := p.Change(); now != nil && now.Phase == engine.PhaseBuilding; now, _ = p.Change() {
		p.order(entry.Encode(&entry.Backfill{Origin: p.origin(), TimeMillis: p.now, Change: now.ID, Step: now.Step}))
		p.operate(erase.Step())
	}
	p.completeChange(nil)
}

func (p *partGroup) leaveTraces(i int) {
	see := fmt.Sprintf(`{"procedure": "see", "params": {"id": %d, "by": %d}}`, p.rng.IntN(2600), i)
	switch p.rng.IntN(8) {
	case 0:
		p.send(fmt.Sprintf(`{"procedure": "book", "params": {"id": %d}}`, i))
	case 1:
		p.operate(topic.Append("mail", []topic.Draft{{ID: fmt.Sprint(i), Value: []byte("1")}}))
		p.receive(mailer)
		p.operate(topic.Retry(mailer, p.take(mailer, 1), 1, "busy"))
	case 2:
		upload := file.Write{Path: "a", Key: "k", Step: file.Step{Begin: true, Finish: true}, Data: []byte("text")}
		p.operate(upload.Operation())
	case 3:
		attempt := fmt.Sprint("a", i)
		p.prepare(attempt, see)
		p.erase()
		p.decide(attempt, true)
	case 4:
		p.send(fmt.Sprintf(`{"procedure": "see", "params": {"by": %d}, "over": {"table": "seats", "run": %d, "rows": 9}}`, i/50, 1+i/50))
	case 5:
		p.operate(timer.Start("rounds"))
		due := p.now
		p.operate(timer.Continue("rounds", due, 0))
		p.operate(timer.Continue("rounds", due, 0))
	default:
		p.send(see)
	}
}

func (p *partGroup) erasures() engine.Erasures {
	v, err := p.View()
	p.must(err)
	defer v.Close()
	all, err := v.Erasures()
	p.must(err)
	return all
}

// erase lets ten minutes pass, and does the primary's work.
func (p *partGroup) erase() {
	if p.rng.IntN(8) == 0 {
		p.operate(engine.BeginErasure(""))
	}
	p.now += 600_000
	p.order(entry.Encode(&entry.Tick{Origin: p.origin(), TimeMillis: p.now, ClockMillis: p.Position().ClockMillis, Millis: 600_000}))
	v, err := p.View()
	p.must(err)
	drops, err := v.Drops()
	p.must(err)
	next, _, err := v.NextErasureStep()
	p.must(err)
	housekeep, due, err := v.Topics().Due()
	p.must(err)
	v.Close()
	if len(drops) > 0 && p.rng.IntN(10) == 0 {
		p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Restore: entry.Restore{Name: drops[0].Name, Purge: true}}))
	}
	if due != 0 {
		p.operate(housekeep)
	}
	if next != nil {
		p.operate(*next)
	}
	switch p.rng.IntN(4) {
	case 0:
		p.operate(timer.Expire("seats", 10))
	case 1:
		p.operate(file.Housekeep())
	case 2:
		p.operate(engine.FinishErasure(p.erasures().Ready.Mark))
	}
}

func TestAStatementInBatchesStaysFinishedAfterAnErasure(t *testing.T) {
	p := &sqlPrimary{primary: newPrimary(t, 1, 0)}
	defer p.close()
	defer p.pool.Close()
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTenants}))
	p.schema(sqlSchema, nil)
	p.submit(p.evaluate("insert into firms (id, n) values (1, 0), (2, 0), (3, 0)", "null"))
	finished := func() { p.submit(p.evaluate("update firms set n = n + 1", `{"run": 1, "rows": 9}`)) }
	abandoned := func() { p.submit(p.evaluate("update firms set n = n + 10", `{"run": 1, "rows": 1}`)) }
	finished()
	abandoned()
	p.abandonRuns()

	g := &partGroup{courier{primary: p.primary}}
	g.expect(g.operate(engine.BeginErasure("")), passes)
	asReady := g.erasures().Waiting[0]
	asReady.ReadyRevision = asReady.Mark
	withCursors := func() int {
		v, err := p.View()
		p.must(err)
		defer v.Close()
		left, err := v.ErasureLeftovers(asReady, nil)
		p.must(err)
		return len(left)
	}
	before := withCursors()
	g.expect(g.operate(erase.Step()), passes)
	if after := withCursors(); before != 2 || after != 0 {
		t.Errorf("%d runs had cursors, and %d have", before, after)
	}

	finished()
	abandoned()
	p.submit(p.evaluate("update firms set n = n where id = 1 returning 'sum ' || (select sum(n) from firms)", "null"))
	for _, want := range []string{"was abandoned", "sum 13"} {
		if !strings.Contains(p.seen.String(), want) {
			t.Errorf("no reply has %q:\n%s", want, p.seen.String())
		}
	}
}
