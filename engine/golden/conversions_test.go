package golden

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
)

// busyColumns is how many columns each version of conversionsSchema converts.
const busyColumns = 40

// conversionsSchema converts the column once in version 1, and the others in each version.
func conversionsSchema(version int) string {
	once := "once: {type: int, default: 1}"
	if version > 0 {
		once = `once: {type: int, default: 1, from: "old.once * 100"}`
	}
	columns := []string{"id: {type: int}", once}
	for i := range busyColumns {
		columns = append(columns, fmt.Sprintf(`n%[1]d: {type: int, default: 0, from: "old.n%[1]d + %[2]d"}`, i, version))
	}
	return "tables:\n  counts: {key: [id], columns: {" + strings.Join(columns, ", ") + "}}\n"
}

// makeConversions returns a group whose history of conversions overflows. It then begins an erasure that remembers places.
func makeConversions(t testing.TB) *primary {
	p := &partGroup{courier{primary: newPrimary(t, 86, 300)}}
	p.raise(engine.FormatTenants)
	p.schema(conversionsSchema(0), nil)
	p.send(`{"import": {"table": "counts", "rows": [{"id": 1}, {"id": 2}]}}`)
	for version := 1; version <= 28; version++ {
		p.changeInLargeSteps(conversionsSchema(version))
		if version%7 == 0 {
			p.checkpoint()
		}
	}
	if history := p.Compiled().Layout.History; len(history.Incomplete) == 0 {
		t.Errorf("the history has room for all %d conversions", len(history.Conversions))
	}

	const places = `{"places":[{"kind":"fork","name":"staging"}],"last_fork_shard":3}`
	p.expect(p.operate(engine.BeginErasure(places)), passes)
	if waiting := p.erasures().Waiting; len(waiting) != 1 || waiting[0].Places != places {
		t.Errorf("the erasures are %+v", waiting)
	}
	p.checkpoint()
	return p.primary
}
