package golden

import (
	"fmt"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
)

// makeElections returns a group whose primaries change, before and after it remembers their first revisions.
func makeElections(t testing.TB) *primary {
	return electAcrossFormats(t, engine.FormatGuards, engine.FormatUpkeep)
}

// makeLineages returns a group whose primaries change, before and after it remembers their lineages.
func makeLineages(t testing.TB) *primary {
	return electAcrossFormats(t, engine.FormatUpkeep, engine.FormatTenants)
}

func electAcrossFormats(t testing.TB, first, second uint32) *primary {
	c := &cook{primary: newPrimary(t, 32, 50)}
	c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: first}))
	c.schema("tables: {t: {key: [id], columns: {id: {type: int}}}}", nil)
	for n := range 80 {
		if n == 25 {
			c.order(entry.Encode(&entry.Format{Origin: c.origin(), TimeMillis: c.now, Version: second}))
		}
		c.assign("primary", uint64(1+n%3))
		c.send(fmt.Sprintf(`{"steps": [{"insert": {"table": "t", "row": {"id": "%d"}}}]}`, n))
		if n%20 == 19 {
			c.checkpoint()
		}
	}
	return c.primary
}
