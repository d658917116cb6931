package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/engine/timer"
)

const rightsSchema = `
functions: {open: {expr: "1"}, secret: {expr: "2"}}
tables: {notes: {key: [id], columns: {id: {type: int, sequence: true}, owner: {type: string}}}}
procedures:
  erase: {private: true, params: {id: int}, steps: [{delete: {table: notes, key: [params.id]}}]}
  soon: {params: {id: int}, steps: [{later: {id: "string(params.id)", in: 0s, call: erase, params: {id: params.id}, run_as: caller}}]}
`

// makeRights returns a group in which tenants and a writer use functions, counters and private calls.
func makeRights(t testing.TB) *primary {
	return tenantsSend(t, rightsSchema,
		`{"procedure": "soon", "params": {"id": %d}}`,
		`{"steps": [{"forget": {"id": "'%d'"}}]}`,
		`{"steps": [{"insert": {"table": "notes", "row": {"id": "%d * open()", "owner": "caller.name"}}}]}`,
		`{"steps": [{"insert": {"table": "notes", "row": {"id": "%d * tx.revision * 10000000000000", "owner": "caller.name"}}}]}`,
		`{"steps": [], "return": "%d * secret()"}`,
		`{"import": {"table": "notes", "columns": ["id", "owner"], "rows": [], "sequences": {"id": %d000000000000000}}}`,
	)
}

// makeDelayedNumbers returns a group in which their numbers reach a sequence through calls that run as the group.
func makeDelayedNumbers(t testing.TB) *primary {
	return tenantsSend(t, `
tables: {notes: {key: [id], columns: {id: {type: int, sequence: true}, owner: {type: string}}}}
procedures:
  add: {private: true, params: {id: int}, steps: [{upsert: {table: notes, row: {id: params.id * tx.revision * 20000000000000, owner: caller.name}}}]}
  soon: {params: {id: int}, steps: [{later: {id: "string(params.id)", in: 0s, call: add, params: {id: params.id}}}]}
`, `{"procedure": "soon", "params": {"id": %d}}`)
}

// tenantsSend lets two tenants and a writer send documents, each with a small number.
func tenantsSend(t testing.TB, schema string, documents ...string) *primary {
	p := &courier{primary: newPrimary(t, 81, 10_000)}
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatUpkeep}))
	p.schema(schema, nil)
	table := access.Table{
		On: true,
		Callers: []access.Caller{
			{ID: "ann", Name: "ann", Roles: []string{"tenant"}}, {ID: "bob", Name: "bob", Roles: []string{"tenant"}}, {ID: "root", Name: "root", Roles: []string{access.Writer}},
		},
		Roles: []string{`{"role":"tenant","functions":["open"],"write":[{"table":"notes","when":"row.owner == caller.name"}],` +
			`"call":[{"procedure":"soon","rows":{"notes":"row.owner == caller.name"}}]}`},
	}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	for i := range 50 * (checkpoints + 1) {
		who := table.Callers[p.rng.IntN(len(table.Callers))]
		op, refusal := program.ParseTransaction(fmt.Appendf(nil, documents[p.rng.IntN(len(documents))], 1+p.rng.IntN(5)), p.Compiled())
		if refusal != nil {
			t.Fatal(refusal)
		}
		it := entry.Item{ID: entry.ID{Key: fmt.Sprint(i), Caller: who.Name}, Token: who.ID, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
		p.order(entry.AppendBatch(nil, &entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Items: []entry.Item{it}}))
		p.operate(timer.MakeCall(fmt.Sprint(1 + p.rng.IntN(5))))
		if i%50 == 49 {
			p.checkpoint()
		}
	}
	return p.primary
}
