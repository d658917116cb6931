package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// makeImportCycles returns a group that imports rows which refer to later ones, before and after it accepts them.
func makeImportCycles(t testing.TB) *primary {
	c := &cook{primary: newPrimary(t, 31, 50)}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatGuards}))
	c.schema("tables: {t: {key: [id], columns: {id: {type: int, sequence: true}, next: {type: int, references: t}}}}", nil)
	for n := range 200 {
		if n == 50 {
			c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: engine.FormatUpkeep}))
		}
		id := func() int { return 2*n + c.rng.IntN(4) }
		c.send(fmt.Sprintf(`{"import": {"table": "t", "existing": %q, "dry_run": %t, "columns": ["id", "next"], "rows": [[%d, %d], [%[4]d, %d], [null, %d]]}}`,
			[]string{"reject", "skip", "update"}[n%3], n%7 == 0, id(), id(), id(), id()))
		if n%50 == 49 {
			c.checkpoint()
		}
	}
	return c.primary
}
