package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/across/participant"
)

// makeHeldImports returns a group that tries imports beside prepared parts. From format 8 on, a dry
// run must foretell whether the batch waits.
func makeHeldImports(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 1, 0)}}
	p.raise(engine.FormatGuards)
	p.schema("tables: {t: {key: [id], columns: {id: {type: int}, n: {type: int}}}}", nil)
	const batch = `{"import": {"table": "t", "existing": "update", "dry_run": %t, "columns": ["id", "n"], "rows": [[%d, %d]]}}`
	p.run(fmt.Sprintf(batch, false, 1, 0))
	for _, format := range []uint32{engine.FormatGuards, engine.FormatUpkeep} {
		p.raise(format)
		for i, step := range []string{`{"get": {"table": "t", "key": [1], "as": "r"}}`, `{"scan": {"table": "t", "count": true, "as": "n"}}`, ""} {
			attempt := fmt.Sprint("a", format, i)
			if step == "" {
				p.expect(p.operate(participant.Prepare{Attempt: attempt, Program: participant.Barrier()}.Operation()), passes)
			} else {
				p.expect(p.prepare(attempt, `{"steps": [`+step+`]}`), passes)
			}
			for id := range 2 {
				dry := string(p.expect(p.run(fmt.Sprintf(batch, true, id, p.revision())), passes).Result)
				held := p.run(fmt.Sprintf(batch, false, id, p.revision())).Code == isHeld
				if held != (i > 0 || id == 1) || strings.Contains(dry, `"held"`) != (held && format >= engine.FormatUpkeep) {
					t.Errorf("%s, row %d: held is %t after the dry run %s", attempt, id, held, dry)
				}
			}
			p.decide(attempt, false)
			p.now += 10_000 // the claims end
		}
		p.checkpoint()
	}
	return p.primary
}

func TestADryImportSaysThatItWouldWait(t *testing.T) { makeHeldImports(t).close() }
