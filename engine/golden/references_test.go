package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/testdata/call"
)

const referencesSchema = `
tables:
  firms: {key: [id], columns: {id: {type: int}, parent: {type: int, optional: true, references: firms, on_delete: set_null}}}
  bills:
    key: [nr]
    columns:
      nr: {type: int, sequence: true}
      firm: {type: int, references: firms, on_delete: cascade}
      days: {type: int, one_of: [0, 1, 2, 3, 4]}
      total: {type: decimal, scale: %d}
  claims: {key: [id], columns: {id: {type: int}, firm: {type: int%s}}}
procedures:
  bill:
    params: {a: int, b: int}
    steps: [{insert: {table: bills, row: {firm: params.a, days: "params.b %% 6", total: "params.b * decimal('0.125')"}, as: it}}]
    return: it
  found: {params: {a: int, b: int}, steps: [{upsert: {table: firms, row: {id: params.a, parent: "params.a < params.b ? params.a : params.b"}}}]}
  claim: {params: {a: int, b: int}, steps: [{upsert: {table: claims, row: {id: "params.a %% 3", firm: params.b}}}]}
  close: {params: {a: int, b: int}, steps: [{delete: {table: firms, key: [params.a]}}]}
`

// makeReferences returns a group with references, a sequence, one_of and a scale. It tries to add a
// reference and to change the scale until its rows allow that.
func makeReferences(t testing.TB) *primary {
	p := newPrimary(t, 71, 50)
	p.order(entry.Encode(&entry.Format{Origin: p.origin(), TimeMillis: p.now, Version: engine.FormatGuards}))
	p.schema(fmt.Sprintf(referencesSchema, 2, ""), nil)
	next := func() string {
		names := []string{"bill", "bill", "found", "found", "claim", "close"}
		return call.Procedure(names[p.rng.IntN(len(names))], call.Params{"a": p.rng.IntN(12), "b": p.rng.IntN(12)})
	}
	traffic := func() { p.send(next(), next(), next()) }
	changed := false
	for i := range 150 {
		if traffic(); i > 30 && !changed {
			changed = p.schema(fmt.Sprintf(referencesSchema, 3, ", references: firms"), traffic)
		}
		if i%50 == 49 {
			p.checkpoint()
		}
	}
	if !changed {
		t.Fatal("every change was abandoned")
	}
	return p
}
