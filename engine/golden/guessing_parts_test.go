package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

const guessesSchema = `
tables:
  pins: {key: [id], columns: {id: {type: int}, failed: {type: int}}}
procedures:
  guess: {body: "upsert pins[1] set failed = 1"}
  pay: {parts: true, body: "call guess()"}
`

// makeGuessingParts returns a group in which a caller that reads nothing prepares parts, before and after it gets language 10.
func makeGuessingParts(t testing.TB) *primary {
	g := &partGroup{courier{primary: newPrimary(t, 106, 50)}}
	g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatTenants}))
	g.schema(guessesSchema, nil)
	table := access.Table{On: true, Roles: []string{`{"role":"guest","call":["*"]}`}, Callers: []access.Caller{{ID: "t", Name: "ann", Roles: []string{"guest"}}}}
	g.order(entry.Encode(&entry.Access{Origin: g.origin(), TimeMillis: g.now, Version: 1, Table: table.Append(nil)}))
	guarded := false
	for n := range checkpoints + 1 {
		switch n {
		case 1:
			g.order(entry.Encode(&entry.Format{Origin: g.origin(), TimeMillis: g.now, Version: engine.FormatSafety}))
		case 2:
			g.order(entry.Encode(&entry.Language{Origin: g.origin(), TimeMillis: g.now, Version: lang.SafetyVersion}))
			guarded = true
		}
		for i, c := range []struct {
			document string
			refused  bool
		}{{`{"procedure": "guess"}`, guarded}, {`{"body": "call guess()"}`, guarded}, {`{"procedure": "pay"}`, false}} {
			attempt := fmt.Sprintf("a%d-%d", n, i)
			request := g.request(attempt, 0, c.document)
			request.ID.Caller, request.Token = "ann", "t"
			o := g.operate(request.Operation())
			if (o.Code == access.Code) != c.refused || o.Committed == c.refused {
				t.Errorf("round %d, %s: %s %s", n, c.document, o.Code, o.Message)
			}
			g.decide(attempt, false)
		}
		g.checkpoint()
	}
	return g.primary
}
