package partition

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
)

const timersSchema = `
tables:
  done: {key: [id], columns: {id: {type: int}}}
  sessions: {key: [id], columns: {id: {type: int}, until: {type: timestamp}}, expires: until}
procedures:
  calls:
    params: {ids: [int]}
    steps: [{each: {in: params.ids, as: i, do: [{later: {id: string(i), in: 1s, call: finish, params: {id: i}}}]}}]
  finish:
    params: {id: int}
    steps: [{insert: {table: done, row: {id: params.id}}}]
  rows:
    params: {ids: [int]}
    steps: [{each: {in: params.ids, as: i, do: [{insert: {table: sessions, row: {id: i, until: "tx.now + duration('1s')"}}}]}}]
`

// BenchmarkTimers measures one delayed call, and the removal of one expired row.
func BenchmarkTimers(b *testing.B) {
	for _, kind := range []string{"calls", "rows"} {
		b.Run(kind, func(b *testing.B) {
			const created, due = 1000, 2000
			p := newBench(b, 0)
			doc, _ := schema.Parse([]byte(timersSchema))
			p.apply(entry.Encode(&entry.Format{TimeMillis: created, Version: engine.FormatTimers}))
			p.apply(entry.Encode(&entry.Language{TimeMillis: created, Version: lang.TimersVersion}))
			p.apply(entry.Encode(&entry.Schema{TimeMillis: created, Document: doc.Canonical()}))
			for from := 0; from < b.N; from += 500 {
				var ids []string
				for id := from; id < min(from+500, b.N); id++ {
					ids = append(ids, fmt.Sprint(id))
				}
				typed, refusal := program.ParseTransaction(fmt.Appendf(nil, `{"procedure": %q, "params": {"ids": [%s]}}`, kind, strings.Join(ids, ",")), p.Compiled())
				if refusal != nil {
					b.Fatal(refusal)
				}
				p.operate(created, typed)
			}
			b.ResetTimer()
			for p.workOff(due) {
			}
			v, err := p.View()
			if err != nil {
				b.Fatal(err)
			}
			defer v.Close()
			if s := v.Timers().Summary(); s.Made+s.Expired != int64(b.N) {
				b.Fatalf("%+v after %d timers", s, b.N)
			}
		})
	}
}

// workOff logs one step of a primary, and reports whether there was work.
func (p *bench) workOff(millis int64) bool {
	a, _, err := p.Agenda(millis, 200)
	if err != nil {
		p.b.Fatal(err)
	}
	var ops []program.Typed
	for _, id := range a.Calls {
		ops = append(ops, timer.MakeCall(id))
	}
	for _, x := range a.Expiries {
		ops = append(ops, timer.Expire(x.Table, 1000))
	}
	p.operate(millis, ops...)
	return len(ops) > 0
}

func (p *bench) operate(millis int64, ops ...program.Typed) {
	b := entry.Batch{TimeMillis: millis, SchemaVersion: p.Compiled().Version}
	for _, op := range ops {
		p.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: testSession, Counter: p.counter}, Proc: int32(op.Proc), Params: op.Params, Source: op.Source})
	}
	p.apply(entry.AppendBatch(nil, &b))
}
