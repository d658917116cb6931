package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

// makeMigrations returns a group that goes back and forth between releases with conversions and runs,
// first in format 7, then in format 8, and then in language 8.
func makeMigrations(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 66, 1000)}}
	p.raise(engine.FormatGuards)
	const allForms = `, from: "old.net + size([1u, 2u].filter(n, n > 1u)) + int({'a': 1.5}.a) + (has(old.id) && true && dyn(b'x') != null ? 1 : 0)"`
	froms := []string{"", ", from: old.net * 2", ", from: (old.net)*2", allForms, ", from: old.net * 2, again: 1"}
	for i := range 90 {
		switch i {
		case 15:
			p.raise(engine.FormatUpkeep)
		case 30:
			p.language(lang.UpkeepVersion)
		}
		document := fmt.Sprintf(`
tables: {t: {key: [id], columns: {id: {type: int}, net: {type: int%s}}}}
procedures: {%c: {params: {id: int}, steps: [{update: {table: t, key: [params.id], set: {net: row.net + %d}}}]}}`,
			froms[p.rng.IntN(min(i+1, len(froms)))], 'a'+p.rng.IntN(4), p.rng.IntN(4))
		p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Document: []byte(document)}))
		if begun, _ := p.Change(); begun != nil {
			p.schema(document, func() {})
		}
		p.run(fmt.Sprintf(`{"procedure": %q, "over": {"table": "t", "run": %d, "rows": 2}}`, p.Compiled().Procs[0].Name, 1+p.rng.IntN(1+i/20)))
		p.run(fmt.Sprintf(`{"steps": [{"upsert": {"table": "t", "row": {"id": %d, "net": 1}}}]}`, i%5))
		if i%18 == 17 {
			p.checkpoint()
		}
	}
	return p.primary
}
