package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
)

// guardsSchema returns the schema at a stage. Its table and procedure are renamed, get namesakes,
// and are converted; a column and a topic are dropped and come back.
func guardsSchema(stage int) string {
	names := []string{"a: {…}", "b: {…, renamed_from: a}", "b: {…}", "a: {…}, b: {…}"}[min(stage, 3)]
	price, note, news := "", ", note: {type: string, default: \"''\"}", "news: {}"
	if stage >= 4 {
		price = `, from: "old.price * 100"`
	}
	if stage == 5 {
		note, news = "", ""
	}
	table := "key: [id], columns: {id: {type: int}, price: {type: int" + price + "}" + note + "}"
	const sign = "params: {id: int}, steps: [{upsert: {table: seats, row: {id: params.id, by: caller.name, until: \"tx.now + duration('90s')\"}}}]"
	return "tables: {seats: {key: [id], columns: {id: {type: int}, by: {type: string}, until: {type: timestamp}}, expires: until}, " + strings.ReplaceAll(names, "…", table) + "}\n" +
		"procedures: {tick: {steps: [{let: {n: 1}}]}, " + strings.ReplaceAll(names, "…", sign) + "}\n" +
		fmt.Sprintf("topics: {%s}\nschedules: {tick: {call: tick, every: %dm}}", news, stage+1)
}

// makeGuards returns a group that gets format 7 while it has callers, holds and delayed calls.
func makeGuards(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 38, 10_000)}}
	format := func(version uint32) {
		p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: version}))
	}
	format(engine.FormatFiles)
	p.order(entry.Encode(&entry.Feed{Origin: p.origin(), TimeMillis: p.now}))
	table := access.Table{
		On:      true,
		Callers: []access.Caller{{ID: "ann", Name: "ann", Roles: []string{"clerk"}}, {ID: "root", Name: "root", Roles: []string{access.Writer}}},
		Roles:   []string{`{"role":"clerk","group":"*","call":[{"procedure":"a","when":"params.id < 6"}],"write":["a"],"append":["news"]}`},
	}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	var held []string
	for stage := range 7 {
		for _, attempt := range held {
			p.decide(attempt, p.rng.IntN(3) > 0)
		}
		held = nil
		p.schema(guardsSchema(stage), func() {})
		for i := range 120 {
			if attempt := fmt.Sprint(stage, "-", i); p.useGuards(attempt) {
				held = append(held, attempt)
			}
			if len(held) > 0 && p.rng.IntN(6) == 0 {
				p.decide(held[0], true)
				held = held[1:]
			}
		}
		switch stage {
		case 0:
			format(engine.FormatGuards)
		case 2:
			p.order(entry.Encode(&entry.Incarnation{Origin: p.origin(), TimeMillis: p.now, Number: 1}))
		case 5:
			p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Restore: entry.Restore{Name: "a.note", Purge: true}}))
		}
		if stage%2 == 0 {
			p.checkpoint()
		}
	}
	return p.primary
}

// useGuards sends a random request of some caller. It reports whether that has prepared the attempt.
func (p *partGroup) useGuards(attempt string) bool {
	who := []access.Who{{Name: "ann", Token: "ann"}, {Name: "root", Token: "root"}, {Name: "root", Token: "root/clerk/4000000000000"}}[p.rng.IntN(3)]
	id := p.rng.IntN(8)
	upload := file.Write{Path: "logs/a", Key: attempt, Data: []byte(attempt), Step: file.Step{Begin: true, Finish: true, Quotas: file.Quotas{Folder: 12}}}
	op := []program.Typed{
		topic.Append("news", []topic.Draft{{Value: fmt.Append(nil, id)}}), upload.Operation(), timer.MakeCall(fmt.Sprint(id)), timer.Expire("seats", 4),
	}[p.rng.IntN(4)]
	if p.rng.IntN(3) > 0 {
		typed, refusal := program.ParseTransaction(fmt.Appendf(nil, []string{
			`{"procedure": "a", "params": {"id": %d}}`,
			`{"steps": [{"later": {"id": "'%d'", "in": "20s", "call": "a", "params": {"id": %[1]d}}}]}`,
			`{"steps": [{"upsert": {"table": "a", "row": {"id": %d, "price": 1}}}]}`,
			`{"steps": [{"get": {"table": "b", "key": [%d], "as": "found"}}], "return": "found"}`,
		}[p.rng.IntN(4)], id), p.Compiled())
		if refusal != nil {
			return false // the name is not in use at this stage
		}
		if op = typed; p.rng.IntN(5) == 0 {
			if p.rng.IntN(8) == 0 {
				op = participant.Barrier()
			}
			return p.operate(participant.Prepare{Attempt: attempt, ID: entry.ID{Key: attempt, Caller: who.Name}, Token: who.Token, Program: op}.Operation()).Committed
		}
	}
	it := entry.Item{ID: entry.ID{Key: attempt, Caller: who.Name}, Token: who.Token, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
	p.order(entry.AppendBatch(nil, &entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Items: []entry.Item{it}}))
	return false
}
