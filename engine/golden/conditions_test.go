package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/timer"
)

const conditionsSchema = `
tables:
  people: {key: [name], columns: {name: {type: string}, team: {type: string, optional: true}}}
  bookings: {key: [day, name], columns: {day: {type: int}, name: {type: string}, team: {type: string, optional: true}}}
procedures:
  book:
    params: {day: int, name: string}
    body: |
      each other in table bookings prefix [params.day]:
        require other.name == params.name else taken
      upsert bookings {day: params.day, name: params.name}
`

const conditionsRole = `{"role":"guest","lookups":{"me":{"table":"people","key":["caller.name"]}},` +
	`"read":[{"table":"bookings","when":"row.team == me.team || row.team in [me.team] || row.name == caller.name"}],` +
	`"call":[{"procedure":"book","writes":{"bookings":"me != null && row.name == caller.name"}}]}`

// makeConditions returns a group in which a guest without a team books days. The procedure sees the
// bookings of others, which have no team either, and the guest doesn't.
func makeConditions(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 97, 50)}}
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatTenants}))
	p.schema(conditionsSchema, nil)
	table := access.Table{On: true, Roles: []string{conditionsRole}, Callers: []access.Caller{
		{ID: "ann", Name: "ann", Roles: []string{"guest"}}, {ID: "app", Name: "app", Roles: []string{access.Writer}},
	}}
	p.order(entry.Encode(&entry.Access{Origin: p.origin(), TimeMillis: p.now, Version: 1, Table: table.Append(nil)}))
	sent := 0
	send := func(by, code, format string, args ...any) {
		t.Helper()
		sent++
		op := p.typed(fmt.Sprintf(`{"body": %q}`, fmt.Sprintf(format, args...)))
		id := entry.ID{Key: fmt.Sprint("k", sent), Caller: by}
		it := entry.Item{ID: id, Token: by, Fingerprint: op.Fingerprint(), Proc: int32(op.Proc), Params: op.Params, Source: op.Source}
		batch := entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version, Items: []entry.Item{it}}
		if o := p.order(entry.AppendBatch(nil, &batch))[0].Outcome; o.Code != code {
			t.Fatalf("%s: want the code %q, got %+v", format, code, o)
		}
	}
	send("app", "", "insert people {name: 'ann'}")
	for n := range checkpoints + 1 {
		day := 10 * n
		send("app", "", "call book(day: %d, name: 'bob')", day)
		send("ann", "taken", "call book(day: %d, name: 'ann')", day)
		send("ann", access.Code, "call book(day: %d, name: 'bob')", day+1)
		send("ann", "", "later book(day: %d, name: 'bob') in 0s id 'forged'", day+1)
		p.operate(timer.MakeCall("forged"))
		send("ann", "", "call book(day: %d, name: 'ann')", day+1)
		send("ann", access.Code, "get bookings[%d, 'bob'] as other", day)
		send("ann", "", "scan bookings count as n\nrequire n == %d else others", n+1)
		p.checkpoint()
	}
	return p.primary
}
